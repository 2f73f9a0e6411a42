#include "broker/core/state/tables/transactions/staging.hpp"

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/names/internal_topics.hpp"
#include "values/little_endian.hpp"
#include "wire/entry_limits.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

/// An envelope's only headers. The stamp is a u64.
constexpr std::string_view kStagedByHeader = "$transaction";
constexpr std::string_view kObservedHeader = "$observed";

/// A pack stores the name of a header with each event, so a small entry could otherwise take much memory there.
std::span<const TakenBatch> within_header_names(std::span<const TakenBatch> batches) {
  std::size_t name_bytes = 0;
  for (std::size_t count = 0; count < batches.size(); ++count) {
    name_bytes += batches[count].records.columns().header_name_bytes();
    if (count > 0 && name_bytes > wire::kHeaderNameBytesMax) { return batches.first(count); }
  }
  return batches;
}

}  // namespace

std::optional<wire::PublishView> staging_request(const wire::PublishView& batch, std::string_view transactional_id,
                                                 wire::Stamp observed) {
  std::string stamp;
  little_endian::append(stamp, observed);
  wire::PublishBuilder builder;
  builder.set_producer(batch.request(0).producer.value());
  builder.add(
      {.topic = kStagingTopic,
       .key = batch.topics().front(),
       .headers = {{.name = kStagedByHeader, .value = transactional_id}, {.name = kObservedHeader, .value = stamp}},
       .body = batch.bytes().view()});
  auto bytes = builder.finish();
  // It must still fit with the take that moves it.
  constexpr std::size_t kTakeBytes = 256;
  if (!bytes || bytes->size() + kTakeBytes > wire::kEntryBytesMax) { return std::nullopt; }
  return wire::PublishView::verify(*std::move(bytes)).value();
}

std::string_view partition_of_batch(const wire::PublishView& request) {
  return request.topics().front() == kStagingTopic ? request.key(0) : request.topics().front();
}

std::optional<StagedRecords> open_staged(const wire::EventView& envelope) {
  const std::vector<wire::Header>& headers = envelope.headers;
  if (headers.size() != 2 || headers[0].name != kStagedByHeader || headers[1].name != kObservedHeader ||
      headers[1].value.size() != sizeof(wire::Stamp) || !envelope.id.empty() || is_internal(envelope.key)) {
    return std::nullopt;
  }
  auto records = wire::PublishView::verify(raft::Bytes::copy_of(envelope.body));
  if (!records || records->topics().size() != 1 || records->topics().front() != envelope.key || records->has_marks()) {
    return std::nullopt;
  }
  std::string_view stamp = headers[1].value;
  return StagedRecords{.transactional_id = headers[0].value,
                       .observed = little_endian::take<wire::Stamp>(stamp),
                       .records = *std::move(records)};
}

/// The writer counts the rows of each part on from those before it. So the request spans all parts if only the last one
/// ends it.
wire::PublishView publishing_request(std::span<const TakenBatch> batches) {
  constexpr std::array<std::uint32_t, 1> kFirstRow{};
  constexpr std::array<std::uint64_t, 1> kNoProducer{};
  batches = within_header_names(batches);
  std::vector<wire::PublishColumns> parts(batches.size());
  std::vector<const wire::PublishColumns*> in_order;
  for (const TakenBatch& batch : batches) {
    const wire::PublishColumns& records = batch.records.columns();
    wire::PublishColumns& part = parts[in_order.size()];
    part.body = records.body;
    part.topic = records.topic;
    part.id = records.id;
    part.source = records.source;
    part.key = records.key;
    part.content_type = records.content_type;
    part.header_event = records.header_event;
    part.header_name = records.header_name;
    part.header_value = records.header_value;
    part.take_event = kFirstRow;
    part.take_position = {&batch.position.value, 1};
    in_order.push_back(&part);
  }
  wire::PublishColumns& last = parts.back();
  const std::array end{last.event_count()};
  last.request_end = end;
  last.producer_request = kFirstRow;
  last.producer_id = kNoProducer;
  last.producer_sequence = kNoProducer;
  return wire::PublishView::verify(wire::write_publish(in_order, 0)).value();
}

}  // namespace weir::broker
