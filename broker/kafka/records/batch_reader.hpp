// Takes a producer's record batch apart into a publish request. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <expected>
#include <string_view>
#include <vector>

#include "broker/kafka/protocol/refusal.hpp"
#include "broker/kafka/records/record_configs.hpp"
#include "broker/kafka/records/record_event.hpp"
#include "broker/service/limits.hpp"
#include "values/compression/decompressor.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker::kafka {

/// Whether reading it means decompressing it.
[[nodiscard]] bool is_compressed(std::string_view batch);

/// What the head of a batch says, before anything is checked.
struct BatchClaims {
  wire::ProducerBatch producer = {};  ///< its id is 0 if the head has none that is valid
  std::size_t count = 0;              ///< of records; 0 if there are too many
};
[[nodiscard]] BatchClaims claims_of(std::string_view batch);

/// What the batch itself does not say.
struct BatchContext {
  bool follows = false;  ///< wire::ProducerBatch::follows
  CopiedIds copied_ids = CopiedIds::unknown;
  RecordConfigs configs = {};
  std::string_view transactional_id = {};  ///< of its request; empty = none
  wire::Stamp observed = 0;                ///< for staging_request()
};

/// `partition`: values::partition_name. `reserve` is told the total size as decompressed records grow.
/// The result for a transaction's batch is the request that stages it.
[[nodiscard]] std::expected<wire::PublishView, Refusal> read_batch(std::string_view batch, std::string_view partition,
                                                                   const HttpLimits& limits,
                                                                   const values::ReserveOutput& reserve,
                                                                   const BatchContext& context = {});

/// The errors for a compacted topic: the records whose key is null. `request`: a result of read_batch().
[[nodiscard]] std::vector<RecordError> records_without_key(const wire::PublishView& request);

}  // namespace weir::broker::kafka
