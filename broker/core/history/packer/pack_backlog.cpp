#include "broker/core/history/packer/pack_backlog.hpp"

#include <algorithm>

#include "wire/peer_message.hpp"

namespace weir::broker {
namespace {

/// How many times PackLimits::log_bytes the unpacked log may grow beyond the size at which packing sets in.
constexpr std::uint64_t kBacklogFactor = 3;
/// Over how many of these the pressure rises. The rest is for bursts, and for the packs that are being built.
constexpr std::uint64_t kSlopeFactor = 2;
/// The limit at half of the pressure: about what one packer takes. Around it, the limit changes least with the backlog.
constexpr std::uint64_t kMidwayBytesPerS = std::uint64_t{64} << 20U;
/// If packing is slower than this, something is broken. The backlog then reaches its bound, and clients are told.
constexpr std::uint64_t kLeastBytesPerS = std::uint64_t{1} << 20U;

}  // namespace

void PackBacklog::observe(std::uint64_t unpacked_bytes, Packing packing) {
  bytes_ = unpacked_bytes;
  if (packing == Packing::unavailable) {
    lowest_.reset();
  } else {
    lowest_ = std::min(lowest_.value_or(bytes_), bytes_);
  }
  is_full_ = packing == Packing::active && bytes_ > bytes_max();
  pressure_ = 0;
  if (packing != Packing::active) { return; }
  const std::uint64_t slope = std::max<std::uint64_t>(kSlopeFactor * log_bytes_, 1);
  const std::uint64_t left = bytes_max() - std::min(bytes_, bytes_max());
  const double used = static_cast<double>(slope - std::min(left, slope)) / static_cast<double>(slope);
  pressure_ = static_cast<std::uint32_t>(used * wire::kPressureMax);
}

/// A log that was long before packing began takes hours to pack. Publishers need not wait for that.
std::uint64_t PackBacklog::bytes_max() const {
  return lowest_ ? std::max(*lowest_, log_bytes_ + segment_bytes_) + (kBacklogFactor * log_bytes_) : 0;
}

std::string PackBacklog::why_full() const {
  return "packing is behind on this node: its unpacked log has " + std::to_string(bytes_) + " bytes, and may have " +
         std::to_string(bytes_max()) + " (pack.log_bytes)";
}

/// The limit depends on the backlog alone, and falls as that grows. So the backlog settles where the limit equals the
/// speed of packing, whatever that is, and nothing has to be estimated.
std::uint64_t publish_limit(std::uint32_t pressure) {
  if (pressure == 0) { return 0; }
  const std::uint64_t left = wire::kPressureMax - std::min(pressure, wire::kPressureMax);
  return std::max(kMidwayBytesPerS * left / pressure, kLeastBytesPerS);
}

}  // namespace weir::broker
