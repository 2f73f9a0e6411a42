#include "broker/core/writing/forwarder.hpp"

#include <iterator>
#include <utility>

#include "broker/core/writing/commands.hpp"

namespace weir::broker {
namespace {

/// A live leader hears of its successor within a heartbeat, and then answers the writes that it had taken. If it is
/// silent for this time it has vanished, although its connection may seem to be up for seconds.
constexpr std::uint64_t kLastWordsUs = 500'000;

/// A pipeline retries by itself, in order.
[[nodiscard]] bool may_wait_for_leader(const WriteJob& job) {
  return job.origin != Origin::pipeline && only_term(job.request) == raft::Term{};
}

}  // namespace

bool is_not_taken(const wire::Refused& refused) {
  return refused.kind == wire::RefusalKind::not_leader || refused.kind == wire::RefusalKind::no_leader ||
         refused.kind == wire::RefusalKind::draining;
}

Forwarder::Forwarder(PeerNetwork& network, Clock& clock, raft::NodeId self, std::uint64_t boot_nonce,
                     std::function<void(WriteJob)> lead, Split split)
    : network_(network),
      clock_(clock),
      self_(self),
      boot_nonce_(boot_nonce),
      lead_(std::move(lead)),
      split_(std::move(split)) {}

void Forwarder::submit(WriteJob job) {
  if (job.number == 0) {
    job.number = ++last_number_ | (job.trace != 0 ? kFollowedNumber : 0);
    job.log_number = wire::request_number(boot_nonce_, job.number);
    if (job.bundle) {
      job.bundle->set_numbers(boot_nonce_, job.number);
      last_number_ = event_number(job.number, job.request_count - 1);
    }
  }
  const std::uint64_t number = job.number;
  const auto place = jobs_.emplace(number, Job{.write = std::move(job)}).first;
  if (leader_ != raft::kNobody && leader_ != self_) { hand_over(place->first, place->second); }
  if (!may_wait_for_leader(place->second.write) && place->second.handed_to == raft::kNobody) {
    WriteJob unsent = std::move(place->second.write);
    jobs_.erase(place);
    unsent.refuse(wire::RefusalKind::not_leader, "the leader cannot be reached");
  }
}

Forwarder::Place Forwarder::split(Place bundle) {
  const auto behind = std::next(bundle);
  const std::uint64_t bundle_number = bundle->first;
  Job whole = std::move(jobs_.extract(bundle).mapped());
  for (WriteJob& event : split_(std::move(whole.write))) {
    const std::uint64_t number = event.number;
    jobs_.emplace_hint(behind, number,
                       Job{.write = std::move(event),
                           .handed_to = whole.handed_to,
                           .not_before_us = whole.not_before_us,
                           .hopeless_at_us = whole.hopeless_at_us,
                           .bundle_number = bundle_number});
  }
  return behind;
}

template <class Holds>
void Forwarder::split_handed_to(const Holds& holds) {
  for (auto place = jobs_.begin(); place != jobs_.end();) {
    const Job& job = place->second;
    place =
        job.write.bundle && job.handed_to != raft::kNobody && holds(job.handed_to) ? split(place) : std::next(place);
  }
}

void Forwarder::leader_is(raft::NodeId leader) {
  if (leader == leader_) { return; }
  leader_ = leader;
  if (leader == raft::kNobody) { return; }
  split_handed_to([leader](raft::NodeId node) { return node != leader; });
  for (auto& [number, job] : jobs_) {
    job.not_before_us = 0;
    const bool is_with_another = job.handed_to != raft::kNobody && job.handed_to != leader;
    job.hopeless_at_us = is_with_another ? clock_.steady_us() + kLastWordsUs : 0;
    // A former leader has the write and may still answer. As all events have ids, the new leader can be asked too: that
    // cannot store anything twice.
    if (job.handed_to != raft::kNobody && job.handed_to != leader && job.write.repeatable == Repeatable::yes) {
      job.handed_to = raft::kNobody;
    }
  }
  dispatch();
}

void Forwarder::peer_heard(raft::NodeId peer) {
  if (peer == leader_) { return; }
  for (auto& [number, job] : jobs_) {
    if (job.handed_to == peer && job.hopeless_at_us != 0) { job.hopeless_at_us = clock_.steady_us() + kLastWordsUs; }
  }
}

void Forwarder::dispatch() {
  if (leader_ == raft::kNobody) { return; }
  const std::uint64_t now_us = clock_.steady_us();
  const auto is_with_us = [now_us](const Job& job) {
    return job.handed_to == raft::kNobody && job.not_before_us <= now_us;
  };
  if (leader_ == self_) {
    // If this node has stopped leading meanwhile, writes come back at once. Those wait for the next turn.
    for (auto& write : take_out(is_with_us)) { lead_(std::move(write)); }
    return;
  }
  for (auto& [number, job] : jobs_) {
    if (is_with_us(job)) { hand_over(number, job); }
  }
}

void Forwarder::hand_over(std::uint64_t number, Job& job) {
  const std::uint64_t now_us = clock_.steady_us();
  const std::uint64_t left_us = job.write.deadline_us > now_us ? job.write.deadline_us - now_us : 0;
  wire::Forward forward{.number = number,
                        .boot_nonce = boot_nonce_,
                        .command = command_of(job.write.request),
                        .timeout_ms = static_cast<std::uint32_t>(left_us / 1000),
                        .request = encode_forwarded(job.write.request),
                        .again = job.write.is_tried_again()};
  if (network_.send(leader_, std::move(forward)) == Sent::queued) {
    job.handed_to = leader_;
    job.hopeless_at_us = 0;
    ++job.write.open_hand_overs;
    ++forwarded_;
  } else {
    job.not_before_us = now_us + kLeaderRetryUs;
  }
}

template <class Ends>
std::vector<WriteJob> Forwarder::take_out(const Ends& ends) {
  std::vector<WriteJob> taken;
  for (auto place = jobs_.begin(); place != jobs_.end();) {
    if (ends(place->second)) {
      taken.push_back(std::move(place->second.write));
      place = jobs_.erase(place);
    } else {
      ++place;
    }
  }
  return taken;
}

void Forwarder::peer_lost(raft::NodeId peer) {
  split_handed_to([peer](raft::NodeId node) { return node == peer; });
  auto lost =
      take_out([peer](const Job& job) { return job.handed_to == peer && job.write.repeatable == Repeatable::no; });
  for (auto& [number, job] : jobs_) {
    if (job.handed_to == peer) { job.handed_to = raft::kNobody; }
  }
  for (auto& write : lost) { write.refuse(wire::RefusalKind::outcome_unknown, kHandedOver); }
}

/// A bundle gets one reply with a result for each event, or else a reply for each event.
void Forwarder::replied(raft::NodeId from, wire::ForwardReply reply) {
  if (reply.boot_nonce != boot_nonce_) { return; }  // to an earlier process of this node
  if (const auto behind = jobs_.lower_bound(reply.number); behind != jobs_.begin()) {
    const WriteJob& before = std::prev(behind)->second.write;
    if (before.bundle && reply.number <= event_number(before.number, before.request_count - 1)) {
      split(std::prev(behind));
    }
  }
  if (const auto place = jobs_.find(reply.number); place != jobs_.end()) {
    settle(from, place, std::move(reply.outcome));
    return;
  }
  // It is answered already, or it is a bundle that was split meanwhile.
  const auto* const published = std::get_if<wire::Published>(&reply.outcome);
  for (std::uint32_t ordinal = 0; published != nullptr && ordinal < published->results.size(); ++ordinal) {
    const auto event = jobs_.find(event_number(reply.number, ordinal));
    if (event == jobs_.end() || event->second.bundle_number != reply.number) { continue; }
    settle(from, event, wire::Published{.results = {published->results[ordinal]}});
  }
}

void Forwarder::settle(raft::NodeId from, Place place, wire::Outcome outcome) {
  Job& job = place->second;
  const auto* refused = std::get_if<wire::Refused>(&outcome);
  const bool unknown = refused != nullptr && refused->kind == wire::RefusalKind::outcome_unknown;
  if (!unknown && job.write.open_hand_overs > 0) { --job.write.open_hand_overs; }
  if (refused != nullptr && job.handed_to != from) {
    return;  // this node no longer has the write: the one that has it now decides
  }
  const bool again =
      refused != nullptr && (is_not_taken(*refused) || (unknown && job.write.repeatable == Repeatable::yes));
  if (again && may_wait_for_leader(job.write)) {
    job.handed_to = raft::kNobody;
    job.not_before_us = clock_.steady_us() + kLeaderRetryUs;
    return;
  }
  WriteJob write = std::move(job.write);
  jobs_.erase(place);
  write.answer(std::move(outcome));
}

void Forwarder::tick(const Why& why_no_leader) {
  expire(clock_.steady_us(), why_no_leader);
  dispatch();
}

void Forwarder::expire(std::uint64_t now_us, const Why& why_no_leader) {
  const auto is_hopeless = [now_us](const Job& job) {
    return job.handed_to != raft::kNobody && job.hopeless_at_us != 0 && job.hopeless_at_us <= now_us;
  };
  for (auto& write : take_out(is_hopeless)) { write.refuse(wire::RefusalKind::outcome_unknown, kHandedOver); }
  for (auto& write : take_out([now_us](const Job& job) { return job.write.deadline_us <= now_us; })) {
    write.refuse(
        wire::RefusalKind::no_leader,
        "no leader took it in time; this request stored nothing, but an earlier try of it may have" + why_no_leader());
  }
}

void Forwarder::abandon(const std::string& why) {
  for (auto& write : take_out([](const Job&) { return true; })) { write.refuse(wire::RefusalKind::no_leader, why); }
}

}  // namespace weir::broker
