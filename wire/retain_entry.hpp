// RETAIN entries of the log, and their codec (wire/entry.fbs). Values only; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "raft/entry.hpp"
#include "wire/error.hpp"

namespace weir::wire {

/// RETAIN: new retention floors.
struct Floor {
  std::string topic;
  Offset first_offset;  ///< events below are gone
  // --- from Level::packs on
  Offset from = {};          ///< where the topic begins until then
  Position removed_to = {};  ///< of the last event that goes; 0 = none of these three is given
  std::uint64_t bytes = 0;   ///< of the bodies that go
  friend bool operator==(const Floor&, const Floor&) = default;
};
/// What the leader knows of log time. Both spans end with the entry's time: first the doubted one, then the leap.
/// A note without a span that does not settle has the lag in `lead_ms`: how far the leader's clock is ahead of log
/// time.
struct TimeNote {
  std::uint64_t leap_ms = 0;           ///< so much log time has not passed
  std::uint64_t doubt_ms = 0;          ///< so much lies across a start, and may not have passed
  std::uint64_t doubted_until_ms = 0;  ///< the log time at which the grace of that start ends
  std::uint64_t lead_ms = 0;           ///< if it settles: by how much log time is ahead of the clocks
  bool settles = false;                ///< all doubts end: the last `lead_ms` of them have not passed, and the rest has
  bool is_ahead = false;               ///< with the lag, from Level::dated_lead on: log time is ahead of the clocks
  friend bool operator==(const TimeNote&, const TimeNote&) = default;
};
struct RetainEntry {
  std::uint64_t time_ms = 0;
  std::vector<Floor> floors;           ///< at most kFloorsMax
  raft::Index claims_before;           ///< claims made by earlier entries are forgotten
  std::uint64_t claims_before_ms = 0;  ///< from Level::packs on: so are claims with an earlier log time
  // --- from Level::expiry on: numbers of topics, at most kFloorsMax of each kind
  std::vector<std::uint32_t> expired = {};    ///< each is removed if it is still idle
  std::vector<std::uint32_t> forgotten = {};  ///< each loses its row if it is still expired
  // --- from Level::guarded_rows on: an entry with the first removes a few of these rows, and nothing else
  std::uint64_t idle_as_of_ms = 0;   ///< Kafka's groups, producers and transactional ids whose time was over by then
  std::uint64_t ended_as_of_ms = 0;  ///< revocations that had ended by then
  std::optional<TimeNote> time_note = {};  ///< from the same level on; an entry with it does nothing else
  friend bool operator==(const RetainEntry&, const RetainEntry&) = default;
};
/// The most floors that one entry raises. Further ones follow in the next entry.
inline constexpr std::size_t kFloorsMax = 1024;
[[nodiscard]] raft::Bytes encode(const RetainEntry& entry);
[[nodiscard]] std::expected<RetainEntry, Error> decode_retain(const raft::Bytes& data);

}  // namespace weir::wire
