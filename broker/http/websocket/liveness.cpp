#include "broker/http/websocket/liveness.hpp"

#include <algorithm>
#include <utility>

#include "broker/http/websocket/ws_frame.hpp"

namespace weir::broker::http {

using std::chrono::milliseconds;

void Liveness::heard(Clock::time_point now) {
  heard_at_ = now;
  asked_at_.reset();
}

void Liveness::ponged(Clock::time_point now, const HttpLimits& limits) {
  if (open_pings_ == 0) { return; }
  --open_pings_;
  const auto took = now - std::exchange(ponged_at_, now);
  const milliseconds heartbeat(limits.heartbeat_ms);
  if (took < heartbeat / 16) { spacing_bytes_ = std::min(2 * spacing_bytes_, kSpacingBytesMax); }
  if (took > heartbeat / 2) { spacing_bytes_ = kSpacingBytesMin; }
}

std::string_view Liveness::with_pings(std::string_view frames, std::string& buffer) {
  if (unpinged_bytes_ + frames.size() < spacing_bytes_) {
    unpinged_bytes_ += frames.size();
    return frames;
  }
  constexpr std::size_t kPingBytes = 2;
  buffer.reserve(frames.size() + (frames.size() / spacing_bytes_ + 1) * kPingBytes);
  while (!frames.empty()) {
    std::size_t size = 0;
    while (size < frames.size() && unpinged_bytes_ + size < spacing_bytes_) { size += frame_size(frames.substr(size)); }
    buffer += frames.substr(0, size);
    frames.remove_prefix(size);
    unpinged_bytes_ += size;
    if (unpinged_bytes_ < spacing_bytes_) { break; }
    append_frame(buffer, FrameKind::ping, Packing::none, {});
    unpinged_bytes_ = 0;
    ++open_pings_;
  }
  return buffer;
}

Liveness::Action Liveness::check(Clock::time_point now, const HttpLimits& limits, Socket socket) {
  if (!socket.is_read && !socket.full_since) { unread_at_ = now; }
  if (socket.holds_keys) {
    // One tick early, so that the sum of the two limits is never exceeded.
    const milliseconds tick(std::min<std::uint32_t>(limits.ping_timeout_ms / 4, 500));
    const auto silence_max = milliseconds(limits.heartbeat_ms) + milliseconds(limits.ping_timeout_ms) - tick;
    if (now - std::max(heard_at_, unread_at_) >= silence_max) { return Action::drop_silent; }
  }
  if (socket.full_since) {
    // A socket takes more only when much of its buffer is free, so the pongs of a slow reader come more often.
    const bool is_stalled = now - std::max(*socket.full_since, ponged_at_) > milliseconds(limits.stalled_write_ms);
    asked_at_.reset();
    return is_stalled ? Action::drop_stalled : Action::none;
  }
  if (!socket.is_read) { asked_at_.reset(); }
  if (asked_at_ && now - *asked_at_ > milliseconds(limits.ping_timeout_ms)) { return Action::drop_silent; }
  if (now - std::max(heard_at_, pinged_at_) < milliseconds(limits.heartbeat_ms)) { return Action::none; }
  pinged_at_ = now;
  asked_at_ = asked_at_.value_or(now);
  ++open_pings_;
  return Action::ping;
}

bool Liveness::is_close_overdue(Clock::time_point now, const HttpLimits& limits, Clock::time_point sent_at) const {
  const milliseconds timeout(limits.handshake_timeout_ms);
  return now - std::max(sent_at, ponged_at_) > timeout ||
         now - sent_at > std::max(timeout, milliseconds(limits.stalled_write_ms));
}

}  // namespace weir::broker::http
