#include "broker/core/features/groups/dispatcher.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

/// After a round that was refused and changed nothing. A lease may have expired by this node's clock but not by log
/// time, and each attempt is a log entry.
constexpr std::uint64_t kRefusedPauseMs = 50;
/// For the changes that no single want stands behind, and for catching up.
constexpr std::uint32_t kRoundTimeoutMs = 5'000;
/// A range usually begins with an event of its lane.
constexpr ReadLimits kProbeLimits{.events_max = 64};

[[nodiscard]] wire::GroupChanged without_lease(wire::GroupWhat what) {
  return {.what = what, .committed = {}};
}

[[nodiscard]] std::vector<wire::Want> first_wants(const WantQueue& queue) {
  std::vector<wire::Want> wants;
  for (auto want = queue.all().begin(); want != queue.all().end() && wants.size() < kWantsPerPlan; ++want) {
    wants.push_back(want->asked().want);
  }
  return wants;
}

[[nodiscard]] wire::HandedOut handed_out(const Group& group, wire::GroupOrder order,
                                         std::vector<wire::GroupPart> parts) {
  return {.parts = std::move(parts),
          .patterns = group.patterns,
          .dead_letter_topic = group.dead_letters.topic,
          .order = order,
          .known_losses = group.known_losses};
}

[[nodiscard]] bool is_any_want(const WaitingWant& /*want*/) {
  return true;
}

}  // namespace

Dispatcher::Dispatcher(const StateView& state, const Replica& replica, Reads& reads, Turns& turns,
                       const LogTime& log_time, const Clock& clock, Hooks hooks)
    : state_(state),
      replica_(replica),
      reads_(reads),
      turns_(turns),
      log_time_(log_time),
      clock_(clock),
      hooks_(std::move(hooks)) {}

std::uint64_t Dispatcher::now_ms() const {
  return log_time_.now(state_.time_ms(), clock_);
}

void Dispatcher::set_wake(const Desk& desk) {
  wakes_.set(desk.group, desk.wants.empty() || !replica_.leads() ? 0 : desk.wake_ms);
}

void Dispatcher::set_timeout(const WaitingWant& want) {
  timeouts_.set(want.asked().group, std::min(want.until_us, want.job.deadline_us));
}

// Throughout, a want is taken out before it is answered, because whoever is answered may call again at once.

void Dispatcher::take(WriteJob job) {
  WaitingWant want{.job = std::move(job), .until_us = 0, .number = ++last_want_};
  const std::string group = want.asked().group;
  want.until_us = clock_.deadline_us(want.asked().want.wait_ms);
  const auto known = desks_.find(group);
  auto replaced = known == desks_.end() ? std::nullopt : known->second->wants.take(want.asked().claim_id);
  if (replaced) { set_wake(*known->second); }
  if (want.asked().want.events_max == 0) {
    want.job.answer(without_lease(wire::GroupWhat::withdrawn));
  } else if (auto lease = earlier_lease(want.asked())) {
    want.job.answer(*std::move(lease));
  } else {
    DeskPtr& desk = desks_[group];
    if (!desk) { desk = std::make_shared<Desk>(Desk{.group = group}); }
    set_timeout(want);
    desk->wants.push_back(std::move(want));
    wake(group);
  }
  if (replaced) { replaced->job.answer(without_lease(wire::GroupWhat::withdrawn)); }
}

void Dispatcher::applied(const DecodedEntry& entry) {
  if (desks_.empty()) { return; }
  if (const auto* changes = entry.group()) {
    for (const wire::GroupChange& change : changes->changes) { wake(change.group); }
  }
  for (std::uint32_t n = 0; entry.command == raft::Command::batch && n < entry.publish()->request_count(); ++n) {
    for (const wire::GroupPosition& commit : entry.publish()->request(n).commits) { wake(commit.group); }
  }
}

