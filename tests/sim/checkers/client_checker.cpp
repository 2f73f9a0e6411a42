#include "tests/sim/checkers/client_checker.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

constexpr std::uint32_t kReadTimeoutMs = 1'000;
/// Each read sends heartbeats. After every write, they would hide the loss of other messages.
constexpr std::size_t kWritesPerReadBack = 8;

[[nodiscard]] bool has_unset_clock(const World& world) {
  return std::ranges::any_of(world.nodes, [](const auto& node) { return node->clock().wall_ms() == 0; });
}

[[nodiscard]] wire::IdClaim id_of(const RequestEvent& event) {
  return {.topic = event.topic, .source = {}, .id = event.id};
}

}  // namespace

Attempt ClientChecker::begin(std::shared_ptr<Request> request) {
  if (request->attempts++ == 0) { requests_.push_back(request); }
  const std::uint64_t next = request->events.empty() ? 0 : model_.next_offset(request->events.front().topic);
  return {.request = std::move(request),
          .begun_at = model_.applied_index(),
          .acked_before = acked_position_,
          .next_offset_before = next,
          .arrival = order_.arrive()};
}

void ClientChecker::answered(const Attempt& attempt, const wire::Outcome& outcome) {
  answers_.push_back({.attempt = attempt, .outcome = outcome});
}

ClientChecker::Question ClientChecker::ask(wire::IdClaim id) const {
  const bool is_told = known_ids_.contains({id.topic, id.source, id.id});
  return {.id = std::move(id), .is_told = is_told, .begun_at = model_.applied_index()};
}

void ClientChecker::looked_up(const Question& question, const std::optional<wire::Claimed>& found) {
  look_ups_.push_back({.question = question, .found = found});
}

/// FAULTS 15, 16: a read must see everything that any leader had committed when it was requested.
void ClientChecker::linear_read(SimNode& node, std::uint64_t committed_before) {
  ++world_.history.coverage.linear_reads;
  const std::uint64_t position = node.node().state().last_position().value;
  if (position < committed_before) {
    verdict_.fail("linear read: " + node.name() + " shows position " + std::to_string(position) + ", " +
                  std::to_string(committed_before) + " was committed when it was asked");
  }
}

void ClientChecker::read_at(SimNode& node) {
  if (!node.running()) { return; }
  node.later(0, [this, &node] {
    node.node().barrier(kReadTimeoutMs, [this, &node, committed_before = model_.events().size()](bool confirmed) {
      if (confirmed) { linear_read(node, committed_before); }
    });
  });
}

void ClientChecker::read_back() {
  if (++acknowledged_count_ % kWritesPerReadBack != 0) { return; }
  read_at(*world_.nodes[(acknowledged_count_ / kWritesPerReadBack) % world_.nodes.size()]);
}

void ClientChecker::after() {
  for (const Answer& answer : std::exchange(answers_, {})) { check(answer); }
  for (const LookUp& look_up : std::exchange(look_ups_, {})) { check(look_up); }
}

void ClientChecker::fail(const Request& request, const std::string& what) {
  verdict_.fail("request " + std::to_string(request.number) + ": " + what);
}

void ClientChecker::check(const Answer& answer) {
  Request& request = *answer.attempt.request;
  if (const auto* published = std::get_if<wire::Published>(&answer.outcome)) {
    request.acked = true;
    check_published(answer.attempt, *published);
  } else if (const auto* claimed = std::get_if<wire::Claimed>(&answer.outcome)) {
    request.acked = true;
    check_claimed(answer.attempt, *claimed);
  } else {
    check_refused(answer.attempt, std::get<wire::Refused>(answer.outcome));
  }
}

void ClientChecker::check_published(const Attempt& attempt, const wire::Published& published) {
  const Request& request = *attempt.request;
  if (published.results.size() != request.events.size()) { return fail(request, "wrong number of results"); }
  if (!request.key.empty() && !is_batch_answer(attempt, published.results)) {
    return fail(request, "the batch is answered with other positions than the log gives it");
  }
  for (std::size_t i = 0; i < request.events.size(); ++i) {
    // In a repeated batch, the id of a duplicate may have been forgotten since, and then used for something else.
    const std::uint64_t position = published.results[i].position.value;
    if (request.key.empty() || (position != 0 && model_.events()[position - 1].body == request.events[i].body)) {
      check_event(attempt, request.events[i], published.results[i]);
    }
  }
  if (request.expected && published.results.front().storing == wire::Storing::stored &&
      (published.results.front().partition != 0 || published.results.front().offset != *request.expected)) {
    fail(request, "stored although its expectation did not hold");
  }
  check_order(attempt, published.results.front());
}

/// A write that meets a committed transaction waits until that is published, and others pass it.
void ClientChecker::check_order(const Attempt& attempt, const wire::EventResult& first) {
  if (attempt.leaders_term == raft::Term{} || first.storing != wire::Storing::stored ||
      world_.features.has(Feature::transactions)) {
    return;
  }
  if (!order_.stored(attempt.leaders_term, attempt.arrival, first.position)) {
    fail(*attempt.request, "its leader has not stored it in the order of arrival");
  }
}

