#include "broker/service/quota/write_window.hpp"

#include <algorithm>

namespace weir::broker {
namespace {

/// A write may wait for the append before its own, and for this long besides: a few time slices of a busy machine.
constexpr std::chrono::milliseconds kQueueTime{20};
/// Disks and links change, so the fastest write is measured again after this many round trips. It takes six of them to
/// open the window again.
constexpr int kRoundTripsMax = 128;

}  // namespace

void WriteWindow::answered(std::size_t bytes, Clock::time_point sent_at, Clock::time_point now) {
  const std::size_t used = in_flight_;
  in_flight_ -= bytes;
  if (sent_at < measured_from_) { return; }
  const Clock::duration latency = now - sent_at;
  if (fastest_ == Clock::duration::zero()) {
    measured_from_ = sent_at;
    fastest_ = latency;
  }
  fastest_ = std::min(fastest_, latency);

  if (now - measured_from_ > kRoundTripsMax * latency_max()) {
    // Only a write with none of its own connection ahead of it shows how fast the cluster is.
    size_ = 1;
    measured_from_ = now;
    fastest_ = {};
  } else if (latency > latency_max()) {
    size_ = std::max(std::min(size_ - std::min(size_, bytes / 2), used), kBytesMin);
  } else if (2 * used >= size_) {
    size_ = std::clamp(size_ + bytes, kBytesMin, kBytesMax);
  }
}

WriteWindow::Clock::duration WriteWindow::latency_max() const {
  return (2 * fastest_) + kQueueTime;
}

}  // namespace weir::broker