void Dispatcher::wake_due() {
  if (desks_.empty()) {
    was_for_leader_ = false;
    return;
  }
  if (!replica_.leads() && !was_for_leader_) {
    for (const auto& [group, desk] : desks_) { set_wake(*desk); }
  }
  was_for_leader_ = !replica_.leads();
  const std::uint64_t now = now_ms();
  for (const std::string& name : wakes_.take_due(now)) {
    ++checks_;
    const DeskPtr desk = desks_.at(name);
    if (desk->has_round) { continue; }
    if (desk->wants.empty()) {
      reads_.cancel(std::exchange(desk->waiter, 0));
      timeouts_.cancel(name);
      // While ranges may be due, the desk remembers whose turn it is. Else a slow worker would get only new events.
      const Group* const group = state_.groups().find(name);
      if (group == nullptr || group->ranges.due().empty()) { desks_.erase(name); }
    } else if (!replica_.leads() || desk->wake_ms <= now) {
      wake(name);
    } else {
      set_wake(*desk);
    }
  }
}

void Dispatcher::tick() {
  if (desks_.empty()) { return; }
  for (const std::string& name : timeouts_.take_due(clock_.steady_us())) {
    ++checks_;
    const DeskPtr desk = desks_.at(name);
    answer_idle(*desk);
    for (const WaitingWant& want : desk->wants.all()) { set_timeout(want); }
    set_wake(*desk);
  }
}

void Dispatcher::peer_down(raft::NodeId peer) {
  for (const auto& [group, desk] : desks_) {
    for (auto& want : desk->wants.take_if([peer](const WaitingWant& each) { return each.job.peer == peer; })) {
      want.job.refuse(wire::RefusalKind::not_leader, "the connection was lost");
      set_wake(*desk);
    }
  }
}

void Dispatcher::stop(const std::string& why) {
  for (const auto& [group, desk] : desks_) { answer_all(*desk, wire::refusal(wire::RefusalKind::no_leader, why)); }
}

// --- a round

/// The round begins in a later turn, so that the wants that arrive until then share it.
void Dispatcher::wake(std::string_view group) {
  const auto known = desks_.find(group);
  if (known == desks_.end()) { return; }
  const DeskPtr& desk = known->second;
  desk->has_news = true;
  if (desk->wants.empty()) { return set_wake(*desk); }
  if (std::exchange(desk->has_round, true)) { return; }
  reads_.cancel(std::exchange(desk->waiter, 0));
  turns_.later(scope().guard([this, desk] { begin(desk); }));
}

void Dispatcher::begin(const DeskPtr& desk) {
  desk->has_news = false;
  if (!replica_.leads()) {
    for (auto& want : desk->wants.take_if(is_any_want)) { hooks_.give_back(std::move(want.job)); }
    return end(desk, 0);
  }
  // Until an entry of its own term is applied, a leader may not know all claims.
  if (!replica_.is_in_own_term(state_.applied_index())) { return end(desk, 0); }
  const auto has_lease = [this](const WaitingWant& want) { return earlier_lease(want.asked()).has_value(); };
  for (auto& want : desk->wants.take_if(has_lease, kWantsPerPlan)) {
    want.job.answer(earlier_lease(want.asked()).value_or(without_lease(wire::GroupWhat::idle)));
  }
  const Group* const group = state_.groups().find(desk->group);
  if (group == nullptr) { return answer_missing(desk); }
  Groups::Now now = state_.now();
  now.time_ms = now_ms();
  desk->turn = desk->turn == ClaimPlan::Turn::retries ? ClaimPlan::Turn::new_events : ClaimPlan::Turn::retries;
  const auto round =
      std::make_shared<Round>(Round{.desk = desk,
                                    .selector = group_selector(desk->group, group->patterns, group->dead_letters.topic),
                                    .plan = ClaimPlan(state_.groups(), *group, now, desk->turn),
                                    .last_want = last_want_,
                                    .generation = group->generation,
                                    .planned_for = patterns_digest(group->patterns)});
  desk->probe.begin(state_, *group, now.time_ms);
  probe(round);
}

