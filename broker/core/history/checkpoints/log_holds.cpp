#include "broker/core/history/checkpoints/log_holds.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

/// Long enough for a follower to load a snapshot, or to restart.
constexpr std::uint64_t kHoldSilenceUs = 10'000'000;
/// After this time, the store forgets the snapshot of a download anyway.
constexpr std::uint64_t kDownloadStallUs = 60'000'000;

}  // namespace

std::shared_ptr<const raft::Index> LogHolds::hold(raft::Index first) {
  break_before(raft::Index{});  // forgets those that have ended
  auto held = std::make_shared<const raft::Index>(first);
  backups_.push_back({.first = held});
  return held;
}

std::shared_ptr<const raft::Index> LogHolds::hold_for_download(raft::Index first, std::uint64_t now_us) {
  auto held = hold(first);
  backups_.back().is_download = true;
  download_moved(now_us);
  return held;
}

bool LogHolds::has_moving_download(std::uint64_t now_us) const {
  const auto is_open = [](const Backup& backup) { return backup.is_download && !backup.first.expired(); };
  return now_us - download_moved_us_ < kDownloadStallUs && std::ranges::any_of(backups_, is_open);
}

void LogHolds::follow(std::span<const raft::ProgressView> followers, Spare spare, std::uint64_t now_us) {
  const auto before = std::exchange(followers_, {});
  for (const raft::ProgressView& view : followers) {
    const bool receives = view.state == raft::ProgressState::snapshot;
    const auto known = before.find(view.node);
    if (known == before.end() && !(receives && view.recently_active)) { continue; }
    Follower follower = known == before.end() ? Follower{.first = spare.first} : known->second;
    follower.first = std::max(follower.first, view.match_index.next());
    if (view.recently_active) { follower.heard_us = now_us; }
    const bool is_behind = receives || view.match_index.next() < spare.needed;
    if (is_behind && now_us - follower.heard_us < kHoldSilenceUs) { followers_.emplace(view.node, follower); }
  }
}

void LogHolds::break_before(raft::Index index) {
  std::erase_if(backups_, [index](const auto& backup) {
    const auto first = backup.first.lock();
    return !first || *first < index;
  });
  for (auto& [node, follower] : followers_) { follower.first = std::max(follower.first, index); }
}

std::optional<raft::Index> LogHolds::first_held() const {
  std::optional<raft::Index> held;
  const auto add = [&held](raft::Index first) { held = std::min(held.value_or(first), first); };
  for (const auto& backup : backups_) {
    if (const auto first = backup.first.lock()) { add(*first); }
  }
  for (const auto& [node, follower] : followers_) { add(follower.first); }
  return held;
}

}  // namespace weir::broker
