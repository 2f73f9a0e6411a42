// The inputs that operations of several kinds have. Values only: no thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "broker/http/inputs/reader.hpp"
#include "broker/service/limits.hpp"
#include "values/partition_name.hpp"

namespace weir::broker::http {

/// The longest `timeout=`.
inline constexpr std::uint32_t kTimeoutMsMax = 60'000;
/// The longest `wait=`. Proxies cut silent requests after a minute or more.
inline constexpr std::uint32_t kWaitMsMax = 300'000;
/// A page or a claim has at most this many bytes of payload, unless the request sets another limit.
inline constexpr std::size_t kPullBytesDefault = std::size_t{1} << 20U;
inline constexpr std::size_t kPullBytesMax = std::size_t{8} << 20U;
/// How long a lease lasts. A worker needs more than a round trip; if it dies, its events wait for the lease to end.
inline constexpr InputBounds kLeaseMs{100, std::uint64_t{12} * 3'600'000};

namespace in {

inline constexpr auto kTimeout =
    duration<std::uint32_t>("timeout", {0, kTimeoutMsMax}, "5s", "How long to wait for a leader and the outcome.")
        .with(kCapped)
        .at(kInUrl);
inline constexpr auto kWait =
    duration<std::uint32_t>("wait", {0, kWaitMsMax}, "100ms", "If there is no event yet, wait this long for one.")
        .with(kCapped);
inline constexpr auto kMaxBytes =
    number("max_bytes", {0, kPullBytesMax}, "65536", "Return no more events once their payloads have this size.")
        .with(kCapped)
        .otherwise(kPullBytesDefault);
inline constexpr auto kData = choice("data", "base64", "Return every payload as base64.");
inline constexpr auto kConsistency = choice("consistency", "linear stale",
                                            "`linear`, the default: include every write that was acknowledged before. "
                                            "`stale`: read this node's replica at once.");
inline constexpr auto kPartition =
    number<std::uint16_t>("partition", {0, values::kPartitionsMax - 1}, "0",
                          "The partition of the offset. Required if the topic has several.");
inline constexpr auto kDryRun =
    flag("dry_run", "Change nothing, and respond with what would change.").like("false").otherwise(false);

/// `limit` of a list.
[[nodiscard]] constexpr auto page_size(std::uint64_t max) {
  return number("limit", {1, max}, "100", "The most rows in one page.");
}

/// Where a list continues.
[[nodiscard]] constexpr auto page_start(Word name, Word example) {
  return text(name, example, "`next` of the page before.");
}

}  // namespace in

[[nodiscard]] inline std::uint32_t timeout_ms_of(const Inputs& given, const HttpLimits& limits) {
  return std::max(given[in::kTimeout].value_or(limits.publish_timeout_ms), 1U);
}

}  // namespace weir::broker::http
