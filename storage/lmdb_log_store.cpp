#include "storage/lmdb_log_store.hpp"

#include <algorithm>
#include <bit>
#include <filesystem>
#include <system_error>
#include <utility>

#include "storage/file.hpp"
#include "storage/generation.hpp"
#include "storage/inspect.hpp"

namespace weir::storage {
namespace {

constexpr std::size_t kNodeNameSizeMax = 255;

/// Includes those in chunks that are written again.
std::vector<raft::Index> config_entries_of(const RecoveredLog& log) {
  std::vector<raft::Index> indexes = log.config_entries;
  for (const LostChunk& chunk : log.lost) {
    for (const raft::Entry& entry : chunk.entries) {
      if (entry.command == raft::Command::config) { indexes.push_back(entry.index); }
    }
  }
  return indexes;
}

/// For a node that nobody else could give its data.
std::expected<void, Error> take_back_if_whole(DataFolder& folder, const std::string& node_name) {
  const Damage damage = *folder.damage();
  const std::string found = "was found damaged: " + damage.why;
  if (!damage.is_refutable()) {
    return in_file(*folder.generation(),
                   {Errc::damaged, found + " (to have it verified again, remove " + folder.path() + "/DAMAGED)"});
  }
  if (auto whole = verify_quarantined(folder.path(), damage, node_name); !whole) { return whole; }
  return folder.take_back();
}

/// Leaves the folder with a generation to open.
std::expected<void, Error> provide_generation(DataFolder& folder, const LmdbLogStore::Options& options,
                                              const SegmentOptions& segment_options) {
  if (!options.generation.empty()) {
    folder.look_at(options.generation);
    return {};
  }
  if (folder.is_condemned() && !options.rejoin) {
    if (auto taken = take_back_if_whole(folder, options.node_name); !taken) { return taken; }
  }
  if (auto emptied = folder.empty_condemned(); !emptied) { return emptied; }
  if (!folder.generation() || folder.is_condemned()) {
    if (auto created = create_generation(folder, options.node_name, segment_options); !created) { return created; }
  }
  return folder.remove_other_generations();
}

}  // namespace

std::uint64_t LmdbLogStore::segment_bytes_for(const std::string& folder) {
  namespace fs = std::filesystem;
  std::error_code code;
  fs::path there = fs::absolute(folder, code).lexically_normal();
  std::uint64_t bytes = 0;
  constexpr auto kSkipLostAndFound = fs::directory_options::skip_permission_denied;
  for (fs::recursive_directory_iterator it(there, kSkipLostAndFound, code), end; !code && it != end;
       it.increment(code)) {
    std::error_code gone;
    if (it->is_regular_file(gone)) { bytes += it->file_size(gone); }
  }
  while (!fs::exists(there, code) && there.has_relative_path()) { there = there.parent_path(); }
  const auto disk = file_system_size(there);
  if (!disk) { return kSegmentBytes; }
  return std::clamp(std::bit_floor((bytes + disk->available) / kSegmentsOfDisk), kSegmentBytesMin, kSegmentBytes);
}

// --- opening

std::expected<std::unique_ptr<LmdbLogStore>, Error> LmdbLogStore::open(const Options& options) {
  if (options.node_name.empty() || options.node_name.size() > kNodeNameSizeMax) {
    return in_file(options.folder, {Errc::setup, "a node's name has 1 to 255 bytes"});
  }
  if (options.segment_bytes < kSegmentBytesMin || options.segment_bytes > kSegmentBytesMax) {
    return in_file(options.folder, {Errc::setup, "a segment has 256 KiB to 4 GiB"});
  }
  auto store = open_folder(options);
  if (store || store.error().code != Errc::damaged) { return store; }
  const auto passed = has_passed(options.folder, store.error(), options.reread_pause);
  if (!passed) { return std::unexpected(passed.error()); }
  if (*passed) {
    store = open_folder(options);
    if (store || store.error().code != Errc::damaged || store.error().is_failed_read) { return store; }
  }
  if (!options.rejoin) {
    if (store.error().is_failed_read) { store.error().text += kStillUnreadableAdvice; }
    return store;
  }
  if (auto condemned = condemn_folder(options.folder, store.error()); !condemned) {
    return std::unexpected(std::move(condemned.error()));
  }
  return open_folder(options);
}

std::expected<std::unique_ptr<LmdbLogStore>, Error> LmdbLogStore::open_folder(const Options& options) {
  const SegmentOptions segment_options{.segment_bytes = options.segment_bytes, .durability = options.durability};
  auto folder = DataFolder::open(options.folder);
  if (!folder) { return std::unexpected(std::move(folder.error())); }
  if (auto provided = provide_generation(*folder, options, segment_options); !provided) {
    return std::unexpected(std::move(provided.error()));
  }
  auto opened = open_generation(*folder->generation(), options.node_name, segment_options);
  if (!opened) { return std::unexpected(std::move(opened.error())); }
  std::unique_ptr<LmdbLogStore> store(new LmdbLogStore(*std::move(folder), segment_options, std::move(opened->files),
                                                       std::move(opened->state), std::move(opened->tail),
                                                       options.snapshot_idle));
  if (auto mended = store->mend(opened->log); !mended) {
    // So that this does not count as a clean stop. The caller gets the error as it is: a full disk is named as one.
    static_cast<void>(store->writer_.fail(mended.error()));
    return std::unexpected(std::move(mended.error()));
  }
  return store;
}

LmdbLogStore::LmdbLogStore(DataFolder folder, SegmentOptions options, GenerationFiles files, StateFile state,
                           LogTail tail, std::chrono::milliseconds snapshot_idle)
    : folder_(std::move(folder)),
      options_(options),
      loss_(folder_.damage()),
      identity_(state.identity()),
      files_(std::move(files)),
      writer_(folder_, files_, options_, std::move(state), std::move(tail)),
      reader_(files_),
      snapshots_(folder_, files_, identity_.incarnation, snapshot_idle) {
  identity_.lost_data = folder_.damage().has_value();
}

LmdbLogStore::~LmdbLogStore() {
  if (writer_.tidy_up()) { folder_.stop_cleanly(); }
}

std::expected<void, Error> LmdbLogStore::mend(const RecoveredLog& log) {
  if (is_half_founded(writer_.state(), log)) {
    if (auto dropped = writer_.drop_half_founded(log.lost.size()); !dropped) { return dropped; }
    set_recovered({});
  } else {
    if (auto restored = writer_.restore(log.lost); !restored) { return restored; }
    set_recovered(config_entries_of(log));
  }
  // Finds out whether the disk is full before anything is written.
  writer_.prepare_next();
  return {};
}

void LmdbLogStore::set_recovered(std::vector<raft::Index> config_entries) {
  recovered_ = {.hard_state = writer_.state().hard_state(),
                .term_runs = writer_.tail().term_runs(),
                .first_index = first_index(),
                .last_index = writer_.tail().last_index(),
                .prev_term = files_.segments()->front()->head.previous_term,
                .config_entries = std::move(config_entries)};
}

// --- writing

std::expected<void, Error> LmdbLogStore::create_cluster(std::string_view cluster_id, const raft::Entry& config) {
  if (auto created = writer_.create_cluster(cluster_id, config); !created) { return created; }
  identity_.cluster_id = cluster_id;
  set_recovered({config.index});
  return {};
}

std::expected<void, Error> LmdbLogStore::begin_life(std::string_view cluster_id, std::span<const raft::Entry> entries) {
  if (auto begun = writer_.begin_life(cluster_id, entries); !begun) { return begun; }
  identity_.cluster_id = cluster_id;
  return {};
}

std::expected<void, Error> LmdbLogStore::append(std::span<const LogWrite> writes) {
  if (std::ranges::none_of(writes, [](const LogWrite& write) { return write.install.has_value(); })) {
    auto written = writer_.append(writes);
    // The write is retried until it fits, and nothing else would let go of those files meanwhile.
    if (!written && written.error().code == Errc::disk_full) { snapshots_.forget_unused(); }
    return written;
  }
  auto piece = LogWriter::Piece::first;
  for (const WritesUpToInstall& part : split_at_installs(writes)) {
    auto written = writer_.append(part.writes, piece);
    if (!written || !part.install) { return written; }
    if (auto done = install(*part.install); !done) { return writer_.fail(std::move(done.error())); }
    piece = LogWriter::Piece::further;
  }
  return {};
}

std::expected<void, Error> LmdbLogStore::tidy_up() {
  snapshots_.forget_unused();
  files_.id_runs()->try_forget_before(first_index());
  return writer_.tidy_up();
}

// Completes the second generation next to the first. The name in CURRENT decides which one counts.
std::expected<void, Error> LmdbLogStore::install(const raft::Snapshot& snapshot) {
  const std::unique_ptr<SnapshotInbox> received = snapshots_.take_received(snapshot);
  files_.segment_files()->release_reserve();
  auto next = complete_generation(*received, identity_, writer_.state().hard_state(), options_);
  if (!next) { return std::unexpected(std::move(next.error())); }
  if (auto finished = folder_.finish_generation(); !finished) { return finished; }
  GenerationFiles old_files = snapshots_.switch_to(std::move(next->files));
  writer_.switch_to(std::move(next->state), std::move(next->tail));
  // It may have been writing a file there.
  old_files.segment_files.reset();
  // Reads that are under way in one of its files keep that file's pages, or begin again (EntryReader). Whoever
  // holds one of its packs keeps the folder. The old state does so until the new packs are indexed, which may need
  // that space.
  const auto replaced = old_files.packs->retire();
  replaced->remove_when_unused(files_.segment_files());
  files_.segment_files()->take_as_reserve(replaced->path());
  return {};
}

std::expected<void, Error> LmdbLogStore::drop_before(raft::Index index) {
  auto dropped = writer_.drop_before(index);
  files_.id_runs()->try_forget_before(first_index());
  return dropped;
}

std::expected<void, Error> LmdbLogStore::roll() {
  return writer_.roll();
}

std::expected<std::optional<std::string>, Error> LmdbLogStore::forget_damage() {
  std::optional<std::string> saved;
  if (const auto& damage = folder_.damage(); damage && damage->keeps_data()) {
    const auto old = identity_of_generation(folder_.path() + "/" + damage->kept);
    if (old && !old->cluster_id.empty() && old->cluster_id != identity_.cluster_id) {
      auto moved = folder_.save(damage->kept);
      if (!moved) { return std::unexpected(std::move(moved.error())); }
      saved = *std::move(moved);
    }
  }
  auto left = folder_.forget_damage();
  if (!left) { return std::unexpected(std::move(left.error())); }
  files_.segment_files()->remove(*std::move(left));
  return saved;
}

// --- reading

raft::Index LmdbLogStore::first_index() const {
  return files_.first_index();
}

std::expected<std::vector<raft::Entry>, Error> LmdbLogStore::read(raft::Index first, raft::Index last,
                                                                  std::size_t bytes_max) const {
  return reader_.read(first, last, bytes_max);
}

// --- checkpoints and snapshots

std::expected<void, Error> LmdbLogStore::save(const Checkpoint& checkpoint) {
  return snapshots_.save(checkpoint);
}

std::vector<raft::Index> LmdbLogStore::checkpoints() const {
  std::vector<raft::Index> indexes;
  for (const CheckpointRecord& record : files_.checkpoints()->records()) { indexes.push_back(record.index); }
  return indexes;
}

std::expected<Checkpoint, Error> LmdbLogStore::checkpoint(raft::Index index) const {
  return files_.checkpoints()->read(index);
}

IdRuns LmdbLogStore::id_runs() const {
  return SegmentFiles::closed_by(files_.segment_files(), files_.id_runs()->runs());
}

std::expected<IdRuns, Error> LmdbLogStore::move_ids(raft::Index up_to, const IdsOf& ids_of) {
  const auto runs = files_.id_runs();
  if (auto moved = runs->take_ids(*files_.checkpoints(), up_to, ids_of, first_index()); !moved) {
    return std::unexpected(std::move(moved.error()));
  }
  return SegmentFiles::closed_by(files_.segment_files(), runs->runs());
}

raft::Index LmdbLogStore::snapshot_index() const {
  return files_.snapshot_index();
}

bool LmdbLogStore::is_filling_up() const {
  return files_.segment_files()->is_filling_up();
}

std::uint64_t LmdbLogStore::spare_bytes() const {
  return files_.segment_files()->spare_bytes();
}

std::uint64_t LmdbLogStore::snapshot_room_without(std::uint64_t data_bytes) const {
  return files_.segment_files()->snapshot_room_without(data_bytes);
}

std::expected<SnapshotData, Error> LmdbLogStore::read_snapshot(std::uint64_t number, std::uint64_t offset,
                                                               std::size_t bytes_max) {
  return snapshots_.read(number, offset, bytes_max);
}

std::expected<PieceAnswer, Error> LmdbLogStore::receive(const raft::SnapshotPiece& piece) {
  if (auto usable = writer_.expect_usable(); !usable) { return std::unexpected(std::move(usable.error())); }
  return snapshots_.receive(piece);
}

// --- packs

std::shared_ptr<PackStore> LmdbLogStore::packs() const {
  return files_.packs();
}

std::expected<bool, Error> LmdbLogStore::erase_dropped() {
  if (auto usable = writer_.expect_usable(); !usable) { return std::unexpected(std::move(usable.error())); }
  files_.forget_checkpoints();
  if (!snapshots_.release_dropped() || !snapshots_.erase_old_states()) { return false; }
  if (files_.segment_files()->has_removals() || !erase_other_generations()) { return false; }
  if (auto synced = folder_.sync(); !synced) { return writer_.fail(std::move(synced.error())); }
  return true;
}

// Damaged data that was set aside may have the last copy of something, so it stays until forget_damage().
bool LmdbLogStore::erase_other_generations() {
  if (folder_.damage() || !snapshots_.release_received()) { return false; }
  const auto others = folder_.give_up_other_generations();
  if (others) { files_.segment_files()->remove(*others); }
  return others && others->empty();
}

// --- files and their space

std::vector<std::string> LmdbLogStore::segment_paths() const {
  return paths_of(*files_.segments());
}

std::vector<RolledFile> LmdbLogStore::rolled_files() const {
  return storage::rolled_files(*files_.segments());
}

std::vector<LogFile> LmdbLogStore::log_files() const {
  return storage::log_files(*files_.segments());
}

std::uint64_t LmdbLogStore::log_bytes() const {
  return storage::log_bytes(*files_.segments());
}

raft::Index LmdbLogStore::hollow_to() const {
  return storage::hollow_to(*files_.segments());
}

DiskSpace LmdbLogStore::space(std::uint64_t bytes) const {
  return files_.segment_files()->space(bytes);
}

void LmdbLogStore::wait_for_background() {
  files_.segment_files()->wait_until_idle();
}

}  // namespace weir::storage
