#include "broker/core/features/archive/tail_upload.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/features/archive/archive_format.hpp"
#include "storage/bucket/sealed_object.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kTailsInFlight = 4;
/// The log is held until it has this many times its usual size.
constexpr std::uint64_t kHeldLogsMax = 3;
/// While so many flushes wait, only a state begins another.
constexpr std::size_t kFlushesWaiting = 2 * kTailsInFlight;

}  // namespace

void TailUpload::poll() {
  const std::uint64_t now_us = node_.clock.steady_us();
  const bool is_down = node_.link.health().is_down();
  // The log must not fill the disk for the bucket's sake. If entries go, the next state covers them.
  const PackLimits& packs = node_.self.config().packs;
  if (is_down || node_.disk.log_bytes() > kHeldLogsMax * (packs.log_bytes + packs.segment_bytes)) {
    hold_.reset();
  } else if (hold_ == nullptr || *hold_ != stored_to_.next()) {
    hold_ = node_.trimming.hold_from(stored_to_.next());
  }
  if (is_down || has_lost_track_ || !pause_.is_over(now_us)) { return; }
  const bool is_due = now_us >= flush_at_us_ || unsent_bytes_ >= node_.link.limits().object_bytes;
  if (is_due && flushes_.size() < kFlushesWaiting && !node_.state.is_applying()) { flush(); }
  read_next();
}

void TailUpload::flush() {
  const auto head = node_.backup.head();
  if (!head) { return; }
  const std::uint64_t now_us = node_.clock.steady_us();
  flush_at_us_ = now_us + (node_.link.limits().tail_every_ms * 1000);
  unsent_bytes_ = 0;
  if (head->index > (flushes_.empty() ? stored_to_ : flushes_.back().last)) {
    flushes_.push_back({.last = head->index, .digest = head->digest, .begun_us = now_us});
  } else if (flushes_.empty()) {
    complete_at_us_ = now_us;
  }
}

void TailUpload::read_next() {
  const auto next = std::ranges::upper_bound(flushes_, read_to_, {}, &Flush::last);
  const bool has_failed =
      std::ranges::any_of(objects_, [](const Object& object) { return object.is_over && !object.is_stored; });
  if (is_reading_ || has_failed || objects_.size() == kTailsInFlight || next == flushes_.end()) { return; }
  is_reading_ = true;
  node_.read_entries(read_to_.next(), next->last, scope_, [this](BucketResult<std::vector<raft::Entry>> entries) {
    is_reading_ = false;
    has_lost_track_ = !entries;
    // After a failure, reading has begun again further back.
    if (entries && entries->front().index == read_to_.next()) { send(*std::move(entries)); }
  });
}

void TailUpload::send(std::vector<raft::Entry> entries) {
  const TailKey key{.last = entries.back().index, .first = entries.front().index};
  const auto flush = std::ranges::find(flushes_, key.last, &Flush::last);
  TailContent tail{.entries = std::move(entries),
                   .digest = flush == flushes_.end() ? std::nullopt : std::optional(flush->digest)};
  read_to_ = key.last;
  objects_.push_back({.last = key.last});
  in_lane(
      node_.disk, Lane::transfers,
      [text = node_.link.keys().of(key), tail = std::move(tail)](storage::ObjectStore& bucket) mutable {
        std::string content = encode(std::exchange(tail, {}));
        return storage::put_sealed(bucket, text, std::move(content));
      },
      scope_.guard([this, key](const BucketResult<std::uint64_t>& bytes) {
        *std::ranges::find(objects_, key.last, &Object::last) = {
            .last = key.last, .is_over = true, .is_stored = bytes.has_value()};
        node_.counts.uploaded_bytes += bytes.value_or(0);
        if (!bytes) { node_.link.health().failed(BucketUse::log, bytes.error()); }
        settle();
      }));
}

void TailUpload::settle() {
  for (; !objects_.empty() && objects_.front().is_stored; objects_.pop_front()) {
    stored_to_ = objects_.front().last;
    pause_.reset();
    node_.link.health().worked(BucketUse::log);
  }
  for (; !flushes_.empty() && flushes_.front().last <= stored_to_; flushes_.pop_front()) {
    complete_at_us_ = flushes_.front().begun_us;
  }
  if (objects_.empty() || !std::ranges::all_of(objects_, &Object::is_over)) { return; }
  objects_.clear();
  read_to_ = stored_to_;
  pause_.fail(node_.clock.steady_us());
}

}  // namespace weir::broker
