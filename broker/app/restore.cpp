#include "broker/app/restore.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/app/given_up_packs.hpp"
#include "broker/app/offline_entry.hpp"
#include "broker/app/restored_packs.hpp"
#include "broker/app/stand_in_packs.hpp"
#include "broker/core/history/objects/pack_objects.hpp"
#include "broker/core/members/bootstrap.hpp"
#include "broker/core/state/apply/digest.hpp"
#include "storage/file.hpp"
#include "storage/folder.hpp"
#include "storage/inspect.hpp"
#include "storage/lmdb_log_store.hpp"
#include "storage/random_id.hpp"

namespace weir::broker {
namespace {

namespace fs = std::filesystem;
using Done = std::expected<void, storage::Error>;

constexpr std::size_t kReadBytes = std::size_t{1} << 20U;

std::unexpected<storage::Error> failure(storage::Errc code, std::string text) {
  return std::unexpected(storage::Error{code, std::move(text)});
}

/// The cursors of `before` stay valid up to `common`.
wire::ConfigEntry successor_of(const wire::ConfigEntry& before, Position common, const storage::Identity& identity) {
  wire::ConfigEntry config = config_of_new_life(identity.node, identity.incarnation, storage::random_id());
  config.ancestors = before.ancestors;
  config.ancestors.push_back({.epoch = before.epoch, .position = common});
  if (config.ancestors.size() > wire::kAncestorsMax) { config.ancestors.erase(config.ancestors.begin()); }
  return config;
}

bool is_only_voter(const wire::ConfigEntry& config, const storage::Identity& identity) {
  return std::ranges::all_of(config.members, [&identity](const wire::Member& member) {
    return (member.kind == wire::MemberKind::voter) == (member.name == identity.node);
  });
}

/// The last event of a node's log that the rest of its cluster has too, or would have got.
Position committed_in(const LogContents& log, const storage::Identity& identity) {
  return is_only_voter(log.config, identity) ? log.position : log.committed;
}

/// Appends the CONFIG entry of the new cluster after the last entry, in a new term. The producers are fenced behind it:
/// in the old term, those entries could meet others of the old cluster. Returns the new last index.
std::expected<raft::Index, storage::Error> begin_life(storage::LmdbLogStore& store, const wire::ConfigEntry& config,
                                                      raft::Index last_index, raft::Term current_term,
                                                      const RestoredProducers& producers = {}) {
  const raft::Entry first =
      offline_entry(last_index.next(), current_term.next(), raft::Command::config, wire::encode(config));
  std::vector<raft::Entry> entries = producers.fencing_entries(first.index, first.term);
  entries.insert(entries.begin(), first);
  if (auto begun = store.begin_life(config.cluster_id, entries); !begun) {
    return std::unexpected(std::move(begun.error()));
  }
  return entries.back().index;
}

RestoredProducers to_fence(const LocalState& state, Transactors transactors) {
  return transactors == Transactors::keep ? RestoredProducers{}
                                          : RestoredProducers::of(state.tables().transactional_ids);
}

/// Writes the parts of a backup into a store, in their order.
class Restore {
 public:
  explicit Restore(storage::LmdbLogStore& store) : store_(store) {}

  [[nodiscard]] Done take(const BackupSource& source, const RestoreOptions& options);
  [[nodiscard]] std::expected<NewCluster, storage::Error> finish(const RestoreOptions& options,
                                                                 const CompleteRestore& complete);

 private:
  [[nodiscard]] Done put(const wire::BackupPart& part, const RestoreOptions& options);
  [[nodiscard]] Done put_piece(std::string_view bytes);
  [[nodiscard]] Done put_entries(const std::vector<raft::Entry>& entries);
  [[nodiscard]] Done put_pack(const wire::BackupPack& piece);
  [[nodiscard]] Done provide_objects(const RestoreOptions& options, const LogContents& log,
                                     const std::string& cluster_id);
  /// Appends the entries that raise the floors, and returns the index of the last.
  [[nodiscard]] BucketResult<raft::Index> give_up(const std::vector<wire::Floor>& floors, const RestoreEnd& end,
                                                  std::uint64_t time_ms, const RestoreOptions& options);
  /// Saved with the first write, because a log must not contain a term that its node does not know.
  [[nodiscard]] std::optional<raft::HardState> first_hard_state();

