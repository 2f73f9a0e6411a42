#include "storage/generation.hpp"

#include <utility>
#include <vector>

#include "storage/checkpoints/checkpoint_file.hpp"
#include "storage/file.hpp"
#include "storage/ids/id_run_files.hpp"
#include "storage/random_id.hpp"

namespace weir::storage {
namespace {

constexpr raft::Index kFirstIndex{1};
constexpr const char* kGenerationWayOut =
    "; put it back, or move the whole data folder away and start again: the node then joins as a new member and copies "
    "the log from its peers";

std::expected<void, Error> expect_file(const std::string& path) {
  const auto is_there = file_exists(path);
  if (!is_there) { return std::unexpected(is_there.error()); }
  if (!*is_there) { return in_file(path, {Errc::damaged, "is missing"}, kGenerationWayOut); }
  return {};
}

std::expected<StateFile, Error> open_state(const std::string& generation, const std::string& node_name) {
  const std::string path = state_file_path(generation);
  if (auto there = expect_file(path); !there) { return std::unexpected(std::move(there.error())); }
  auto state = StateFile::open(path);
  if (!state) { return state; }
  if (state->identity().node != node_name) {
    return in_file(path,
                   {Errc::mismatch, "the data folder belongs to node '" + state->identity().node + "', not to '" +
                                        node_name + "'; start that node here or give this one a folder of its own"});
  }
  if (state->segments().empty()) { return in_file(path, {Errc::damaged, "lists no segment"}); }
  return state;
}

std::expected<void, Error> expect_segments(const std::string& generation, const std::vector<SegmentRecord>& records) {
  for (const SegmentRecord& record : records) {
    if (auto there = expect_file(generation + "/" + segment_file_name(record)); !there) { return there; }
  }
  return {};
}

raft::Term last_term(const RecoveredLog& log) {
  if (!log.lost.empty()) { return log.lost.back().entries.back().term; }
  return log.term_runs.empty() ? raft::Term{} : log.term_runs.back().term;
}

// If the node has forgotten a term that is in the log, it may have forgotten a vote, too.
std::expected<void, Error> expect_terms(const StateFile& state, const RecoveredLog& log) {
  const raft::Term current_term = state.hard_state().current_term;
  if (current_term >= last_term(log) || is_half_founded(state, log)) { return {}; }
  return in_file(
      state.path(),
      {Errc::damaged,
       "its current term " + std::to_string(current_term.value) + " is below the log's last term " +
           std::to_string(last_term(log).value) +
           "; it is older than the log, do not mix copies: move the whole data folder away and start again"});
}

// A checkpoint whose entry has another term in the log belongs to another log.
std::expected<std::vector<CheckpointRecord>, Error> find_checkpoints(const std::string& generation,
                                                                     const std::vector<SegmentRecord>& segments,
                                                                     const RecoveredLog& log) {
  const raft::Index first_index = segments.front().first_index;
  auto records = CheckpointFiles::find(generation, first_index, segments.back().first_index);
  if (!records) { return records; }
  for (const CheckpointRecord& record : *records) {
    if (record.index < first_index || record.index > log.last_index) { continue; }
    if (term_at(log.term_runs, record.index) == record.term) { continue; }
    return in_file(generation + "/" + checkpoint_file_name(record.index),
                   {Errc::damaged, "is of an entry of another term than the log has there"}, kGenerationWayOut);
  }
  return records;
}

std::expected<GenerationFiles, Error> files_in(const std::string& generation, Segments segments,
                                               std::vector<CheckpointRecord> checkpoints,
                                               std::shared_ptr<IdRunFiles> id_runs, const SegmentOptions& options) {
  auto segment_files = std::make_shared<SegmentFiles>(
      SegmentFiles::Options{.folder = generation, .segment_bytes = options.segment_bytes});
  auto packs = PackFiles::open(generation, segment_files);
  if (!packs) { return std::unexpected(std::move(packs.error())); }
  return GenerationFiles{.segment_files = std::move(segment_files),
                         .segments = std::make_shared<const Segments>(std::move(segments)),
                         .checkpoints = std::make_shared<CheckpointFiles>(generation, std::move(checkpoints)),
                         .id_runs = std::move(id_runs),
                         .packs = *std::move(packs)};
}

}  // namespace

std::expected<void, Error> create_generation(DataFolder& folder, const std::string& node_name,
                                             const SegmentOptions& options) {
  auto generation = folder.begin_generation();
  if (!generation) { return std::unexpected(std::move(generation.error())); }
  const SegmentHead head{random_id(), kFirstIndex, 0, 0, {}};
  const SegmentRecord record{head.first_index, head.segment_id};
  if (auto segment = create_segment(*generation, head, 0, options, nullptr); !segment) {
    return std::unexpected(std::move(segment.error()));
  }
  auto state = StateFile::create(state_file_path(*generation), {node_name, random_id(), ""}, {}, {&record, 1});
  if (!state) { return std::unexpected(std::move(state.error())); }
  return folder.finish_generation();
}

std::expected<OpenedGeneration, Error> open_generation(const std::string& generation, const std::string& node_name,
                                                       const SegmentOptions& options) {
  auto state = open_state(generation, node_name);
  if (!state) { return std::unexpected(std::move(state.error())); }
  const std::vector<SegmentRecord>& records = state->segments();
  if (auto there = expect_segments(generation, records); !there) { return std::unexpected(std::move(there.error())); }
  if (auto removed = remove_lock_files(generation); !removed) { return std::unexpected(std::move(removed.error())); }
  auto log = recover_log(generation, records, Seals::kept);
  if (!log) { return std::unexpected(std::move(log.error())); }
  if (auto known = expect_terms(*state, *log); !known) { return std::unexpected(std::move(known.error())); }
  if (auto tidied = remove_left_over_files(generation, records, log->chain.sequence + log->lost.size()); !tidied) {
    return std::unexpected(std::move(tidied.error()));
  }

  auto checkpoints = find_checkpoints(generation, records, *log);
  if (!checkpoints) { return std::unexpected(std::move(checkpoints.error())); }
  const raft::Index covered = checkpoints->empty() ? raft::Index{} : checkpoints->back().index;
  auto id_runs = IdRunFiles::find(generation, records.front().first_index, covered);
  if (!id_runs) { return std::unexpected(std::move(id_runs.error())); }
  auto opened = open_segments(generation, records, log->heads, options);
  if (!opened) { return std::unexpected(std::move(opened.error())); }
  auto files = files_in(generation, std::move(opened->segments), *std::move(checkpoints), *std::move(id_runs), options);
  if (!files) { return std::unexpected(std::move(files.error())); }
  LogTail tail(std::move(opened->active), *log, options.durability);
  return OpenedGeneration{
      .files = *std::move(files), .state = *std::move(state), .tail = std::move(tail), .log = *std::move(log)};
}

bool is_half_founded(const StateFile& state, const RecoveredLog& log) {
  if (!state.identity().cluster_id.empty() || state.hard_state() != raft::HardState{}) { return false; }
  if (last_term(log) != raft::Term{1}) { return false; }
  if (log.lost.empty()) { return log.last_index == kFirstIndex && log.first_command == raft::Command::config; }
  const std::vector<raft::Entry>& entries = log.lost.front().entries;
  return log.last_index == kFirstIndex.prev() && log.lost.size() == 1 && entries.size() == 1 &&
         entries.front().command == raft::Command::config;
}

std::expected<OpenedGeneration, Error> complete_generation(const SnapshotInbox& received, const Identity& identity,
                                                           const raft::HardState& hard_state,
                                                           const SegmentOptions& options) {
  const std::string& generation = received.generation();
  const RecoveredLog& log = received.log();
  std::vector<SegmentRecord> records = received.segments();
  const SegmentHead head{.segment_id = random_id(),
                         .first_index = received.snapshot().index.next(),
                         .sequence_floor = log.chain.sequence,
                         .previous_checksum = log.chain.checksum,
                         .previous_term = received.snapshot().term};
  const auto active = create_segment(generation, head, 0, options, nullptr);
  if (!active) { return std::unexpected(active.error()); }
  Segments segments;
  records.push_back((*active)->record);
  auto state = StateFile::create(state_file_path(generation), identity, hard_state, records);
  if (!state) { return std::unexpected(std::move(state.error())); }
  for (std::size_t number = 0; number < log.heads.size(); ++number) {
    auto segment = open_rolled_segment(generation, records[number], log.heads[number]);
    if (!segment) { return std::unexpected(std::move(segment.error())); }
    segments.push_back(*std::move(segment));
  }
  segments.push_back(*active);
  auto files = files_in(generation, std::move(segments), received.checkpoints(),
                        std::make_shared<IdRunFiles>(generation), options);
  if (!files) { return std::unexpected(std::move(files.error())); }
  return OpenedGeneration{.files = *std::move(files),
                          .state = *std::move(state),
                          .tail = LogTail(*active, log, options.durability),
                          .log = log};
}

}  // namespace weir::storage
