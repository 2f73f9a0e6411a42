#include "tests/sim/checkers/pack_checker.hpp"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/history/shelf/pack_keys.hpp"
#include "broker/core/state/saving/checkpoint_frames.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {

namespace {

/// Without the deltas. Requires a checkpoint.
[[nodiscard]] bool restore_newest(const SimDisk& image, broker::LocalState& saved) {
  std::string_view frames = image.checkpoints().back().state.view();
  static_cast<void>(broker::take_frame(frames));
  return saved.restore(broker::take_frame(frames).value()).has_value();
}

/// A start would need their deltas, even if those ids have gone since.
[[nodiscard]] bool has_saved_forever_ids(const SimDisk& image) {
  broker::LocalState saved;
  return !image.checkpoints().empty() && restore_newest(image, saved) && !saved.ids().is_whole();
}

}  // namespace

void PackChecker::after(SimNode& node) {
  if (!node.running() || !verdict_.holds()) { return; }
  const broker::LocalState& state = node.node().state();
  // Otherwise the state is about to be replaced by that of a checkpoint.
  const bool is_loaded = state.applied_index() >= std::max(node.image().covered(), raft::Index{1});
  if (!is_loaded || state.is_applying() || state.applied_index() > model_.applied_index()) { return; }
  if (const raft::Index first = model_.first_index(state.applied_index()); state.first_index() != first) {
    return verdict_.fail("after entry " + std::to_string(state.applied_index().value) + " the history of " +
                         node.name() + " begins with entry " + std::to_string(state.first_index().value) + ", not " +
                         std::to_string(first.value));
  }
  Seen& seen = seen_[node.place()];
  const std::uint64_t removals = node.image().packs().removals;
  const bool has_removed = std::exchange(seen.removals, removals) != removals;
  check_log(node, state);
  if (has_removed || seen.shelf != state.shelf()) { check_files(node, state); }
  check_keys(node);
  if (seen.shelf == state.shelf()) { return; }
  seen.shelf = state.shelf();
  for (const broker::BuiltPack& pack : state.shelf()->packs) { check_pack(node, pack); }
  check_topics(node.name() + " does", *state.shelf(), state.shelf()->last_index, state.applied_index());
  check_gaps(node, state);
  const auto& jobs = state.local_packs().jobs();
  const auto overtakes_cut = [&state](const broker::PackJob& job) {
    return job.source == broker::PackSource::packs && job.row.last_index > state.shelf()->last_index;
  };
  coverage_.merges_of_unbuilt += std::ranges::any_of(jobs, overtakes_cut) ? 1 : 0;
}

void PackChecker::check_pack(const SimNode& node, const broker::BuiltPack& pack) {
  const broker::PackRow& row = pack.row;
  const auto [first_built, is_first] = facts_.try_emplace(row.number, pack.facts);
  const auto fail = [&](const std::string& what) {
    verdict_.fail("pack " + std::to_string(row.number) + " of " + node.name() + " " + what);
  };
  if (first_built->second != pack.facts) {
    const auto counts = [](const broker::PackFacts& facts) {
      return std::to_string(facts.events) + " events and " + std::to_string(facts.ids) + " ids";
    };
    return fail("has other content than on another member: " + counts(pack.facts) + ", not " +
                counts(first_built->second));
  }
  if (!is_first) { return; }
  const auto ordered = model_.ordered().find(row.number);
  if (ordered == model_.ordered().end() || ordered->second.first != row.first_index ||
      ordered->second.last != row.last_index || row.after.value != model_.position_before(row.first_index) ||
      row.last_position.value != model_.position_before(row.last_index.next())) {
    return fail("is of another stretch than the log says");
  }
  std::uint64_t events = 0;
  std::uint64_t ids = 0;
  for (const ModelEvent& event : model_.events_in(row.first_index, row.last_index)) {
    events += event.is_omitted(raft::Index{row.number}) ? 0 : 1;
    ids += model_.has_known_id(event, raft::Index{row.number}) ? 1 : 0;
  }
  if (events != pack.facts.events || ids != pack.facts.ids - pack.facts.other_ids) {
    fail("has " + std::to_string(pack.facts.events) + " events with " +
         std::to_string(pack.facts.ids - pack.facts.other_ids) + " ids, and its entry retained " +
         std::to_string(events) + " with " + std::to_string(ids));
  }
}

/// When keys have left the disk, a start from the newest checkpoint must still find the topics in its packs.
void PackChecker::check_keys(const SimNode& node) {
  const storage::IdRuns& runs = node.image().packs().runs;
  std::uint64_t count = 0;
  for (const auto& run : runs) { count += run->size(); }
  if (count >= std::exchange(seen_[node.place()].key_count, count) || runs.empty()) { return; }
  broker::LocalState saved;
  if (!restore_newest(node.image(), saved)) { return verdict_.fail("a checkpoint cannot be restored"); }
  broker::Shelf shelf = *saved.shelf();
  // A start forgets the runs that end behind its shelf, and adds the keys of packs behind the others.
  shelf.runs = runs;
  std::erase_if(shelf.runs, [&shelf](const auto& run) { return run->last_index() > shelf.last_index; });
  if (shelf.runs.empty()) { return; }
  check_topics("after a start, " + node.name() + " would", shelf, shelf.runs.back()->last_index(),
               saved.applied_index());
}

