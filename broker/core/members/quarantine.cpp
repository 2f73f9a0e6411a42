#include "broker/core/members/quarantine.hpp"

namespace weir::broker {

Quarantine::Quarantine(Copy copy, std::uint64_t now_us)
    : state_(copy == Copy::set_aside ? State::waiting : State::returning), since_us_(now_us) {}

Quarantine::Step Quarantine::next(const NodeStatus& status, std::uint64_t now_us) {
  if (state_ == State::returning) { return next_while_returning(status, now_us); }
  const bool is_readmitted = !status.cluster_id.empty();
  if (is_readmitted) { state_ = State::settled; }
  if (state_ == State::waiting && now_us - since_us_ >= kPatienceUs) {
    state_ = State::verifying;
    return Step::verify;
  }
  if (state_ != State::whole) { return Step::none; }
  state_ = State::settled;
  return Step::take_back;
}

/// A leader that has seen the empty node may have put its incarnation into CONFIG, and then waits for an empty node.
Quarantine::Step Quarantine::next_while_returning(const NodeStatus& status, std::uint64_t now_us) {
  if (status.leader && status.caught_up) { state_ = State::settled; }
  if (status.leader || !status.contact.is_other_incarnation) { since_us_ = now_us; }
  if (now_us - since_us_ < kPatienceUs) { return Step::none; }
  state_ = State::settled;
  return Step::set_aside;
}

void Quarantine::verified(Finding finding, std::uint64_t now_us) {
  if (state_ != State::verifying) { return; }
  since_us_ = now_us;
  switch (finding) {
    case Finding::whole:
      state_ = State::whole;
      break;
    case Finding::damaged:
      state_ = State::settled;
      break;
    case Finding::unreadable:
      state_ = State::waiting;
      break;
  }
}

}  // namespace weir::broker
