#include "broker/core/features/archive/tier/copy_orders.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

/// So that one pack is uploaded while another is verified.
constexpr std::size_t kAttemptsAtOnce = 2;
constexpr std::size_t kRowsScannedPerTick = 256;
constexpr std::size_t kWaitingLookedAtPerTick = 16;
/// An order or its response may be lost.
constexpr std::uint64_t kRepeatOrderUs = 1'000'000;
constexpr std::uint64_t kOrderSilenceUs = 5'000'000;
/// Members may still be building the pack. Only so many attempts in vain are worth a warning.
constexpr unsigned kAttemptsOfPatience = 10;

}  // namespace

void CopyOrders::poll() {
  scan();
  for (Attempt& attempt : running_) { go_on(attempt); }
  running_.remove_if([](const Attempt& attempt) { return attempt.is_over; });
  if (!node_.link.health().is_down() && uploads_.is_over(node_.clock.steady_us())) { begin_next(); }
}

void CopyOrders::scan() {
  const PackTable& table = node_.state.packs();
  if (!scan_) {
    const bool has_changed = std::exchange(scanned_, table.digest()) != table.digest();
    if (!std::exchange(is_scan_due_, false) && !has_changed) { return; }
    scan_ = Scan{.rows = table.rows()};
  }
  const std::size_t end = std::min(scan_->looked_at + kRowsScannedPerTick, scan_->rows.size());
  for (; scan_->looked_at < end; ++scan_->looked_at) {
    const PackRow& row = scan_->rows[scan_->looked_at];
    needs_copy(row) ? scan_->found.push_back(row) : static_cast<void>(attempts_.erase(row.number));
  }
  if (end < scan_->rows.size()) { return; }
  waiting_ = std::exchange(scan_, std::nullopt)->found;
  if (waiting_.empty()) { node_.link.health().worked(BucketUse::packs); }
  // The others are of packs that were merged or dropped.
  if (attempts_.size() > waiting_.size() + kAttemptsAtOnce) {
    auto before = std::exchange(attempts_, {});
    for (const PackRow& row : waiting_) { attempts_.insert(before.extract(row.number)); }
  }
}

/// A copy that belongs to another cluster may be deleted by it.
bool CopyOrders::needs_copy(const PackRow& row) const {
  const PackTable& table = node_.state.packs();
  const PackRow* const current = table.rows().find(row.first_index.value);
  if (current == nullptr || current->number != row.number) { return false; }
  const StoredPack* const stored = table.stored().find(row.number);
  return stored == nullptr || !node_.link.keys().is_own(stored->copy.key) ||
         node_.link.bad_objects().is_bad(row.number, stored->copy.key);
}

void CopyOrders::begin_next() {
  const LocalState& state = node_.state;
  for (std::size_t left = std::min(waiting_.size(), kWaitingLookedAtPerTick);
       left > 0 && running_.size() < kAttemptsAtOnce; --left) {
    const PackRow row = waiting_.front();
    waiting_.pop_front();
    const bool is_unbuilt = state.local_packs().job(row.number) != nullptr;
    const bool is_empty = !is_unbuilt && state.shelf()->packs.find(row.number) == nullptr;
    if (is_empty || !needs_copy(row)) { continue; }
    waiting_.push_back(row);
    const bool is_running = std::ranges::find(running_, row, &Attempt::row) != running_.end();
    const bool is_being_built = is_unbuilt && !node_.packer.lacks_input(row.number);
    if (!is_running && !is_being_built && attempts_[row.number].pause.is_over(node_.clock.steady_us())) {
      begin_step(running_.emplace_back(Attempt{.row = row}));
    }
  }
}

/// The leader uploads, unless that has failed. Followers take turns to verify.
void CopyOrders::begin_step(Attempt& attempt) {
  const Attempts& before = attempts_[attempt.row.number];
  const raft::NodeId self = node_.self.id();
  const auto voters = std::ranges::count(node_.members.all(), wire::MemberKind::voter, &wire::Member::kind);
  attempt.members = {self};
  for (const wire::Member& member : node_.members.all()) {
    if (member.node != self && node_.roster.is_current(member.node)) { attempt.members.push_back(member.node); }
  }
  if (before.upload && (voters > 1 || attempt.members.size() > 1)) { std::erase(attempt.members, before.upload->by); }
  if (!attempt.members.empty()) {
    const std::uint64_t turn = before.pause.failures() + (before.upload ? before.upload->copy.rest_checksum : 0);
    std::ranges::rotate(attempt.members,
                        attempt.members.begin() + static_cast<std::ptrdiff_t>(turn % attempt.members.size()));
  }
  attempt.outcomes.clear();
  attempt.order = before.upload ? wire::CopyMessage{.step = wire::CopyStep::verify, .copy = before.upload->copy}
                                : wire::CopyMessage{.step = wire::CopyStep::upload};
  ask_first(attempt);
}

