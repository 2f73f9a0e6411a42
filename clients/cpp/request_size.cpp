#include "clients/cpp/request_size.hpp"

#include <algorithm>

#include "clients/cpp/json_fields.hpp"
#include "values/rate.hpp"

namespace weir::client {
namespace {

constexpr std::size_t kLinkBytesMin = std::size_t{4} << 10U;
/// The size of a log entry: a larger request is not faster.
constexpr std::size_t kLinkBytesMax = std::size_t{1} << 20U;
/// Requests grow below the first and shrink above the second, which is well within the default deadline.
constexpr std::chrono::seconds kQuickTransfer{1};
constexpr std::chrono::seconds kSlowTransfer{3};

/// Half a second's worth. A whole one needs a full allowance, which another publisher with the token may never leave.
std::uint64_t share_of(std::uint64_t per_s) {
  return per_s == 0 ? SIZE_MAX : std::max<std::uint64_t>(per_s / 2, 1);
}

}  // namespace

std::size_t RequestSize::bytes_max() const {
  return std::min(rate_bytes_, link_bytes_);
}

void RequestSize::follow_session(std::string_view json) {
  const auto session = json_object(json);
  if (!session) { return; }
  events_max_ = kBatchCountMax;
  limit_events(share_of(values::parse_event_rate(text_or(*session, "rate")).value_or(0)));
  limit_events(json_u64(*session, "burst").value_or(kBatchCountMax));
  rate_bytes_ = share_of(values::parse_byte_rate(text_or(*session, "byte_rate")).value_or(0));
}

void RequestSize::limit_events(std::uint64_t count) {
  events_max_ = std::clamp<std::size_t>(count, 1, events_max_);
}

void RequestSize::note_transfer(std::size_t bytes, std::chrono::steady_clock::duration took) {
  // A small request says nothing about the link's throughput.
  if (2 * bytes < link_bytes_) { return; }
  if (took < kQuickTransfer) { link_bytes_ = std::min(2 * link_bytes_, kLinkBytesMax); }
  if (took > kSlowTransfer) { link_bytes_ = std::max(link_bytes_ / 2, kLinkBytesMin); }
}

}  // namespace weir::client
