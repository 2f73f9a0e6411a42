// ClientMessage as bytes. Encoders write the large part, an entry, only once; the decoder reads it in place.
#include <algorithm>
#include <optional>
#include <utility>

#include "wire/client_generated.h"
#include "wire/client_message.hpp"
#include "wire/flat.hpp"
#include "wire/rules.hpp"

namespace weir::wire {

namespace {

using flatbuffers::FlatBufferBuilder;

/// The message and its body.
constexpr VerifyLimits kLimits{.depth = 2, .tables = 2};
/// Tables, vtables and padding of any message, columns not counted.
constexpr std::size_t kTableBytes = 256;
constexpr const char* kIdentifier = "WEIB";

static_assert(sizeof(Offset) == sizeof(std::uint64_t) && sizeof(Position) == sizeof(std::uint64_t),
              "columns of numbers are copied as they are");

/// Writes an entry as a vector of bytes that begins at a multiple of 8.
flatbuffers::Offset<flatbuffers::Vector<std::uint8_t>> create_nested(FlatBufferBuilder& builder,
                                                                     const raft::Bytes& bytes) {
  builder.ForceVectorAlignment(bytes.size(), sizeof(std::uint8_t), kAlignment);
  return builder.CreateVector(bytes.data(), bytes.size());
}

template <class Number>
flatbuffers::Offset<flatbuffers::Vector<std::uint64_t>> create_numbers(FlatBufferBuilder& builder,
                                                                       const std::vector<Number>& numbers) {
  std::uint64_t* elements = nullptr;
  const auto vector = unfilled_vector<std::uint64_t>(builder, numbers.size(), elements);
  for (std::size_t i = 0; i < numbers.size(); ++i) { elements[i] = numbers[i].value; }
  return vector;
}

void finish(FlatBufferBuilder& builder, std::string& out, fbs::ClientBody type, flatbuffers::Offset<void> body) {
  builder.Finish(fbs::CreateClientMessage(builder, type, body), kIdentifier);
  out += finished(builder);
}

template <class Number>
std::vector<Number> numbers_of(const flatbuffers::Vector<std::uint64_t>* vector, Rules& rules, std::string_view name) {
  std::vector<Number> numbers;
  if (vector == nullptr) { return numbers; }
  rules.that(well_placed(vector->Data(), sizeof(std::uint64_t)), name);
  if (!rules.hold()) { return numbers; }
  numbers.reserve(vector->size());
  for (const std::uint64_t number : elements(vector)) {
    rules.number(number, name);
    numbers.push_back(Number{number});
  }
  return numbers;
}

std::vector<std::uint32_t> partitioned_of(const flatbuffers::Vector<std::uint32_t>* vector, Rules& rules) {
  if (vector == nullptr) { return {}; }
  std::vector<std::uint32_t> numbers(vector->begin(), vector->end());
  rules.that(std::ranges::is_sorted(numbers), "partitioned: ascending");
  return numbers;
}

/// The view shares the message's owner.
std::expected<PublishView, Error> nested(const raft::Bytes& data, const flatbuffers::Vector<std::uint8_t>& vector) {
  const auto begin = static_cast<std::size_t>(vector.Data() - data.data());
  return PublishView::verify(data.slice(begin, vector.size()));
}

std::expected<ClientMessage, Error> decode(const raft::Bytes& data, const fbs::Publish& table) {
  auto request = nested(data, *table.request());
  if (!request) { return std::unexpected(std::move(request.error())); }
  if (request->request_count() != 1 || request->time_ms() != 0) {
    return malformed("Publish: one request that no leader has seen");
  }
  return PublishMessage{table.rid(), table.timeout_ms(), *std::move(request)};
}

std::expected<ClientMessage, Error> decode(const raft::Bytes& /*data*/, const fbs::Ack& table) {
  Rules rules("Ack");
  rules.number(table.time_ms(), "time_ms: below 2^62");
  rules.number(table.first_position(), "first_position: below 2^62");
  AckMessage ack{.rid = table.rid(),
                 .time_ms = table.time_ms(),
                 .first_position = Position{table.first_position()},
                 .first_offsets = numbers_of<Offset>(table.first_offset(), rules, "first_offset: below 2^62")};
  std::optional<std::uint64_t> before;
  if (table.duplicates() != nullptr) {
    rules.that(table.duplicates()->size() <= kBatchEventsMax, "duplicates: at most 65,536");
    rules.that(well_placed(table.duplicates()->Data(), sizeof(std::uint64_t)), "duplicates: aligned");
    if (!rules.hold()) { return rules.error(); }
    for (const fbs::Duplicate* duplicate : *table.duplicates()) {
      rules.that(duplicate->event() < kBatchEventsMax && (!before || *before < duplicate->event()),
                 "duplicates: ordinals rise");
      before = duplicate->event();
      rules.number(duplicate->offset(), "duplicates: offset below 2^62");
      rules.number(duplicate->position(), "duplicates: position below 2^62");
      rules.number(duplicate->time_ms(), "duplicates: time_ms below 2^62");
      ack.duplicates.push_back(
          {static_cast<std::uint32_t>(duplicate->event()),
           {Offset{duplicate->offset()}, Position{duplicate->position()}, duplicate->time_ms(), Storing::duplicate}});
    }
  }
  ack.offsets = numbers_of<Offset>(table.offset(), rules, "offset: below 2^62");
  if (table.partition() != nullptr) { ack.partitions.assign(table.partition()->begin(), table.partition()->end()); }
  ack.partitioned = partitioned_of(table.partitioned(), rules);
  rules.that(ack.offsets.size() == ack.partitions.size(), "offset, partition: both or neither");
  if (!rules.hold()) { return rules.error(); }
  for (auto& [event, original] : ack.duplicates) {
    if (event < ack.partitions.size()) { original.partition = ack.partitions[event]; }
  }
  return ack;
}

std::expected<ClientMessage, Error> decode(const raft::Bytes& data, const fbs::Events& table) {
  auto entry = nested(data, *table.entry());
  if (!entry) { return std::unexpected(std::move(entry.error())); }
  Rules rules("Events");
  rules.number(table.first_position(), "first_position: below 2^62");
  EventsMessage message{.sid = table.sid(),
                        .first_position = Position{table.first_position()},
                        .first_offsets = numbers_of<Offset>(table.first_offset(), rules, "first_offset: below 2^62"),
                        .positions = numbers_of<Position>(table.position(), rules, "position: below 2^62"),
                        .offsets = numbers_of<Offset>(table.offset(), rules, "offset: below 2^62"),
                        .entry = *std::move(entry),
                        .partitioned = partitioned_of(table.partitioned(), rules)};
  if (!rules.hold()) { return rules.error(); }
  rules.that(message.first_offsets.size() == message.entry.topics().size(), "first_offset: one per topic");
  const bool even = table.position() == nullptr && table.offset() == nullptr;
  const std::size_t count = message.entry.event_count();
  rules.that(even || (message.positions.size() == count && message.offsets.size() == count),
             "position, offset: one per event, both or neither");
  if (!rules.hold()) { return rules.error(); }
  return message;
}

/// Returns the same bytes, aligned. The entry inside is not verified yet.
std::expected<raft::Bytes, Error> verify_envelope(raft::Bytes data) {
  // Room for the root's offset and the identifier, which the verifier compares without checking that it is there.
  if (data.size() < 2 * sizeof(std::uint32_t) || data.size() > kMergedBytesMax + kClientEnvelopeBytesMax) {
    return malformed("Message: refused by its size");
  }
  raft::Bytes bytes = aligned(std::move(data));
  auto check = verifier(bytes.view(), kLimits);
  if (!check.VerifyBuffer<fbs::ClientMessage>(kIdentifier)) { return malformed("Message: refused by the verifier"); }
  return bytes;
}

}  // namespace

void append_publish(std::string& out, std::uint64_t rid, std::uint32_t timeout_ms, const raft::Bytes& request) {
  FlatBufferBuilder builder(request.size() + kTableBytes);
  const auto nested_request = create_nested(builder, request);
  finish(builder, out, fbs::ClientBody::Publish, fbs::CreatePublish(builder, rid, timeout_ms, nested_request).Union());
}

void append_ack(std::string& out, const AckMessage& ack) {
  FlatBufferBuilder builder(kTableBytes + (ack.first_offsets.size() * sizeof(std::uint64_t)) +
                            (ack.duplicates.size() * sizeof(fbs::Duplicate)) +
                            (ack.offsets.size() * (sizeof(std::uint64_t) + sizeof(std::uint16_t))));
  std::vector<fbs::Duplicate> rows;
  rows.reserve(ack.duplicates.size());
  for (const auto& [event, original] : ack.duplicates) {
    rows.emplace_back(event, original.offset.value, original.position.value, original.time_ms);
  }
  const auto duplicates = rows.empty() ? 0 : builder.CreateVectorOfStructs(rows);
  const auto first_offsets = ack.first_offsets.empty() ? 0 : create_numbers(builder, ack.first_offsets);
  const auto offsets = ack.offsets.empty() ? 0 : create_numbers(builder, ack.offsets);
  const auto partitions = ack.partitions.empty() ? 0 : builder.CreateVector(ack.partitions);
  const auto partitioned = ack.partitioned.empty() ? 0 : builder.CreateVector(ack.partitioned);
  finish(builder, out, fbs::ClientBody::Ack,
         fbs::CreateAck(builder, ack.rid, ack.time_ms, ack.first_position.value, first_offsets, duplicates, offsets,
                        partitions, partitioned)
             .Union());
}

void append_events(std::string& out, const EventsMessage& events) {
  const std::size_t columns = events.first_offsets.size() + events.positions.size() + events.offsets.size();
  FlatBufferBuilder builder(events.entry.bytes().size() + kTableBytes + (columns * sizeof(std::uint64_t)));
  const auto entry = create_nested(builder, events.entry.bytes());
  const bool uneven = !events.positions.empty();
  const auto offsets = uneven ? create_numbers(builder, events.offsets) : 0;
  const auto positions = uneven ? create_numbers(builder, events.positions) : 0;
  const auto first_offsets = create_numbers(builder, events.first_offsets);
  const auto partitioned = events.partitioned.empty() ? 0 : builder.CreateVector(events.partitioned);
  finish(builder, out, fbs::ClientBody::Events,
         fbs::CreateEvents(builder, events.sid, events.first_position.value, first_offsets, positions, offsets, entry,
                           partitioned)
             .Union());
}

std::expected<ClientMessage, Error> decode_client(raft::Bytes data) {
  const auto verified = verify_envelope(std::move(data));
  if (!verified) { return std::unexpected(verified.error()); }
  const raft::Bytes& bytes = *verified;
  const auto* const message = flatbuffers::GetRoot<fbs::ClientMessage>(bytes.data());
  if (const auto* publish = message->body_as_Publish()) { return decode(bytes, *publish); }
  if (const auto* ack = message->body_as_Ack()) { return decode(bytes, *ack); }
  if (const auto* events = message->body_as_Events()) { return decode(bytes, *events); }
  return malformed("Message: of an unknown kind");
}

std::optional<std::uint64_t> rid_of_publish(raft::Bytes data) {
  const auto bytes = verify_envelope(std::move(data));
  if (!bytes) { return std::nullopt; }
  const auto* const publish = flatbuffers::GetRoot<fbs::ClientMessage>(bytes->data())->body_as_Publish();
  return publish == nullptr ? std::nullopt : std::optional(publish->rid());
}

}  // namespace weir::wire