void Dispatcher::probe(const RoundPtr& round) {
  const Desk& desk = *round->desk;
  if (const auto from = desk.probe.next_read()) {
    auto take = [this, round](const std::expected<ReadBatch, ReadError>& batch) {
      if (!batch) { return read(round); }  // the other lanes need not wait for this one
      round->desk->probe.take(*batch);
      turns_.later(scope().guard([this, round] { probe(round); }));
    };
    return reads_.read(round->selector, *from, kProbeLimits, scope().guard(std::move(take)));
  }
  std::vector<wire::GroupChange> retries = desk.probe.retries(desk.group);
  if (retries.empty()) { return read(round); }
  round->writes = retries.size();
  for (wire::GroupChange& retry : retries) { propose(round, std::move(retry)); }
}

void Dispatcher::read(const RoundPtr& round) {
  const auto next = round->plan.next_read(first_wants(round->desk->wants));
  if (!next) { return propose(round); }
  reads_.read(round->selector, next->from, next->limits,
              scope().guard([this, round](const std::expected<ReadBatch, ReadError>& batch) {
                if (!batch) {
                  const bool is_evicted = batch.error() == ReadError::bucket_unavailable;
                  answer_all(*round->desk, wire::refusal(is_evicted ? wire::RefusalKind::bucket_unavailable
                                                                    : wire::RefusalKind::unfit,
                                                         "the group's events cannot be read at the moment; try again"));
                  return end(round->desk, 0);
                }
                round->plan.take(*batch);
                turns_.later(scope().guard([this, round] { read(round); }));
              }));
}

void Dispatcher::propose(const RoundPtr& round) {
  Desk& desk = *round->desk;
  std::vector<ClaimPlan::Claim> claims = round->plan.claims(first_wants(desk.wants));
  std::vector<WaitingWant> served = desk.wants.take_if(is_any_want, claims.size());
  auto queue = round->plan.queue();
  if (round->plan.is_complete() && claims.size() < kWantsPerPlan) {
    desk.tried_to = round->last_want;
    answer_idle(desk);
  }
  if (claims.empty() && !queue) { return sleep(round); }
  round->writes = claims.size() + (queue ? 1 : 0);
  if (queue) {
    queue->group = desk.group;
    queue->planned_for = round->planned_for;
    propose(round, *std::move(queue));
  }
  for (std::size_t i = 0; i < claims.size(); ++i) { propose(round, std::move(served[i]), std::move(claims[i])); }
}

void Dispatcher::propose(const RoundPtr& round, wire::GroupChange change) {
  hooks_.write(std::move(change), kRoundTimeoutMs, scope().guard([this, round](const wire::Outcome& outcome) {
    round->was_refused = round->was_refused || std::holds_alternative<wire::Refused>(outcome);
    written(round);
  }));
}

void Dispatcher::propose(const RoundPtr& round, WaitingWant want, ClaimPlan::Claim claim) {
  wire::GroupChange change{.group = round->desk->group,
                           .action = wire::GroupAction::claim,
                           .lease_ms = want.asked().lease_ms,
                           .kind = claim.kind,
                           .order = round->plan.order(),
                           .parts = claim.parts,
                           .claim_id = want.asked().claim_id,
                           .planned_for = round->planned_for};
  const std::uint64_t left_us = want.job.deadline_us - std::min(want.job.deadline_us, clock_.steady_us());
  hooks_.write(std::move(change), static_cast<std::uint32_t>(left_us / 1000),
               scope().guard([this, round, want = std::move(want),
                              parts = std::move(claim.parts)](wire::Outcome outcome) mutable {
                 claimed(round, std::move(want), std::move(parts), std::move(outcome));
                 written(round);
               }));
}

void Dispatcher::claimed(const RoundPtr& round, WaitingWant want, std::vector<wire::GroupPart> parts,
                         wire::Outcome outcome) {
  Desk& desk = *round->desk;
  const Group* const group = state_.groups().find(desk.group);
  const auto* const refused = std::get_if<wire::Refused>(&outcome);
  if (group == nullptr) {
    want.job.answer(no_such_group(desk.group));
  } else if (refused == nullptr) {
    std::get<wire::GroupChanged>(outcome).handed_out = handed_out(*group, round->plan.order(), std::move(parts));
    want.job.answer(std::move(outcome));
  } else if (refused->kind != wire::RefusalKind::moved_on) {
    want.job.answer(std::move(outcome));
  } else if (desk.wants.contains(want.asked().claim_id)) {
    want.job.answer(without_lease(wire::GroupWhat::withdrawn));
  } else {
    round->was_refused = true;
    desk.tried_to = std::min(desk.tried_to, want.number - 1);
    set_timeout(want);
    desk.wants.push_front(std::move(want));
  }
}

