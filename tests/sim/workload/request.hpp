// A client's write and the outcomes of its attempts. Values only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.hpp"
#include "wire/dedup_entry.hpp"
#include "wire/outcome.hpp"

namespace weir::sim {

struct RequestEvent {
  std::string topic;
  std::string id;
  std::string body;
  std::optional<std::uint16_t> partition = {};  ///< if the client chooses it
};

/// One of a few keys, or none. It follows from the body, so that events with the same body have the same content.
[[nodiscard]] inline std::string_view key_for(std::string_view body) {
  constexpr std::string_view kKeys = "kkkkk";
  return kKeys.substr(body.size() % (kKeys.size() + 1));
}

struct Request {
  std::uint64_t number = 0;
  std::vector<RequestEvent> events;
  std::optional<Offset> expected;      ///< expected next offset of the first event's topic
  std::optional<wire::IdClaim> claim;  ///< if set, there are no events
  raft::Bytes bytes;                   ///< the encoded request (to_write_request)
  std::string key;                     ///< the Idempotency-Key of a batch; empty = none
  bool repeatable = false;             ///< it has a key, or every event has an id
  bool is_copy = false;                ///< it has events of an earlier request

  // What is known so far.
  std::uint32_t attempts = 0;
  std::uint32_t refused = 0;  ///< attempts answered with "nothing was stored"
  bool acked = false;
};

struct Attempt {
  std::shared_ptr<Request> request;
  raft::Index begun_at;  ///< the last committed index at that time
  /// The highest position that any client had been told when this attempt began.
  std::uint64_t acked_before = 0;
  /// The next offset of its first event's topic at that time, by committed entries.
  std::uint64_t next_offset_before = 0;
  std::uint64_t arrival = 0;     ///< see ArrivalOrder
  raft::Term leaders_term = {};  ///< set if the node that was asked has led in this term from request to response
};

[[nodiscard]] inline bool is_unknown(const wire::Outcome& outcome) {
  const auto* refused = std::get_if<wire::Refused>(&outcome);
  return refused != nullptr && refused->kind == wire::RefusalKind::outcome_unknown;
}

}  // namespace weir::sim
