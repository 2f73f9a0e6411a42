#include "broker/core/reading/read_pace.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

// The rough cost of publishing: this much for a request, and for a byte.
constexpr std::uint64_t kRequestNs = 20'000;
constexpr std::uint64_t kByteNs = 10;
/// Publishers are busy when they take a tenth of a processor. Below that, there is time for everybody.
constexpr std::uint64_t kBusyPart = 10;
/// The time over which that is measured: long enough for several entries.
constexpr std::uint64_t kWindowUs = 100'000;
/// When nothing was applied for this long, readers need not wait for the end of the next window.
constexpr std::uint64_t kPauseUs = 30'000;
/// How much unused allowance is kept, as time. A reader that comes after a pause gets no more than this at once.
constexpr std::int64_t kSavedUpUs = 20'000;
/// A read of the disk takes at least as long as this many bytes do, however small its entries are.
constexpr std::size_t kReadBytesMin = std::size_t{8} << 10U;
/// Most of a block is only decompressed. That costs this share of what it costs to send as much of the log.
constexpr std::size_t kPackedCostShare = 8;
/// Some reads do not ask. A storm of those holds up the others for a second after its end, or for as much as several
/// fetches bring if the rate is low.
constexpr std::int64_t kDebtBytesMin = std::int64_t{16} << 20U;
constexpr std::int64_t kSecondUs = 1'000'000;

}  // namespace

void ReadPace::ask(Fetch fetch) {
  if (!busy_ || (waiting_.empty() && allowance_ > 0)) {
    fetch();
    return;
  }
  ++waited_;
  waiting_.push_back(std::move(fetch));
}

void ReadPace::fetched(std::size_t bytes) {
  // Without publishers nothing is limited, so no debt may pile up for the time when they return.
  if (!busy_) { return; }
  const std::int64_t debt_max = std::max(static_cast<std::int64_t>(bytes_per_s_), kDebtBytesMin);
  allowance_ = std::max(allowance_ - static_cast<std::int64_t>(std::max(bytes, kReadBytesMin)), -debt_max);
}

void ReadPace::unpacked(std::size_t bytes) {
  fetched(bytes / kPackedCostShare);
}

void ReadPace::applied(std::size_t requests, std::size_t bytes) {
  work_ns_ += requests * kRequestNs + bytes * kByteNs;
  if (requests > 0) { worked_us_ = ticked_us_; }
}

void ReadPace::tick(std::uint64_t now_us) {
  if (now_us - window_us_ >= kWindowUs) {
    was_busy_ = work_ns_ * kBusyPart > (now_us - window_us_) * 1000;
    work_ns_ = 0;
    window_us_ = now_us;
  }
  busy_ = was_busy_ && now_us - worked_us_ <= kPauseUs;
  const auto rate = static_cast<std::int64_t>(bytes_per_s_);
  const auto elapsed_us = std::min(static_cast<std::int64_t>(now_us - std::exchange(ticked_us_, now_us)), kSecondUs);
  allowance_ = std::min(allowance_ + elapsed_us * rate / kSecondUs, kSavedUpUs * rate / kSecondUs);
  // A reader that is served here may ask again at once. It does not get a second turn in this tick.
  for (std::size_t left = waiting_.size(); left > 0 && (!busy_ || allowance_ > 0); --left) {
    Fetch fetch = std::move(waiting_.front());
    waiting_.pop_front();
    fetch();
  }
}

}  // namespace weir::broker