bool ClientChecker::is_batch_answer(const Attempt& attempt, std::span<const wire::EventResult> results) const {
  const auto position_of = [](const wire::EventResult& result) { return result.position.value; };
  return std::ranges::any_of(
      model_.answers_after(attempt.request->key, attempt.begun_at),
      [&](const BatchAnswer& answer) { return std::ranges::equal(answer.positions, results, {}, {}, position_of); });
}

void ClientChecker::check_event(const Attempt& attempt, const RequestEvent& event, const wire::EventResult& result) {
  const Request& request = *attempt.request;
  const std::string what = "'" + event.body + "' at position " + std::to_string(result.position.value);
  if (result.position.value == 0 || result.position.value > model_.events().size()) {
    return fail(request, what + " is acknowledged and not committed");
  }
  const ModelEvent& stored = model_.events()[result.position.value - 1];
  if (stored.body != event.body || stored.topic != partition_name(event.topic, result.partition) ||
      stored.id != event.id || stored.offset != result.offset.value || stored.time_ms != result.time_ms) {
    return fail(request, what + " is not what was stored there: '" + stored.body + "' at offset " +
                             std::to_string(stored.offset) + ", time " + std::to_string(stored.time_ms));
  }
  if (const auto share = raft_.share_of(stored.log_index); !share.is_majority()) {
    fail(request, what + " is acknowledged and on the disks of " + std::to_string(share.disks) + " of " +
                      std::to_string(share.voters) + " voters");
  }
  if (result.storing == wire::Storing::stored) {
    ++world_.history.coverage.stored;
    world_.history.coverage.placed_events += event.partition.value_or(0) > 0 ? 1 : 0;
    if (event.partition.value_or(result.partition) != result.partition) {
      fail(request, what + " is not in the partition that its client has chosen");
    }
    if (!told_stored_.insert(stored.position).second) { fail(request, what + " was told twice that it is new"); }
    if (stored.position <= attempt.acked_before) {
      fail(request, what + " stands before an event that was acknowledged before it was sent");
    }
  } else {
    ++world_.history.coverage.duplicates;
    world_.history.coverage.outlived += stored.is_trimmed(attempt.begun_at) ? 1 : 0;
    world_.history.coverage.withdrawn_duplicates += stored.is_withdrawn && stored.is_omitted(attempt.begun_at) ? 1 : 0;
    if (event.id.empty() && request.key.empty()) { fail(request, what + " is a duplicate without an id"); }
  }
  acked_position_ = std::max(acked_position_, stored.position);
  if (!event.id.empty()) { known_ids_.insert({event.topic, "", event.id}); }
}

void ClientChecker::check_claimed(const Attempt& attempt, const wire::Claimed& claimed) {
  const Request& request = *attempt.request;
  if (!request.claim) { return fail(request, "a publish is answered like a claim"); }
  ++world_.history.coverage.claims;
  world_.history.coverage.id_leases += claimed.expires_ms != 0 ? 1 : 0;
  world_.history.coverage.id_releases += claimed.state == wire::ClaimState::released ? 1 : 0;
  const auto known = model_.ids().known_after(*request.claim, attempt.begun_at);
  if (claimed.state == wire::ClaimState::unclaimed) {
    if (model_.ids().is_known_since(*request.claim, attempt.begun_at)) {
      fail(request, "'" + request.claim->id + "' is said to be free and was known all the time");
    }
    return;
  }
  if (std::ranges::none_of(known, [&](const KnownId& each) { return is_same(each, claimed); })) {
    return fail(request, "the claim of '" + request.claim->id + "' is answered wrongly");
  }
  known_ids_.insert({request.claim->topic, request.claim->source, request.claim->id});
}

/// An expectation is checked between request and answer: at some time in between, the topic's next offset was another.
void ClientChecker::check_expectation(const Attempt& attempt, const wire::Refused& refused) {
  ++world_.history.coverage.failed_expectations;
  const Request& request = *attempt.request;
  if (!request.expected || refused.offset == *request.expected) {
    return fail(request, "an expectation failed that holds, or that it does not have");
  }
  const std::uint64_t next = model_.next_offset(request.events.front().topic);
  if (refused.offset.value < attempt.next_offset_before || refused.offset.value > next) {
    fail(request, "an expectation is refused for next offset " + std::to_string(refused.offset.value) +
                      ", which it never had meanwhile: " + std::to_string(attempt.next_offset_before) + " to " +
                      std::to_string(next));
  }
}

