#include "broker/app/given_up_packs.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "broker/app/offline_entry.hpp"
#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/names/internal_topics.hpp"
#include "storage/packs/pack_writer.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kGivenUpTopicsNamed = 16;

/// Follows the offsets of one topic from pack to pack.
struct TopicTrail {
  Offset expected;
  Position seen_to;  ///< its last event so far
  Offset first_offset;
  Position removed_to;

  /// The topic's next event has this offset. The last lost pack before it ends at `lost_to`.
  void reach(Offset offset, Position lost_to) {
    if (offset <= expected || lost_to <= seen_to) { return; }
    first_offset = offset;
    removed_to = lost_to;
  }
};

[[nodiscard]] Offset first_offset_in_log(const LocalState& state, TopicId topic) {
  const auto placed = state.events().next_part(topic, state.shelf()->last_position);
  if (!placed) { return state.events().next_offset(topic); }
  const bool is_packed = placed->log_index <= state.shelf()->last_index;
  return Offset{placed->part.first_offset.value + (is_packed ? placed->part.count : 0)};
}

[[nodiscard]] std::string_view name_for_people(std::string_view topic) {
  if (topic == kScheduleTopic) { return "delayed events (those that still wait are never published)"; }
  return topic == kStagingTopic ? "batches of transactions (an open one is aborted, a committed one lacks them)"
                                : topic;
}

/// The sizes of the events are lost with them, so each counts the topic's average.
[[nodiscard]] wire::Floor floor_of_trail(const Topic& topic, Offset next_offset, const TopicTrail& trail) {
  return {.topic = std::string(topic.name),
          .first_offset = trail.first_offset,
          .from = topic.first_offset,
          .removed_to = std::min(trail.removed_to, topic.last_position),
          .bytes = topic.bytes / (next_offset - topic.first_offset) * (trail.first_offset - topic.first_offset)};
}

}  // namespace

BucketResult<std::string> empty_pack(const PackRow& row) {
  std::string bytes;
  storage::packs::PackWriter writer(
      {.number = row.number, .first_index = row.first_index, .last_index = row.last_index},
      [&bytes](std::string_view more) {
        bytes += more;
        return storage::packs::PackWriter::Done{};
      });
  if (auto finished = writer.finish(); !finished) { return std::unexpected(std::move(finished.error())); }
  return bytes;
}

BucketResult<void> put_empty_pack(const PackRow& row, storage::PackStore& store) {
  const auto bytes = empty_pack(row);
  if (!bytes) { return std::unexpected(bytes.error()); }
  if (auto stored = store.put(row.number, *bytes); !stored) { return std::unexpected(std::move(stored.error())); }
  return {};
}

BucketResult<std::vector<wire::Floor>> floors_behind_empty_packs(const LocalState& state) {
  const Topics& topics = state.topics();
  std::map<TopicId, TopicTrail> trails;
  for (const auto& [name, id] : topics.by_name()) {
    trails[id].expected = topics[id].first_offset;
    trails[id].seen_to = topics[id].created_after;
  }
  Position lost_to;
  for (const BuiltPack& pack : state.shelf()->packs) {
    if (pack.facts.events == 0 && pack.facts.ids == 0) { lost_to = pack.row.last_position; }
    const auto open = OpenPack::open(pack);
    const auto slices = open ? open->all_slices() : std::unexpected(open.error());
    if (!slices) { return std::unexpected(slices.error().error); }
    for (const OpenPack::Slice& slice : slices->rows) {
      const auto id = topics.find(slice.topic);
      if (!id || slice.last_position <= topics[*id].created_after) { continue; }
      TopicTrail& trail = trails[*id];
      trail.reach(slice.first_offset, lost_to);
      trail.expected = std::max(trail.expected, slice.last_offset.next());
      trail.seen_to = slice.last_position;
    }
  }
  std::vector<wire::Floor> floors;
  for (auto& [id, trail] : trails) {
    const Topic topic = topics[id];
    trail.reach(first_offset_in_log(state, id), lost_to);
    if (trail.first_offset <= topic.first_offset) { continue; }
    const bool has_waiting = topic.name == kScheduleTopic
                                 ? state.schedule().size() > 0
                                 : topic.name == kStagingTopic && !state.tables().staged_batches.rows().empty() &&
                                       state.tables().staged_batches.rows().begin()->second.offset < trail.first_offset;
    if (has_waiting && state.level() < wire::Level::lost_envelopes) {
      return std::unexpected(storage::Error{
          storage::Errc::bad_object,
          "a lost pack may have delayed events or records of an unfinished transaction, and cannot be given up below "
          "feature level 7; put it back, or restore an earlier backup"});
    }
    floors.push_back(floor_of_trail(topic, state.events().next_offset(id), trail));
  }
  return floors;
}

std::vector<raft::Entry> floor_entries(std::span<const wire::Floor> floors, raft::Index after, raft::Term term,
                                       std::uint64_t time_ms) {
  std::vector<raft::Entry> entries;
  while (!floors.empty()) {
    const auto some = floors.first(std::min(floors.size(), wire::kFloorsMax));
    floors = floors.subspan(some.size());
    const raft::Bytes data =
        wire::encode(wire::RetainEntry{.time_ms = time_ms, .floors = {some.begin(), some.end()}, .claims_before = {}});
    entries.push_back(offline_entry(after.next() + entries.size(), term, raft::Command::retain, data));
  }
  return entries;
}

std::string loss_text(const std::vector<wire::Floor>& floors) {
  std::uint64_t events = 0;
  std::string names;
  for (std::size_t place = 0; place < floors.size(); ++place) {
    events += floors[place].first_offset - floors[place].from;
    if (place < kGivenUpTopicsNamed) {
      names.append(place == 0 ? ": " : ", ").append(name_for_people(floors[place].topic));
    }
  }
  return std::to_string(events) + " events of " + std::to_string(floors.size()) +
         (floors.size() == 1 ? " topic" : " topics") + names + (floors.size() > kGivenUpTopicsNamed ? ", ..." : "");
}

}  // namespace weir::broker
