#include "broker/app/best_copy.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/core/history/checkpoints/log_contents.hpp"
#include "storage/folder.hpp"
#include "storage/inspect.hpp"
#include "storage/lmdb_log_store.hpp"

namespace weir::broker {
namespace {

struct ReplayedCopy {
  storage::StoredCopy stored;
  std::expected<LogContents, storage::Error> contents;
};

std::expected<LogContents, storage::Error> replay_copy(const std::string& folder, const storage::StoredCopy& copy) {
  if (!copy.verified) { return std::unexpected(copy.verified.error()); }
  const auto store =
      storage::LmdbLogStore::open({.folder = folder, .node_name = copy.verified->node, .generation = copy.generation});
  if (!store) { return std::unexpected(store.error()); }
  return contents_of_log(**store, (*store)->recovered().last_index);
}

bool is_worse_copy(const ReplayedCopy& one, const ReplayedCopy& other) {
  if (!one.contents || !other.contents) { return !one.contents && other.contents; }
  return std::pair(one.contents->term, one.contents->index) < std::pair(other.contents->term, other.contents->index);
}

std::string entry_text(raft::Index index, raft::Term term) {
  return "entry " + std::to_string(index.value) + " of term " + std::to_string(term.value);
}

/// Whether `copy` has nothing that may have been acknowledged, and that `best` lacks.
bool is_covered_by(const ReplayedCopy& best, const ReplayedCopy& copy) {
  return copy.contents && copy.stored.verified->cluster_id == best.stored.verified->cluster_id;
}

std::string copy_note(const ReplayedCopy& copy, const ReplayedCopy& best) {
  const storage::StoredCopy& stored = copy.stored;
  const std::string name = stored.generation + (stored.why_set_aside.empty() ? " (in use)" : " (set aside)");
  if (!copy.contents) {
    const bool is_behind = best.contents && stored.end && best.stored.end && *stored.end <= *best.stored.end;
    return "unusable: " + name + " ends at " +
           (stored.end ? entry_text(stored.end->index, stored.end->term) : "an unknown entry") +
           (is_behind ? ", so it is not ahead: "
                      : "; acknowledged events that only it has are lost unless it can be read again: ") +
           copy.contents.error().text;
  }
  const std::string whole = name + " is whole up to " + entry_text(copy.contents->index, copy.contents->term) +
                            ", position " + std::to_string(copy.contents->position.value);
  if (&copy == &best) {
    return "chosen: " + whole + (stored.why_set_aside.empty() ? "" : "; it was set aside for: " + stored.why_set_aside);
  }
  if (!is_covered_by(best, copy)) { return "other: " + whole + ", of cluster " + stored.verified->cluster_id; }
  const std::uint64_t lacking =
      best.contents->position.value - std::min(best.contents->position, copy.contents->position).value;
  return "not ahead: " + whole + "; it would lose " + std::to_string(lacking) + " events";
}

}  // namespace

std::expected<BestCopy, storage::Error> find_best_copy(const std::string& folder, const CopyNotes& note) {
  auto stored = storage::copies_in(folder);
  if (!stored) { return std::unexpected(std::move(stored.error())); }
  if (stored->empty()) {
    return std::unexpected(storage::Error{
        storage::Errc::setup,
        folder + ": this node has no data of a cluster: there is nothing to recover here; use another node's folder"});
  }
  if (const storage::StoredCopy& only = stored->back(); only.why_set_aside.empty()) {
    if (!only.verified) { return std::unexpected(only.verified.error()); }
    return BestCopy{.generation = only.generation, .identity = *only.verified};
  }
  std::vector<ReplayedCopy> copies;
  for (storage::StoredCopy& copy : *stored) {
    auto contents = replay_copy(folder, copy);
    // Only evidence in its data rules a copy out.
    const bool is_ruled_out =
        !contents && (contents.error().code == storage::Errc::damaged || contents.error().code == storage::Errc::setup);
    if (!contents && !is_ruled_out) { return std::unexpected(std::move(contents.error())); }
    copies.push_back({.stored = std::move(copy), .contents = std::move(contents)});
  }
  const ReplayedCopy& best = *std::ranges::max_element(copies, is_worse_copy);
  for (const ReplayedCopy& copy : copies) { note(copy_note(copy, best)); }
  if (!best.contents) {
    return std::unexpected(storage::Error{
        storage::Errc::damaged, folder + ": no copy here is whole; keep this folder, and use another node's"});
  }
  BestCopy chosen{.generation = best.stored.generation, .identity = *best.stored.verified};
  for (const ReplayedCopy& copy : copies) {
    if (!is_covered_by(best, copy)) { chosen.to_save = copy.stored.generation; }
  }
  return chosen;
}

std::expected<void, storage::Error> use_copy(const std::string& folder, const BestCopy& best, const CopyNotes& note) {
  auto opened = storage::DataFolder::open(folder);
  if (!opened) { return std::unexpected(std::move(opened.error())); }
  if (!opened->damage()) { return {}; }
  if (auto switched = opened->switch_to(best.generation); !switched) { return switched; }
  if (!best.to_save.empty()) {
    const auto saved = opened->save(best.to_save);
    if (!saved) { return std::unexpected(saved.error()); }
    note("saved: " + best.to_save + " is now in " + *saved + ", which weir never deletes");
  }
  if (const auto forgotten = opened->forget_damage(); !forgotten) { return std::unexpected(forgotten.error()); }
  return opened->remove_other_generations();
}

}  // namespace weir::broker
