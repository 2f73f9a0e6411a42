// Takes a producer's record batch apart into a publish request. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <expected>
#include <string_view>

#include "broker/kafka/protocol/refusal.hpp"
#include "broker/service/limits.hpp"
#include "values/compression/decompressor.hpp"
#include "wire/entry.hpp"

namespace weir::broker::kafka {

/// Whether reading it means decompressing it.
[[nodiscard]] bool is_compressed(std::string_view batch);

/// `partition`: values::partition_name. `reserve` is told the total size as decompressed records grow.
[[nodiscard]] std::expected<wire::PublishView, Refusal> read_batch(std::string_view batch, std::string_view partition,
                                                                   const HttpLimits& limits,
                                                                   const values::ReserveOutput& reserve);

}  // namespace weir::broker::kafka
