#include "storage/inspect.hpp"

#include <unistd.h>

#include <filesystem>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/checkpoints/checkpoint_file.hpp"
#include "storage/file.hpp"
#include "storage/folder.hpp"
#include "storage/lmdb/page_file.hpp"
#include "storage/log/log_recovery.hpp"
#include "storage/packs/pack_files.hpp"
#include "storage/schema.hpp"
#include "values/hex.hpp"

namespace weir::storage {
namespace {

using values::hex;
using Done = std::expected<void, Error>;

std::string text_of(raft::Index index) {
  return std::to_string(index.value);
}

struct StateRows {
  IdentityRow identity;
  raft::HardState hard_state;
  std::vector<SegmentRecord> segments;
};

std::expected<StateRows, Error> read_state(const std::string& generation) {
  const std::string path = generation + "/state.mdb";
  std::string identity_row;
  std::string hard_state_row;
  std::string list_row;
  auto visited = visit_rows(path, [&](std::string_view key, std::string_view value) -> Done {
    if (key == kIdentityKey) { identity_row = value; }
    if (key == kHardStateKey) { hard_state_row = value; }
    if (key == kSegmentListKey) { list_row = value; }
    return {};
  });
  if (!visited) { return std::unexpected(std::move(visited.error())); }
  auto identity = decode_identity(identity_row);
  if (!identity) { return in_file(path, std::move(identity.error())); }
  auto hard_state = decode_hard_state(hard_state_row, identity->incarnation);
  if (!hard_state) { return in_file(path, std::move(hard_state.error())); }
  auto segments = decode_segment_list(list_row);
  if (!segments) { return in_file(path, std::move(segments.error())); }
  if (segments->empty()) { return in_file(path, {Errc::damaged, "it lists no segment"}); }
  return StateRows{std::move(*identity), *hard_state, std::move(*segments)};
}

/// Opens the folder. Its lock keeps nodes out meanwhile.
std::expected<DataFolder, Error> open_folder(const std::string& folder) {
  // DataFolder::open would create a missing folder.
  const auto has_lock = file_exists(folder + "/LOCK");
  if (!has_lock && has_lock.error().code != Errc::setup) { return std::unexpected(has_lock.error()); }
  if (!has_lock.value_or(false)) { return std::unexpected(Error{Errc::setup, folder + ": is not a data folder"}); }
  auto opened = DataFolder::open(folder);
  if (opened && !opened->generation()) {
    return std::unexpected(Error{Errc::setup, folder + ": is a data folder that no node has used yet"});
  }
  return opened;
}

void dump_head(const SegmentHead& head, const LinePrinter& print) {
  std::string line = "  head   id " + hex(head.segment_id) + "  first index " + text_of(head.first_index) +
                     "  sequence floor " + std::to_string(head.sequence_floor) + "  previous checksum " +
                     hex(head.previous_checksum) + "  previous term " + std::to_string(head.previous_term.value);
  if (head.rewritten) {
    line += "  rewritten to index " + text_of(head.rewritten->last_index) + ", which had sequence " +
            std::to_string(head.rewritten->chain.sequence) + ", checksum " + hex(head.rewritten->chain.checksum);
  }
  print(line);
}

void dump_record(raft::Index index, const RecordView& record, const LinePrinter& print) {
  print("    " + text_of(index) + "  term " + std::to_string(record.term.value) + "  " +
        std::string(to_string(record.command)) + "  data " + std::to_string(record.data.size()) + "  checksum " +
        hex(record.checksum));
}

/// Only the newest file can have any. Prints nothing unless it is whole: check_folder says what is wrong with it.
void dump_lost_chunks(const std::string& generation, const StateRows& state, const LinePrinter& print) {
  const auto log = recover_log(generation, std::span(state.segments).last(1), Seals::unused);
  if (!log) { return; }
  for (const LostChunk& chunk : log->lost) {
    print("  chunk  " + text_of(chunk.first_index) + ".." + text_of(chunk.entries.back().index) + "  not in the tree");
    for (const raft::Entry& entry : chunk.entries) {
      dump_record(entry.index, {entry.term, entry.command, entry.checksum, entry.data.view()}, print);
    }
  }
}

void dump_chunk(const ChunkView& chunk, std::size_t size, const LinePrinter& print) {
  const ChunkHeader& header = chunk.header();
  print("  chunk  " + text_of(header.first_index) + ".." + text_of(chunk.last_index()) + "  sequence " +
        std::to_string(header.sequence) + "  bytes " + std::to_string(size) + "  checksum " + hex(chunk.checksum()) +
        "  previous " + hex(header.previous_checksum));
  std::size_t offset = 0;
  for (std::uint32_t number = 0; number < header.count; ++number) {
    const RecordView record = record_at(chunk.body(), offset);
    dump_record(header.first_index + number, record, print);
    offset += record_size(record.data.size());
  }
}

struct Counts {
  std::uint64_t chunks = 0;
  std::uint64_t entries = 0;
};

/// Verifies every row of one file, and prints them if `print` is given.
std::expected<Counts, Error> walk_segment(const std::string& path, const LinePrinter& print) {
  Counts counts;
  auto visited = visit_rows(path, [&](std::string_view key, std::string_view value) -> Done {
    if (key.size() != 8) { return std::unexpected(Error{Errc::damaged, "a row has a key of another format"}); }
    if (index_of_key(key) == raft::Index{0}) {
      auto head = decode_segment_head(value);
      if (!head) { return std::unexpected(std::move(head.error())); }
      if (print) { dump_head(*head, print); }
      return {};
    }
    auto chunk = ChunkView::verify(value);
    if (!chunk) {
      return std::unexpected(
          Error{chunk.error().code, "at index " + text_of(index_of_key(key)) + ": " + chunk.error().text});
    }
    if (print) { dump_chunk(*chunk, value.size(), print); }
    ++counts.chunks;
    counts.entries += chunk->header().count;
    return {};
  });
  if (visited) { return counts; }
  return in_file(path, std::move(visited.error()));
}

/// Verifies every byte of all checkpoints, even if one is damaged. The result is the first damage.
Done look_at_checkpoints(const std::string& generation, const LinePrinter& print) {
  const auto indexes = checkpoints_in(generation);
  if (!indexes) { return std::unexpected(indexes.error()); }
  Done result;
  for (const raft::Index index : *indexes) {
    const std::string name = checkpoint_file_name(index);
    const auto checkpoint = read_checkpoint(std::string(generation).append("/").append(name));
    if (checkpoint) {
      print(name + "  term " + std::to_string(checkpoint->term.value) + "  config " +
            text_of(checkpoint->config.index) + "  state " + std::to_string(checkpoint->state.size()) +
            " bytes  delta " + std::to_string(checkpoint->delta.front().size()) + " bytes  whole");
    } else {
      print(name + "  DAMAGED  " + checkpoint.error().text);
      if (result) { result = std::unexpected(checkpoint.error()); }
    }
  }
  return result;
}

enum class Slices : std::uint8_t { hidden = 1, shown = 2 };

std::string span_of(std::uint64_t first, std::uint64_t last) {
  return std::to_string(first) + ".." + std::to_string(last);
}

void dump_slice(const packs::Slice& slice, const LinePrinter& print) {
  print("  slice  " + std::string(slice.topic) + "  offsets " +
        span_of(slice.first_offset.value, slice.last_offset.value) + "  positions " +
        span_of(slice.first_position.value, slice.last_position.value) + "  events " + std::to_string(slice.count) +
        "  bodies " + std::to_string(slice.body_bytes) + " bytes  block at " + std::to_string(slice.block.place));
}

Done look_at_pack(const DiskPackPtr& pack, Slices slices, const LinePrinter& print) {
  const auto unpaced = [](std::size_t /*bytes*/) { return Done(); };
  if (auto verified = pack->verify(DiskPack::Depth::content, unpaced); !verified) { return verified; }
  const auto reader = open_pack(pack);
  if (!reader) { return std::unexpected(reader.error()); }
  const packs::Trailer& trailer = reader->trailer();
  print(pack_file_name(pack->record()) + "  entries " +
        span_of(trailer.name.first_index.value, trailer.name.last_index.value) + "  events " +
        std::to_string(trailer.section(packs::SectionKind::events).row_count) + "  ids " +
        std::to_string(trailer.id_count()) + "  digest " + hex(trailer.content_digest()) + "  " +
        std::to_string(pack->size()) + " bytes  whole" +
        (reader->eviction() ? "  evicted to " + reader->eviction()->key : ""));
  if (slices == Slices::hidden) { return {}; }
  const auto directory = reader->directory();
  if (!directory) { return std::unexpected(directory.error()); }
  for (std::size_t number = 0; number < directory->block_count(); ++number) {
    const auto block = directory->block(number);
    if (!block) { return std::unexpected(block.error()); }
    for (const packs::Slice& slice : block->rows) { dump_slice(slice, print); }
  }
  return {};
}

/// Verifies every byte of all packs, even if one is damaged. The result is the first damage.
Done look_at_packs(const std::string& generation, Slices slices, const LinePrinter& print) {
  const auto records = packs_in(generation);
  if (!records) { return std::unexpected(records.error()); }
  const auto folder = std::make_shared<const SharedFile>(generation);
  Done result;
  for (std::size_t at = 0; at < records->size(); ++at) {
    const PackRecord& record = (*records)[at];
    if (at + 1 < records->size() && (*records)[at + 1].number == record.number) {
      print(pack_file_name(record) + "  replaced: the next start removes it");
      continue;
    }
    Done looked = look_at_pack(std::make_shared<const DiskPack>(folder, record), slices, print);
    if (looked) { continue; }
    print(pack_file_name(record) + "  DAMAGED  " + looked.error().text);
    if (result) { result = std::move(looked); }
  }
  return result;
}

void describe_state(const StateRows& state, const LinePrinter& print) {
  print("state.mdb");
  print("  identity    node " + state.identity.node + "  incarnation " + hex(state.identity.incarnation) +
        "  cluster " + (state.identity.cluster_id.empty() ? "-" : state.identity.cluster_id));
  print("  hard state  term " + std::to_string(state.hard_state.current_term.value) + "  voted for " +
        hex(state.hard_state.voted_for.value));
  print("  segments    " + std::to_string(state.segments.size()));
}

Done check_generation(const std::string& generation, const LinePrinter& print) {
  const auto state = read_state(generation);
  if (!state) { return std::unexpected(state.error()); }
  describe_state(*state, print);
  std::optional<Error> first_damage;
  for (const SegmentRecord& record : state->segments) {
    const std::string path = generation + "/" + segment_file_name(record);
    const std::string name = path.substr(generation.size() + 1);
    const auto counts = walk_segment(path, nullptr);
    if (counts) {
      print(name + "  " + std::to_string(counts->entries) + " entries in " + std::to_string(counts->chunks) +
            " chunks  whole");
    } else {
      print(name + "  DAMAGED  " + counts.error().text);
      if (!first_damage) { first_damage = counts.error(); }
    }
  }
  if (auto checkpoints = look_at_checkpoints(generation, print); !checkpoints && !first_damage) {
    first_damage = std::move(checkpoints.error());
  }
  if (auto packs = look_at_packs(generation, Slices::hidden, print); !packs && !first_damage) {
    first_damage = std::move(packs.error());
  }
  if (first_damage) { return std::unexpected(std::move(*first_damage)); }
  const auto log = recover_log(generation, state->segments, Seals::unused);
  if (!log) { return std::unexpected(log.error()); }
  std::string line = "the log  entries " + text_of(state->segments.front().first_index) + ".." +
                     text_of(log->last_index) + "  terms in " + std::to_string(log->term_runs.size()) + " runs  whole";
  if (!log->lost.empty()) {
    line += "; " + std::to_string(log->lost.size()) +
            " chunks after it that a crash kept out of the tree: the next start restores them";
  }
  print(line);
  return {};
}

std::optional<StoredCopy::End> end_of_log(const std::string& generation) {
  const auto state = read_state(generation);
  if (!state) { return std::nullopt; }
  const auto log = recover_log(generation, std::span(state->segments).last(1), Seals::unused);
  if (!log) { return std::nullopt; }
  if (!log->lost.empty()) {
    const raft::Entry& last = log->lost.back().entries.back();
    return StoredCopy::End{.term = last.term, .index = last.index};
  }
  const raft::Term term = log->term_runs.empty() ? log->heads.back().previous_term : log->term_runs.back().term;
  return StoredCopy::End{.term = term, .index = log->last_index};
}

/// Adds nothing if the generation was deleted, or has never joined a cluster.
void add_copy(const DataFolder& folder, const std::string& name, std::vector<StoredCopy>& copies) {
  const std::string generation = folder.path() + "/" + name;
  const std::optional<Damage>& damage = folder.damage();
  const bool is_set_aside = damage && (name == damage->kept || name == damage->condemned);
  std::error_code code;
  if (is_set_aside && (std::filesystem::is_empty(generation, code) || code == std::errc::no_such_file_or_directory)) {
    return;
  }
  auto verified = identity_of_generation(generation);
  if (verified && verified->cluster_id.empty()) { return; }
  if (auto whole = check_generation(generation, [](const std::string& /*line*/) {}); !whole) {
    verified = std::unexpected(std::move(whole.error()));
  }
  copies.push_back({.generation = name,
                    .why_set_aside = is_set_aside ? damage->why : "",
                    .verified = std::move(verified),
                    .end = end_of_log(generation)});
}

}  // namespace

std::expected<void, Error> check_folder(const std::string& folder, const LinePrinter& print) {
  auto opened = open_folder(folder);
  if (!opened) { return std::unexpected(std::move(opened.error())); }
  if (const auto& damage = opened->damage(); damage && damage->keeps_data() && !opened->is_condemned()) {
    print(damage->kept + "  was set aside, and is not checked here: `weir recover` shows what it has");
  }
  return check_generation(*opened->generation(), print);
}

std::expected<Identity, Error> identity_of_generation(const std::string& generation) {
  const auto state = read_state(generation);
  if (!state) { return std::unexpected(state.error()); }
  return Identity{.node = state->identity.node,
                  .incarnation = state->identity.incarnation,
                  .cluster_id = state->identity.cluster_id};
}

std::expected<Identity, Error> identity_of_folder(const std::string& folder) {
  auto opened = open_folder(folder);
  if (!opened) { return std::unexpected(std::move(opened.error())); }
  auto identity = identity_of_generation(*opened->generation());
  if (identity) { identity->lost_data = opened->damage().has_value(); }
  return identity;
}

std::expected<std::vector<StoredCopy>, Error> copies_in(const std::string& folder) {
  auto opened = open_folder(folder);
  if (!opened) { return std::unexpected(std::move(opened.error())); }
  std::vector<StoredCopy> copies;
  const std::string current = std::filesystem::path(*opened->generation()).filename();
  add_copy(*opened, current, copies);
  if (const auto& damage = opened->damage(); damage && damage->keeps_data() && damage->kept != current) {
    add_copy(*opened, damage->kept, copies);
  }
  return copies;
}

std::expected<void, Error> dump_folder(const std::string& folder, const LinePrinter& print) {
  auto opened = open_folder(folder);
  if (!opened) { return std::unexpected(std::move(opened.error())); }
  const std::string& generation = *opened->generation();
  const auto state = read_state(generation);
  if (!state) { return std::unexpected(state.error()); }
  describe_state(*state, print);
  for (const SegmentRecord& record : state->segments) {
    const std::string path = generation + "/" + segment_file_name(record);
    print(path.substr(generation.size() + 1));
    if (auto walked = walk_segment(path, print); !walked) { return std::unexpected(std::move(walked.error())); }
  }
  dump_lost_chunks(generation, *state, print);
  const Done checkpoints = look_at_checkpoints(generation, print);
  const Done packs = look_at_packs(generation, Slices::shown, print);
  return checkpoints ? packs : checkpoints;
}

}  // namespace weir::storage