void ClientChecker::check_refused(const Attempt& attempt, const wire::Refused& refused) {
  const Request& request = *attempt.request;
  switch (refused.kind) {
    case wire::RefusalKind::outcome_unknown:
      ++world_.history.coverage.unknown_outcomes;
      return;
    case wire::RefusalKind::id_reuse: {
      ++world_.history.coverage.id_reuses;
      if (refused.event == request.events.size()) {
        if (!is_batch_answer(attempt, {})) { fail(request, "its key is refused, and is that of no other batch"); }
        break;
      }
      const RequestEvent& event = request.events.at(refused.event);
      const auto known = model_.ids().known_after(id_of(event), attempt.begun_at);
      const bool right = std::ranges::any_of(known, [&](const KnownId& each) {
        return each.position > 0 && model_.events()[each.position - 1].body != event.body &&
               model_.events()[each.position - 1].offset == refused.offset.value;
      });
      const bool has_twin =
          std::ranges::any_of(std::span(request.events).first(refused.event), [&event](const RequestEvent& other) {
            return other.topic == event.topic && other.id == event.id && other.body != event.body;
          });
      if (!right && !has_twin) { fail(request, "id reuse of '" + event.id + "' that the model does not see"); }
      break;
    }
    case wire::RefusalKind::id_claimed: {
      const RequestEvent& event = request.events.at(refused.event);
      const auto known = model_.ids().known_after(id_of(event), attempt.begun_at);
      if (std::ranges::find(known, 0U, &KnownId::position) == known.end()) {
        fail(request, "'" + event.id + "' is refused as claimed and is not");
      }
      break;
    }
    case wire::RefusalKind::expectation_failed:
      check_expectation(attempt, refused);
      break;
    case wire::RefusalKind::topic_closed:
      ++world_.history.coverage.closed_refusals;
      if (!model_.was_too_late(request.events.at(refused.event).body, attempt.begun_at)) {
        fail(request, "it is refused although its topic is open, or it is a duplicate");
      }
      break;
    case wire::RefusalKind::moved_on:
      if (model_.misplaced_at() <= attempt.begun_at) {
        fail(request, "it is refused although its partitions are right");
      }
      break;
    case wire::RefusalKind::no_leader:
    case wire::RefusalKind::overloaded:
    case wire::RefusalKind::draining:
    case wire::RefusalKind::disk_full:
      break;
    default:
      if (is_refused_claim(attempt, refused.kind) || is_refused_choice(attempt, refused.kind)) { break; }
      if (refused.kind == wire::RefusalKind::unfit && world_.features.has(Feature::other_cluster)) { break; }
      if (refused.detail == broker::kClockUnset && has_unset_clock(world_)) { break; }
      // Its keys lead to other partitions than its expectation is of.
      if (refused.kind == wire::RefusalKind::conflict && request.expected && world_.has_kafka) { break; }
      fail(request, "a refusal no client should see: " + refused.detail);
  }
  ++world_.history.coverage.refusals;
}

/// While a member runs an older release, ids have no owners.
bool ClientChecker::is_refused_claim(const Attempt& attempt, wire::RefusalKind kind) const {
  const auto& claim = attempt.request->claim;
  if (!claim) { return false; }
  return (kind == wire::RefusalKind::level_too_low && claim->level() != wire::Level::first) ||
         (kind == wire::RefusalKind::conflict && model_.ids().was_refused_after(*claim, attempt.begun_at));
}

/// The partition that an event has chosen may not exist, and a member may run an older release.
bool ClientChecker::is_refused_choice(const Attempt& attempt, wire::RefusalKind kind) const {
  const auto has_chosen = [](const RequestEvent& event) { return event.partition.has_value(); };
  return std::ranges::any_of(attempt.request->events, has_chosen) &&
         (kind == wire::RefusalKind::level_too_low ||
          (kind == wire::RefusalKind::no_topic && model_.misplaced_at() > attempt.begun_at));
}

bool ClientChecker::is_same(const KnownId& known, const wire::Claimed& claimed) const {
  // What is remembered forever has only a digest of its owner.
  const bool is_owners = claimed.owner.empty() || known.owner == claimed.owner;
  if (claimed.state == wire::ClaimState::released) { return known.position == 0 && is_owners && known.to; }
  if (claimed.state != wire::ClaimState::published_before) { return known.position == 0 && is_owners; }
  return known.position > 0 && claimed.original.position.value == known.position &&
         claimed.original.offset.value == model_.events()[known.position - 1].offset &&
         claimed.original.partition == partition_in(model_.events()[known.position - 1].topic);
}

void ClientChecker::check(const LookUp& look_up) {
  ++world_.history.coverage.linear_lookups;
  const auto& [id, is_told, begun_at] = look_up.question;
  const std::string what = "linear look-up of '" + id.id + "' ";
  if (!look_up.found) {
    if (is_told && model_.ids().is_known_since(id, begun_at)) {
      verdict_.fail(what + "misses what a client was told before it");
    }
    return;
  }
  const auto known = model_.ids().known_after(id, begun_at);
  if (std::ranges::none_of(known, [&](const KnownId& each) { return is_same(each, *look_up.found); })) {
    verdict_.fail(what + "finds what the model does not, or names another place than its event has");
  }
}

/// FAULTS 65: a refused request never appears. An attempt with an unknown outcome may have been stored.
void ClientChecker::finish() {
  for (const auto& request : requests_) {
    if (request->acked || request->is_copy || request->refused < request->attempts) { continue; }
    for (const RequestEvent& event : request->events) {
      if (model_.is_stored(event.body)) { return fail(*request, "'" + event.body + "' was refused and is stored"); }
    }
  }
}

}  // namespace weir::sim
