// How the record batches of transactions stand in the log (docs/design/kafka.md#staging).
// Values only: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "wire/publish_entry.hpp"

namespace weir::broker {

/// The request that stages `batch`, which is one request with a producer, for one partition. Nothing if it is too
/// large.
[[nodiscard]] std::optional<wire::PublishView> staging_request(const wire::PublishView& batch,
                                                               std::string_view transactional_id, wire::Stamp observed);

/// The partition of a record batch, staged or not.
[[nodiscard]] std::string_view partition_of_batch(const wire::PublishView& request);

struct StagedRecords {
  std::string_view transactional_id;
  wire::Stamp observed = 0;
  wire::PublishView records;  ///< a copy, all for the partition that the envelope's key names
};

/// What is in an event of kStagingTopic; nothing if it is malformed.
[[nodiscard]] std::optional<StagedRecords> open_staged(const wire::EventView& envelope);

struct TakenBatch {
  Position position;  ///< of its envelope
  wire::PublishView records;
};

/// The one request with which a leader publishes these batches, or the first ones that stay within
/// wire::kHeaderNameBytesMax. Requires at least one, and that they fit an entry.
[[nodiscard]] wire::PublishView publishing_request(std::span<const TakenBatch> batches);

/// Whether a leader publishes staged batches with this request, or moves their envelopes.
[[nodiscard]] inline bool takes_staged(const wire::RequestView& request) {
  return request.producer && !request.takes.empty();
}

}  // namespace weir::broker