  storage::LmdbLogStore& store_;
  wire::BackupReader reader_;
  raft::Snapshot snapshot_;
  std::uint64_t snapshot_bytes_ = 0;  ///< received so far
  std::string pack_;                  ///< likewise
  bool term_known_ = false;
};

Done Restore::take(const BackupSource& source, const RestoreOptions& options) {
  while (true) {
    auto part = reader_.next();
    if (!part) { return failure(storage::Errc::damaged, part.error().text); }
    if (*part) {
      if (auto done = put(**part, options); !done) { return done; }
      continue;
    }
    const auto bytes = source(kReadBytes);
    if (!bytes) { return std::unexpected(bytes.error()); }
    if (bytes->empty()) { break; }
    reader_.feed(*bytes);
  }
  if (auto whole = reader_.finish(); !whole) { return failure(storage::Errc::damaged, whole.error().text); }
  return {};
}

Done Restore::put(const wire::BackupPart& part, const RestoreOptions& options) {
  if (const auto* head = std::get_if<wire::BackupHead>(&part)) {
    options.begun(*head);
  } else if (const auto* snapshot = std::get_if<raft::Snapshot>(&part)) {
    snapshot_ = *snapshot;
  } else if (const auto* piece = std::get_if<wire::BackupPiece>(&part)) {
    return put_piece(piece->bytes);
  } else if (const auto* entries = std::get_if<wire::BackupEntries>(&part)) {
    return put_entries(*entries);
  } else if (const auto* pack = std::get_if<wire::BackupPack>(&part)) {
    return put_pack(*pack);
  }
  return {};
}

std::optional<raft::HardState> Restore::first_hard_state() {
  if (std::exchange(term_known_, true)) { return std::nullopt; }
  return raft::HardState{.current_term = reader_.head()->term, .voted_for = raft::kNobody};
}

Done Restore::put_piece(std::string_view bytes) {
  const auto answer =
      store_.receive({.snapshot = snapshot_, .offset = snapshot_bytes_, .data = raft::Bytes::copy_of(bytes)});
  if (!answer) { return std::unexpected(answer.error()); }
  snapshot_bytes_ += bytes.size();
  const bool is_last = snapshot_bytes_ == snapshot_.size;
  if (*answer == storage::PieceAnswer::refused || is_last != (*answer == storage::PieceAnswer::whole)) {
    return failure(storage::Errc::damaged, "the snapshot in the backup is inconsistent; take another backup");
  }
  if (!is_last) { return {}; }
  const storage::LogWrite write{
      .hard_state = first_hard_state(), .truncate_from = std::nullopt, .entries = {}, .install = snapshot_};
  return store_.append({&write, 1});
}

Done Restore::put_entries(const std::vector<raft::Entry>& entries) {
  const storage::LogWrite write{
      .hard_state = first_hard_state(), .truncate_from = std::nullopt, .entries = entries, .install = std::nullopt};
  return store_.append({&write, 1});
}

/// The snapshot may not have such a pack, because the backup's node has listed its evicted packs at other times.
Done Restore::put_pack(const wire::BackupPack& piece) {
  pack_ += piece.bytes;
  if (!piece.is_last) { return {}; }
  const std::string whole = std::exchange(pack_, {});
  if (store_.packs()->find(piece.number) == nullptr) { return {}; }
  const auto put = store_.packs()->put(piece.number, whole);
  return put ? Done{} : std::unexpected(put.error());
}

Done Restore::provide_objects(const RestoreOptions& options, const LogContents& log, const std::string& cluster_id) {
  if (options.bucket != nullptr) {
    const NewHome home{.keys = ObjectKeys(cluster_id), .begun = log.index.next()};
    return options.copies_objects ? copy_objects(*options.bucket, home, log.packs, *store_.packs()) : Done{};
  }
  const std::size_t evicted = evicted_among(store_.packs()->files()).size();
  if (evicted == 0) { return {}; }
  return failure(storage::Errc::setup, "the backup refers to the bucket for the events of " + std::to_string(evicted) +
                                           " packs; give --bucket-url");
}

BucketResult<raft::Index> Restore::give_up(const std::vector<wire::Floor>& floors, const RestoreEnd& end,
                                           std::uint64_t time_ms, const RestoreOptions& options) {
  if (end.lost_packs.empty()) { return end.index; }
  if (!options.gives_up_packs) {
    return failure(storage::Errc::bad_object,
                   end.lost_packs + "; put the object back, or add --give-up-packs, which loses " + loss_text(floors));
  }
  options.warn(end.lost_packs + "; the restore gives up " + loss_text(floors));
  const std::vector<raft::Entry> entries = floor_entries(floors, end.index, end.term, time_ms);
  if (entries.empty()) { return end.index; }
  if (auto written = put_entries(entries); !written) { return std::unexpected(std::move(written.error())); }
  return entries.back().index;
}

/// Checks the restored data against the digest of the node that wrote it, then starts the new cluster.
std::expected<NewCluster, storage::Error> Restore::finish(const RestoreOptions& options,
                                                          const CompleteRestore& complete) {
  const wire::BackupHead& head = *reader_.head();
  const auto end = complete ? complete(store_, head) : RestoreEnd{head.index, head.term, head.digest};
  if (!end) { return std::unexpected(end.error()); }
  BucketResult<std::vector<wire::Floor>> floors;
  RestoredProducers fenced;
  auto before = contents_of_log(store_, end->index, [&](const LocalState& state) {
    fenced = to_fence(state, options.transactors);
    if (!end->lost_packs.empty()) { floors = floors_behind_empty_packs(state); }
  });
  if (!before) { return std::unexpected(std::move(before.error())); }
  if (!floors) { return failure(floors.error().code, end->lost_packs + "; " + floors.error().text); }
  const std::uint64_t digest = end->digest.value_or(before->digest);
  if (before->digest != digest && !end->lost_packs.empty()) {
    return failure(storage::Errc::bad_object, end->lost_packs +
                                                  "; the log has a duplicate of an event in a lost pack; "
                                                  "put the object back, or choose an earlier time with --until");
  }
  if (before->digest != digest || (end->index == head.index && before->position != head.position)) {
    return failure(storage::Errc::damaged, "what was restored is not what was copied: digest " +
                                               digest_text(before->digest) + " instead of " + digest_text(digest) +
                                               "; take another backup, from another node");
  }
  const auto last = give_up(*floors, *end, before->time_ms, options);
  if (!last) { return std::unexpected(last.error()); }
  const wire::ConfigEntry config = successor_of(before->config, before->position, store_.identity());
  auto provided = provide_objects(options, *before, config.cluster_id);
  if (!provided) { return std::unexpected(std::move(provided.error())); }
  const auto begun = begin_life(store_, config, *last, end->term, fenced);
  if (!begun) { return std::unexpected(begun.error()); }
  auto after = contents_of_log(store_, *begun);
  if (!after) { return std::unexpected(std::move(after.error())); }
  return NewCluster{.before = *std::move(before), .after = *std::move(after), .fenced = std::move(fenced)};
}

Done expect_empty(const std::string& folder) {
  // The lock file of an earlier attempt, and what file systems keep at the root of a fresh volume.
  constexpr std::array<std::string_view, 5> kNoData{"LOCK", "lost+found", ".snapshot", ".snapshots", ".zfs"};
  std::error_code code;
  for (fs::directory_iterator it(folder, code), end; !code && it != end; it.increment(code)) {
    const std::string name = it->path().filename();
    if (std::ranges::find(kNoData, name) == kNoData.end()) {
      return failure(
          storage::Errc::setup,
          std::string(folder).append(": is not empty; name an empty folder, or a new one (it holds ").append(name) +
              ")");
    }
  }
  // DataFolder::open deals with a folder that is missing, or is none.
  if (!code || code == std::errc::no_such_file_or_directory || code == std::errc::not_a_directory) { return {}; }
  return storage::failure_code(folder, "tell whether it is empty", code);
}

struct Restored {
  NewCluster life;
  std::string generation;  ///< its path, in the folder `begun`
};

std::expected<Restored, storage::Error> restore_into(const std::string& begun, const BackupSource& source,
                                                     const RestoreOptions& options, const CompleteRestore& complete) {
  const std::uint64_t segment_bytes =
      options.segment_bytes == 0 ? storage::LmdbLogStore::segment_bytes_for(begun) : options.segment_bytes;
  auto store =
      storage::LmdbLogStore::open({.folder = begun, .node_name = options.node, .segment_bytes = segment_bytes});
  if (!store) { return std::unexpected(std::move(store.error())); }
  Restore restore(**store);
  if (auto taken = restore.take(source, options); !taken) { return std::unexpected(std::move(taken.error())); }
  auto life = restore.finish(options, complete);
  if (!life) { return std::unexpected(std::move(life.error())); }
  return Restored{.life = *std::move(life), .generation = fs::path((*store)->segment_paths().back()).parent_path()};
}

/// The log of a folder that has been changed for good.
std::expected<LogContents, storage::Error> contents_after_change(storage::LmdbLogStore& store, raft::Index last) {
  auto contents = contents_of_log(store, last);
  if (contents) { return contents; }
  return failure(storage::Errc::io, "the change was made, but the result cannot be shown: " + contents.error().text);
}

/// Changes no data.
std::expected<GivenUpFiles, storage::Error> replay_without(std::span<const PackRow> lost, storage::LogStore& store) {
  GivenUpFiles result;
  const auto packs = std::make_shared<StandInPacks>(store.packs());
  for (const PackRow& row : lost) {
    if (auto added = packs->stand_in_for(row); !added) { return std::unexpected(std::move(added.error())); }
    result.packs.push_back(row.number);
  }
  const auto looks_up = [&](const LocalState& state, std::span<const PackedName> names) {
    if (!result.exact_to && packs->may_have_had(*state.shelf(), names)) { result.exact_to = state.last_position(); }
  };
  BucketResult<std::vector<wire::Floor>> floors;
  auto before = contents_of_log(store, store.recovered().last_index,
                                [&floors](const LocalState& state) { floors = floors_behind_empty_packs(state); },
                                {.store = packs, .looks_up = looks_up});
  if (!before) { return std::unexpected(std::move(before.error())); }
  if (!floors) { return std::unexpected(std::move(floors.error())); }
  if (result.exact_to == before->position) { result.exact_to.reset(); }
  result.floors = *std::move(floors);
  result.life = {.before = *before, .after = *std::move(before)};
  return result;
}

/// The empty packs come last. Until they are there no node starts, or none reads past the loss without a gap.
std::expected<LogContents, storage::Error> do_without(std::span<const PackRow> lost, const GivenUpFiles& loss,
                                                      storage::LmdbLogStore& store) {
  const LogContents& before = loss.life.before;
  const std::vector<raft::Entry> entries = floor_entries(loss.floors, before.index, before.term, before.time_ms);
  const storage::LogWrite write{.hard_state = std::nullopt, .truncate_from = std::nullopt, .entries = entries};
  const raft::Index last = before.index + entries.size();
  const wire::ConfigEntry config =
      successor_of(before.config, loss.exact_to.value_or(before.position), store.identity());
  auto done = store.append({&write, 1});
  if (!done) { return std::unexpected(std::move(done.error())); }
  const auto begun = begin_life(store, config, last, store.recovered().hard_state.current_term);
  if (!begun) { return std::unexpected(begun.error()); }
  for (const PackRow& row : lost) {
    if (done) { done = put_empty_pack(row, *store.packs()); }
  }
  if (!done) { return std::unexpected(std::move(done.error())); }
  return contents_after_change(store, *begun);
}

}  // namespace

std::expected<NewCluster, storage::Error> restore_backup(const BackupSource& source, const RestoreOptions& options,
                                                         const CompleteRestore& complete) {
  if (auto empty = expect_empty(options.folder); !empty) { return std::unexpected(std::move(empty.error())); }
  auto folder = storage::DataFolder::open(options.folder);
  if (!folder) { return std::unexpected(std::move(folder.error())); }
  const std::string begun = options.folder + storage::kRestoringName;
  auto restored = restore_into(begun, source, options, complete);
  if (!restored) {
    // Leaves the folder as it was found. If something cannot be removed, the next attempt reports it.
    std::error_code ignored;
    fs::remove_all(begun, ignored);
    return std::unexpected(std::move(restored.error()));
  }
  if (auto adopted = folder->adopt(restored->generation); !adopted) {
    return failure(adopted.error().code, adopted.error().text + "; remove " + options.folder + " and restore again");
  }
  return std::move(restored->life);
}

std::expected<NewCluster, storage::Error> recover_folder(const std::string& folder, Recover how,
                                                         Transactors transactors, const CopyNotes& note) {
  const auto best = find_best_copy(folder, note);
  if (!best) { return std::unexpected(best.error()); }
  if (how == Recover::go) {
    if (auto used = use_copy(folder, *best, note); !used) { return std::unexpected(std::move(used.error())); }
  }
  auto store =
      storage::LmdbLogStore::open({.folder = folder, .node_name = best->identity.node, .generation = best->generation});
  if (!store) { return std::unexpected(std::move(store.error())); }
  const raft::Recovered& found = (*store)->recovered();
  RestoredProducers fenced;
  auto before = contents_of_log(**store, found.last_index,
                                [&](const LocalState& state) { fenced = to_fence(state, transactors); });
  if (!before) { return std::unexpected(std::move(before.error())); }
  NewCluster life{.before = *before, .after = *std::move(before), .fenced = std::move(fenced)};
  if (how == Recover::look) { return life; }
  const wire::ConfigEntry config =
      successor_of(life.before.config, committed_in(life.before, best->identity), (*store)->identity());
  const auto begun = begin_life(**store, config, found.last_index, found.hard_state.current_term, life.fenced);
  if (!begun) { return std::unexpected(begun.error()); }
  auto after = contents_after_change(**store, *begun);
  if (!after) { return std::unexpected(std::move(after.error())); }
  life.after = *std::move(after);
  return life;
}

std::expected<GivenUpFiles, storage::Error> give_up_pack_file(const std::string& folder, std::uint64_t pack,
                                                              Recover how) {
  const auto identity = storage::identity_of_folder(folder);
  if (!identity) { return std::unexpected(identity.error()); }
  const auto store = storage::LmdbLogStore::open({.folder = folder, .node_name = identity->node});
  if (!store) { return std::unexpected(store.error()); }
  const auto lost = lost_packs_in(**store, pack);
  if (!lost) { return std::unexpected(lost.error()); }
  if (std::ranges::find(*lost, pack, &PackRow::number) == lost->end()) {
    return failure(storage::Errc::setup, folder + ": pack " + std::to_string(pack) +
                                             " is not lost: it can be read, or this node does not need it");
  }
  auto loss = replay_without(*lost, **store);
  if (!loss) { return loss; }
  if (!is_only_voter(loss->life.before.config, *identity)) {
    return failure(
        storage::Errc::setup,
        folder +
            ": this node is not the only voter; start it with an empty folder, and it gets the pack from the others");
  }
  if (how == Recover::look) { return loss; }
  auto after = do_without(*lost, *loss, **store);
  if (!after) { return std::unexpected(std::move(after.error())); }
  loss->life.after = *std::move(after);
  return loss;
}

}  // namespace weir::broker