void Dispatcher::written(const RoundPtr& round) {
  if (--round->writes > 0) { return; }
  const Group* const group = state_.groups().find(round->desk->group);
  round->desk->has_news = !round->was_refused || group == nullptr || group->generation != round->generation;
  end(round->desk, now_ms() + kRefusedPauseMs);
}

void Dispatcher::sleep(const RoundPtr& round) {
  const DeskPtr& desk = round->desk;
  const Group* const group = state_.groups().find(desk->group);
  const bool has_due = group != nullptr && !group->ranges.due().empty();
  if (!desk->has_news && !desk->wants.empty()) {
    desk->waiter =
        reads_.wait(round->selector, round->plan.reached(), scope().guard([this, name = desk->group] { wake(name); }));
  }
  end(desk, has_due ? group->ranges.due().begin()->first.first : UINT64_MAX);
}

void Dispatcher::end(const DeskPtr& desk, std::uint64_t wake_ms) {
  desk->has_round = false;
  desk->wake_ms = wake_ms;
  set_wake(*desk);
  if (desk->has_news) { wake(desk->group); }
}

// --- answers

std::optional<wire::GroupChanged> Dispatcher::earlier_lease(const wire::GroupChange& asked) const {
  const Group* const group = state_.groups().find(asked.group);
  // The first look saves asking the clocks.
  if (group == nullptr || group->ranges.claimed(asked.claim_id, state_.time_ms()) == nullptr) { return std::nullopt; }
  const GroupRange* const held = group->ranges.claimed(asked.claim_id, now_ms());
  if (held == nullptr) { return std::nullopt; }
  std::vector<wire::GroupPart> parts;
  for (const GroupRange& range : group->ranges.held_by(held->lease)) { parts.push_back(range.part()); }
  wire::GroupChanged lease = group_changed(wire::GroupWhat::claimed, *group, held->lease);
  lease.expires_ms = held->expires_ms;
  lease.deliveries = held->deliveries;
  lease.handed_out = handed_out(*group, group->order, std::move(parts));
  return lease;
}

void Dispatcher::answer_idle(Desk& desk) {
  const std::uint64_t now_us = clock_.steady_us();
  const std::uint64_t tried_to = desk.tried_to;
  const auto is_over = [now_us, tried_to](const WaitingWant& want) {
    return now_us >= (want.number <= tried_to ? std::min(want.until_us, want.job.deadline_us) : want.job.deadline_us);
  };
  for (auto& want : desk.wants.take_if(is_over)) {
    if (want.number <= tried_to) {
      want.job.answer(without_lease(wire::GroupWhat::idle));
    } else {
      want.job.refuse(wire::RefusalKind::overloaded, "the claim got no turn in time; nothing is leased, try again");
    }
  }
}

/// A leader applies only what its own disk has, so the worker's node may know the group before it does.
void Dispatcher::answer_missing(const DeskPtr& desk) {
  const auto answer = [this, desk, last_want = last_want_](bool has_caught_up) {
    if (has_caught_up && state_.groups().find(desk->group) == nullptr) {
      const auto came_before = [last_want](const WaitingWant& want) { return want.number <= last_want; };
      for (auto& want : desk->wants.take_if(came_before)) { want.job.answer(no_such_group(desk->group)); }
    }
    end(desk, 0);
  };
  if (!replica_.leads() || state_.applied_index() >= replica_.raft().commit_index()) { return answer(true); }
  reads_.barrier(clock_.deadline_us(kRoundTimeoutMs), scope().guard(answer));
  turns_.ask();
}

void Dispatcher::answer_all(Desk& desk, const wire::Refused& refused) {
  for (auto& want : desk.wants.take_if(is_any_want)) { want.job.answer(refused); }
}

}  // namespace weir::broker
