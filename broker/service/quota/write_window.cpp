#include "broker/service/quota/write_window.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace weir::broker {
namespace {

/// A write may wait for the append before its own, and for this long besides: a few time slices of a busy machine.
constexpr std::chrono::milliseconds kQueueTime{20};
/// Disks and links change, so the fastest write is measured again after this many round trips. It takes six of them to
/// open the window again.
constexpr int kRoundTripsMax = 128;
/// One write is measured for this many bytes.
constexpr std::size_t kMeasuredEveryBytes = WriteWindow::kBytesMin / 16;

}  // namespace

bool WriteWindow::sent(std::size_t bytes) {
  if (in_flight_ == 0) { is_next_first_ = true; }
  const bool is_measured = in_flight_ == 0 || sent_unmeasured_ + bytes >= kMeasuredEveryBytes;
  sent_unmeasured_ = is_measured ? 0 : sent_unmeasured_ + bytes;
  used_ = in_flight_ += bytes;
  return is_measured;
}

void WriteWindow::answered(std::size_t bytes) {
  in_flight_ -= bytes;
  answered_unmeasured_ += bytes;
}

void WriteWindow::answered(std::size_t bytes, const wire::Outcome& outcome, Clock::time_point sent_at,
                           Clock::time_point now) {
  answered(bytes);
  if (std::holds_alternative<wire::Refused>(outcome)) {
    // If it was sent alone to be measured, and all others are refused too, they must not go one by one.
    if (sent_at >= measured_from_) { size_ = std::max(size_, kBytesMin); }
    return;
  }
  const std::size_t judged = std::exchange(answered_unmeasured_, 0);
  const bool is_first = std::exchange(is_next_first_, false);
  if (sent_at < measured_from_) { return; }
  const Clock::duration latency = now - sent_at;
  if (fastest_ == Clock::duration::zero() || (is_first && is_outdated(now))) {
    measured_from_ = sent_at;
    fastest_ = latency;
  }
  fastest_ = std::min(fastest_, latency);

  if (is_outdated(now)) {
    // Only a write with none of its own connection ahead of it shows how fast the cluster is.
    size_ = 1;
    measured_from_ = now;
    fastest_ = {};
  } else if (latency > latency_max()) {
    // Over a round trip, this takes away the part of the window that only waits, but at most half.
    const double excess = std::min(std::chrono::duration<double>(latency - latency_max()) / latency, 0.5);
    const auto less = static_cast<std::size_t>(excess * static_cast<double>(judged));
    size_ = std::max(std::min(size_ - std::min(size_, less), used_), kBytesMin);
  } else if (2 * used_ >= size_) {
    // Over a round trip, this at most doubles the window. Growth slows as the latency nears its bound.
    const double room = std::chrono::duration<double>(latency_max() - latency) / std::max(latency, latency_max() / 2);
    const auto more = static_cast<std::size_t>(std::min(room, 1.0) * static_cast<double>(judged));
    size_ = std::clamp(size_ + more, kBytesMin, kBytesMax);
  }
}

bool WriteWindow::is_outdated(Clock::time_point now) const {
  return now - measured_from_ > kRoundTripsMax * latency_max();
}

WriteWindow::Clock::duration WriteWindow::latency_max() const {
  return (2 * fastest_) + kQueueTime;
}

}  // namespace weir::broker