void CopyOrders::ask_first(Attempt& attempt) {
  if (attempt.members.empty()) { return fail(attempt); }
  attempt.order.order = std::max<std::uint64_t>(node_.link.draw_nonce(), 1);
  if (attempt.order.step == wire::CopyStep::upload) {
    const PackKey key{.number = attempt.row.number,
                      .first_index = attempt.row.first_index,
                      .begun = node_.state.applied_index(),
                      .nonce = attempt.order.order};
    attempt.order.copy = {.pack = key.number, .key = node_.link.keys().of(key), .begun = key.begun};
  }
  attempt.repeat_at_us = node_.clock.steady_us() + kRepeatOrderUs;
  attempt.deadline_us = node_.clock.steady_us() + kOrderSilenceUs;
  node_.send(attempt.members.front(), attempt.order);
}

void CopyOrders::ask_another(Attempt& attempt, const std::string& why) {
  attempt.outcomes += (attempt.outcomes.empty() ? "" : "; ") + node_.members.name_of(attempt.members.front());
  attempt.outcomes += ": " + why;
  attempt.members.pop_front();
  ask_first(attempt);
}

void CopyOrders::go_on(Attempt& attempt) {
  const std::uint64_t now_us = node_.clock.steady_us();
  if (attempt.is_over) { return; }
  if (attempt.proposed ? node_.state.applied_index() >= *attempt.proposed : !needs_copy(attempt.row)) {
    attempt.is_over = true;
    attempts_.erase(attempt.row.number);
  } else if (attempt.is_verified && !attempt.proposed) {
    attempt.proposed = node_.propose({.action = wire::PackAction::store,
                                      .first = attempt.row.first_index,
                                      .last = attempt.row.last_index,
                                      .copy = attempt.order.copy});
  } else if (!attempt.is_verified && now_us >= attempt.deadline_us) {
    ask_another(attempt, "it does not respond");
  } else if (!attempt.is_verified && now_us >= attempt.repeat_at_us) {
    attempt.repeat_at_us = now_us + kRepeatOrderUs;
    node_.send(attempt.members.front(), attempt.order);
  }
}

void CopyOrders::receive(raft::NodeId member, const wire::CopyMessage& response) {
  const auto attempt = std::ranges::find_if(running_, [&](const Attempt& each) {
    return !each.is_over && !each.is_verified && each.order.order == response.order && each.members.front() == member;
  });
  if (attempt == running_.end() || response.copy.pack != attempt->row.number) { return; }
  if (response.step == wire::CopyStep::working) {
    attempt->deadline_us = node_.clock.steady_us() + kOrderSilenceUs;
  } else if (response.step == wire::CopyStep::unable) {
    ask_another(*attempt, response.why);
  } else if (response.step == wire::CopyStep::bad) {
    attempts_[attempt->row.number].upload.reset();
    attempt->outcomes = response.why;
    fail(*attempt);
  } else if (attempt->order.step == wire::CopyStep::upload) {
    attempts_[attempt->row.number].upload = {.by = member, .copy = response.copy};
    begin_step(*attempt);
  } else {
    attempt->is_verified = true;
    uploads_.reset();
    node_.link.health().worked(BucketUse::packs);
  }
}

void CopyOrders::fail(Attempt& attempt) {
  attempt.is_over = true;
  Attempts& attempts = attempts_[attempt.row.number];
  attempts.pause.fail(node_.clock.steady_us());
  // Nobody may have all of such a pack, which says nothing about the others.
  const bool may_be_lost =
      node_.link.bad_objects().is_suspected(attempt.row.number) || node_.packer.lacks_input(attempt.row.number);
  if (may_be_lost || (attempts.upload && attempts.pause.failures() < kAttemptsOfPatience)) { return; }
  if (!attempts.upload) { uploads_.fail(node_.clock.steady_us()); }
  const std::string why = attempt.outcomes.empty() ? "no other member is connected to verify it" : attempt.outcomes;
  node_.link.health().failed(BucketUse::packs, {storage::Errc::bucket_down, why});
}

}  // namespace weir::broker