void PackChecker::check_topics(const std::string& who, const broker::Shelf& shelf, raft::Index up_to,
                               raft::Index as_of) {
  for (; indexed_ < model_.events().size(); ++indexed_) {
    positions_[model_.events()[indexed_].topic].push_back(indexed_ + 1);
  }
  std::vector<broker::PackRow> rows;
  for (const broker::BuiltPack& pack : shelf.packs) {
    if (pack.row.last_index <= up_to) { rows.push_back(pack.row); }
  }
  if (rows.empty()) { return; }
  for (const auto& [topic, positions] : positions_) {
    std::vector<bool> is_found(shelf.packs.size());
    for (const std::size_t place : broker::packs_with_topic(shelf, topic).value_or(std::vector<std::size_t>())) {
      is_found[place] = true;
    }
    for (std::size_t place = 0; place < rows.size(); ++place) {
      if (!is_found[place] && retains_any(positions, rows[place], as_of)) {
        std::string text = who + " not find topic ";
        return verdict_.fail(text.append(topic).append(" in pack ").append(std::to_string(rows[place].number)));
      }
    }
  }
}

bool PackChecker::retains_any(const std::vector<std::uint64_t>& positions, const broker::PackRow& row,
                              raft::Index as_of) const {
  for (auto next = std::ranges::upper_bound(positions, row.after.value);
       next != positions.end() && *next <= row.last_position.value; ++next) {
    if (!model_.events()[*next - 1].is_omitted(as_of)) { return true; }
  }
  return false;
}

void PackChecker::erased(const std::string& owner, const SimDisk& image, raft::Index index) {
  const auto check = [&](const std::string& where, raft::Index first, raft::Index last, raft::Index as_of) {
    for (const ModelEvent& event : model_.events_in(first, last)) {
      if (event.is_gone(index) && !event.is_omitted(as_of)) {
        std::string what = owner;
        what.append(" has position ").append(std::to_string(event.position)).append(" in ").append(where);
        return verdict_.fail(what.append(" after a purge"));
      }
    }
  };
  check("its log", image.first_index(), image.last_index(), {});
  for (const PackDisk::Files* const files : {&image.packs().files, &image.packs().removed}) {
    for (const auto& [number, file] : *files) {
      const Model::Pack& pack = model_.ordered().at(number);
      check("pack " + std::to_string(number), pack.first, pack.last, raft::Index{number});
    }
  }
}

void PackChecker::check_gaps(const SimNode& node, const broker::LocalState& state) {
  const auto check_gap = [&](std::uint64_t after, std::uint64_t last) {
    for (std::uint64_t i = after; i < last; ++i) {
      if (!model_.events()[i].is_omitted(state.applied_index())) {
        return verdict_.fail(node.name() + " has position " + std::to_string(i + 1) +
                             " neither in a pack nor in its log");
      }
    }
  };
  std::uint64_t reached = 0;
  for (const broker::BuiltPack& pack : state.shelf()->packs) {
    check_gap(reached, pack.row.after.value);
    reached = pack.row.last_position.value;
  }
  check_gap(reached, model_.position_before(state.first_needed()));
}

void PackChecker::check_log(const SimNode& node, const broker::LocalState& state) {
  const SimDisk& image = node.image();
  if (image.first_index() > state.first_needed()) {
    verdict_.fail(node.name() + " needs entry " + std::to_string(state.first_needed().value) +
                  ", and its log begins with " + std::to_string(image.first_index().value));
  }
}

void PackChecker::check_files(const SimNode& node, const broker::LocalState& state) {
  for (const broker::BuiltPack& pack : state.shelf()->packs) {
    if (!node.image().packs().files.contains(pack.row.number)) {
      verdict_.fail(node.name() + " reads from pack " + std::to_string(pack.row.number) + ", whose file is removed");
    }
  }
}

std::string PackChecker::work_left(SimNode& node) const {
  const broker::LocalState& state = node.node().state();
  const SimDisk& image = node.image();
  if (state.applied_index() != model_.applied_index()) { return "has entries to apply"; }
  if (!std::ranges::equal(state.packs().rows(), model_.packs(), {}, &broker::PackRow::number, &Model::Pack::number)) {
    return "lists other packs than the model";
  }
  if (!state.local_packs().jobs().empty()) {
    return "has not built pack " + std::to_string(state.local_packs().jobs().front().row.number);
  }
  if (node.node().counters().packs.damaged > 0) { return "waits for a pack to be repaired"; }
  // Small files are not worth a new one for the log. Ids that outlive their events keep their deltas.
  if (image.sendable() < image.covered() || state.ids().forever().size() > 0) { return {}; }
  if (image.first_index() <= model_.packed_to() && !has_saved_forever_ids(image)) {
    return "keeps entry " + std::to_string(image.first_index().value) + ", which is packed";
  }
  if (image.packs().files.size() != state.shelf()->packs.size()) { return "keeps packs that were replaced"; }
  return {};
}

}  // namespace weir::sim
