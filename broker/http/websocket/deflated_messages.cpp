#include "broker/http/websocket/deflated_messages.hpp"

#include <cstddef>

namespace weir::broker::http {

namespace {

/// Enough for the events of one step. Those that are sent later are compressed again.
constexpr std::size_t kCachedBytesMax = std::size_t{1} << 20U;
/// A node of the map, with its two strings.
constexpr std::size_t kCachedRowBytes = 128;

}  // namespace

std::string_view DeflatedMessages::of(std::string_view message) {
  if (const auto found = payloads_.find(message); found != payloads_.end()) { return found->second; }
  if (held_.held() >= kCachedBytesMax) { forget(); }
  std::string& payload = payloads_[std::string(message)];
  deflater_.append(payload, message);
  payload.shrink_to_fit();
  held_.add(kCachedRowBytes + message.size() + payload.size());
  return payload;
}

void DeflatedMessages::forget() {
  payloads_.clear();
  held_.clear();
}

}  // namespace weir::broker::http
