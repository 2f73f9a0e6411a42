#include "broker/core/reading/read_gate.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace weir::broker {

void ReadGate::pass(std::uint64_t deadline_us, Done done) {
  if (currency() != Currency::behind) { return done(currency()); }
  waits_.push_back({.index = acknowledged_, .deadline_us = deadline_us, .done = std::move(done)});
}

void ReadGate::acknowledged(raft::Index index) {
  acknowledged_ = std::max(acknowledged_, index);
  publish();
}

void ReadGate::applied(raft::Index index) {
  applied_ = index;
  publish();
  while (!waits_.empty() && waits_.front().index <= applied_) {
    // Its client may call again at once.
    Done done = std::move(waits_.front().done);
    waits_.pop_front();
    done(unless_stale(Currency::current));
  }
}

bool ReadGate::set_staleness(Staleness staleness) {
  const bool was_stale = std::exchange(is_stale_, staleness != Staleness::none);
  publish();
  return is_stale_ && !was_stale;
}

void ReadGate::expire(std::uint64_t now_us) {
  std::vector<Done> expired;
  const auto is_over = [now_us](const Wait& wait) { return wait.deadline_us <= now_us; };
  for (Wait& wait : waits_) {
    if (is_over(wait)) { expired.push_back(std::move(wait.done)); }
  }
  std::erase_if(waits_, is_over);
  for (Done& done : expired) { done(unless_stale(Currency::behind)); }
}

void ReadGate::publish() {
  const Currency now = unless_stale(applied_ < acknowledged_ ? Currency::behind : Currency::current);
  // Net threads keep the cache line for as long as nothing changes.
  if (now != currency()) { currency_.store(now); }
}

}  // namespace weir::broker
