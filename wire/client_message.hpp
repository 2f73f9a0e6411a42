// The binary messages of weir.bin.v1 (wire/client.fbs, wire/README.md). Values only: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "raft/types.hpp"
#include "wire/entry_limits.hpp"
#include "wire/error.hpp"
#include "wire/outcome.hpp"
#include "wire/publish_entry.hpp"

namespace weir::wire {

/// The most bytes that a message adds to a request or an entry: 65,536 rows of 32 bytes, and tables.
inline constexpr std::size_t kClientEnvelopeBytesMax = (kBatchEventsMax * 32) + 4096;
/// The largest message from a client: the largest request, and what surrounds it.
inline constexpr std::size_t kPublishMessageBytesMax = kEntryBytesMax + 4096;

// NOLINTBEGIN(readability-redundant-member-init): without them g++ warns of every field a caller leaves out.
struct PublishMessage {
  std::uint64_t rid = 0;
  std::uint32_t timeout_ms = 0;  ///< 0: the broker's default
  PublishView request;           ///< exactly one request, time 0
};

struct DuplicateEvent {
  std::uint32_t event = 0;  ///< ordinal in the request
  EventResult original;     ///< Storing::duplicate
  friend bool operator==(const DuplicateEvent&, const DuplicateEvent&) = default;
};

/// The positions and offsets of newly stored events follow from their order (wire/client.fbs).
struct AckMessage {
  std::uint64_t rid = 0;
  std::uint64_t time_ms = 0;                 ///< 0: no event is new
  Position first_position{};                 ///< 0: no event is new
  std::vector<Offset> first_offsets{};       ///< per topic of the request
  std::vector<DuplicateEvent> duplicates{};  ///< ascending by event
  // --- per event of the request; both are empty if all lie in partition 0
  std::vector<Offset> offsets{};
  std::vector<std::uint16_t> partitions{};
  std::vector<std::uint32_t> partitioned{};  ///< the numbers of the topics that have several partitions, ascending
  friend bool operator==(const AckMessage&, const AckMessage&) = default;
};

struct EventsMessage {
  std::uint64_t sid = 0;
  Position first_position{};
  std::vector<Offset> first_offsets{};  ///< per topic of the entry
  std::vector<Position> positions{};    ///< empty: they rise by one
  std::vector<Offset> offsets{};        ///< empty: they rise by one within each topic
  PublishView entry;
  std::vector<std::uint32_t> partitioned{};  ///< as in AckMessage
};

// NOLINTEND(readability-redundant-member-init)

using ClientMessage = std::variant<PublishMessage, AckMessage, EventsMessage>;

/// These append one message to `out`. `request` comes from PublishBuilder::finish().
void append_publish(std::string& out, std::uint64_t rid, std::uint32_t timeout_ms, const raft::Bytes& request);
void append_ack(std::string& out, const AckMessage& ack);
void append_events(std::string& out, const EventsMessage& events);

/// Verifies everything before anything is read, the entry inside included. Bytes that are not at an address divisible
/// by 8 are copied first.
[[nodiscard]] std::expected<ClientMessage, Error> decode_client(raft::Bytes data);
/// The rid of a Publish, even if decode_client() refuses the request in it. nullopt: `data` is no Publish.
[[nodiscard]] std::optional<std::uint64_t> rid_of_publish(raft::Bytes data);

/// Turns the results of a request into its Ack. Requires one result per event, as StateMachine::apply returns them.
[[nodiscard]] AckMessage ack_of(std::uint64_t rid, const PublishView& request, std::span<const EventResult> results);
/// The reverse. malformed if the ack does not match the request.
[[nodiscard]] std::expected<std::vector<EventResult>, Error> results_of(const AckMessage& ack,
                                                                        const PublishView& request);

/// The place of a delivered event.
struct PlacedEvent {
  Offset offset;
  Position position;
  bool has_partitions = false;  ///< its topic has several
  friend bool operator==(const PlacedEvent&, const PlacedEvent&) = default;
};
/// `placed`: one for each event of `entry`, at least one, with ascending positions. `entry` is sent unchanged.
[[nodiscard]] EventsMessage events_message(std::uint64_t sid, PublishView entry, std::span<const PlacedEvent> placed);
[[nodiscard]] std::vector<PlacedEvent> placed_events(const EventsMessage& message);

}  // namespace weir::wire
