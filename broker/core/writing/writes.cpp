#include "broker/core/writing/writes.hpp"

#include <algorithm>
#include <ranges>
#include <string_view>
#include <utility>

#include "broker/core/state/query/group_start.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "broker/core/state/query/staging_checks.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/core/writing/bundle.hpp"
#include "broker/core/writing/commands.hpp"
#include "raft/check.hpp"

namespace weir::broker {
namespace {

using wire::refusal;

[[nodiscard]] std::optional<wire::Refused> refuse_late_commit(const WriteRequest& request, const Replica& replica) {
  const raft::Term term = only_term(request);
  if (term == raft::Term{} || !replica.has_begun() || term >= replica.raft().current_term()) { return std::nullopt; }
  return refusal(wire::RefusalKind::overloaded, "the leader has changed since the commit arrived; try again");
}

[[nodiscard]] bool is_refusal(const wire::Outcome& outcome) {
  return std::holds_alternative<wire::Refused>(outcome);
}

[[nodiscard]] bool is_behind_commit(const wire::Outcome& outcome) {
  const auto* const refused = std::get_if<wire::Refused>(&outcome);
  return refused != nullptr && refused->kind == wire::RefusalKind::transaction_busy;
}

}  // namespace

Writes::Writes(const Self& self, const LocalState& state, Replica& replica, const Levels& levels,
               const MemberChanges& changes, const Roster& roster, LogReader& reader, PackReads& packs,
               const PackBacklog& backlog, LogTime& log_time, PeerNetwork& network, const Disk& disk, Clock& clock,
               const Life& life, Hooks hooks)
    : self_(self),
      state_(state),
      replica_(replica),
      levels_(levels),
      changes_(changes),
      roster_(roster),
      packs_(packs),
      network_(network),
      disk_(disk),
      clock_(clock),
      life_(life),
      hooks_(std::move(hooks)),
      follower_room_(replica, clock),
      growth_(self.config().packs, state, disk),
      cluster_backlog_(self, state, roster, replica, backlog, network, clock),
      quota_gate_(state, self.config().retention, self.config().looks_per_turn),
      own_repeats_(state, reader, packs),
      forwarder_(
          network, clock, self.id(), self.config().random.boot_nonce, [this](WriteJob job) { submit(std::move(job)); },
          [this](WriteJob job) { return split(std::move(job)); }),
      coalescer_(
          replica, log_time, clock,
          {.give_back = [this](WriteJob job) { give_back(std::move(job)); },
           .answer = [this](WriteJob& job, wire::Outcome& outcome) { answer(job, outcome); },
           .answer_bundle = [this](WriteJob& job, std::span<wire::Outcome> outcomes) { answer_bundle(job, outcomes); },
           .knows_log_time = [this] { return replica_.is_in_own_term(state_.applied_index()); },
           .appended = [this](const std::vector<WriteJob>& jobs, raft::Index index) { show_appended(jobs, index); }}),
      pipelines_(clock, [this](WriteJob job) { attempt(std::move(job)); }) {}

bool Writes::write(WriteRequest request, std::uint32_t timeout_ms, Done done, TraceId trace) {
  return accept(std::move(request), timeout_ms, std::move(done), {.trace = trace});
}

bool Writes::write(SharedPipeline pipeline, WriteRequest request, std::uint32_t timeout_ms, Done done) {
  return accept(std::move(request), timeout_ms, std::move(done), {.pipeline = std::move(pipeline)});
}

bool Writes::write_bundle(wire::PublishView events, std::uint32_t timeout_ms, EventDone done) {
  const HandOver from{.bundle = bundle_of(events, std::move(done))};
  return accept(
      std::move(events), timeout_ms, [bundle = from.bundle](const wire::Outcome& outcome) { bundle->respond(outcome); },
      from);
}

std::shared_ptr<Bundle> Writes::bundle_of(const wire::PublishView& events, EventDone done) const {
  auto bundle = std::make_shared<Bundle>(std::vector<Bundle::Event>(events.event_count()), std::move(done));
  for (std::uint32_t ordinal = 0; ordinal < events.event_count(); ++ordinal) {
    if (!events.id(ordinal).empty() && state_.topics().remembers_ids(destination(events, ordinal))) {
      bundle->events[ordinal].repeatable = Repeatable::yes;
    }
  }
  return bundle;
}

std::vector<WriteJob> Writes::split(WriteJob job) {
  std::vector<WriteJob> events = split_bundle(std::move(job));
  for (WriteJob& event : events) { count_pending(event); }
  return events;
}

Writes::Done Writes::shown(TraceId trace, Done done) const {
  return [observer = life_.observer(), trace, done = std::move(done)](wire::Outcome outcome) mutable {
    if (observer) { observer->answered(trace, outcome); }
    done(std::move(outcome));
  };
}

void Writes::show_appended(const std::vector<WriteJob>& jobs, raft::Index index) const {
  Observer* observer = life_.close_observer();
  if (observer == nullptr) { return; }
  for (const WriteJob& job : jobs) {
    if (job.trace != 0) { observer->appended(job.trace, index); }
  }
}

bool Writes::accept(WriteRequest request, std::uint32_t timeout_ms, Done done, const HandOver& from) {
  if (from.trace != 0) { done = shown(from.trace, std::move(done)); }
  const Repeatable twice = repeatable(request, state_.topics());
  WriteJob job{.request = std::move(request),
               .repeatable = twice,
               .origin = from.origin,
               .deadline_us = clock_.deadline_us(timeout_ms),
               .log_number = from.log_number,
               .again = from.again,
               .trace = from.trace,
               .peer = from.peer,
               .bundle = from.bundle,
               .request_count = from.bundle ? static_cast<std::uint32_t>(from.bundle->events.size()) : 1,
               .done = std::move(done)};
  return admit(std::move(job), from);
}

bool Writes::admit(WriteJob job, const HandOver& from) {
  auto refused = refuse(job);
  if (job.bundle && (refused || job.is_tried_again())) {
    bool is_any_taken = false;
    for (WriteJob& event : split_bundle(std::move(job))) { is_any_taken = admit(std::move(event), {}) || is_any_taken; }
    return is_any_taken;
  }
  const bool takes_space = is_permanent(disk_use(job.request, state_.topics()));
  if (refused) {
    if (refused->kind == wire::RefusalKind::disk_full && takes_space) {
      const std::size_t bytes = size_of(job.request);
      seen_.refused_bytes = seen_.refused_bytes == 0 ? bytes : std::min<std::uint64_t>(seen_.refused_bytes, bytes);
    }
    ++refused_;
    job.done(*std::move(refused));
    return false;
  }
  if (takes_space) { growth_.observe(storage::DiskSpace::enough); }
  if (!replica_.leads()) { replica_.note_client(); }
  count_pending(job);
  if (from.pipeline != nullptr) {
    pipelines_.submit(from.pipeline, std::move(job));
  } else {
    submit(std::move(job));
  }
  return true;
}

void Writes::count_pending(WriteJob& job) {
  const std::size_t bytes = size_of(job.request);
  taken_.bytes += bytes;
  taken_.bundled += job.request_count - 1;
  job.done = [this, token = scope().token(), bytes, count = job.request_count,
              done = std::move(job.done)](wire::Outcome outcome) mutable {
    if (!token.is_cancelled()) {
      taken_.bytes -= bytes;
      taken_.bundled -= count - 1;
      refused_ += is_refusal(outcome) ? count : 0;
    }
    done(std::move(outcome));
  };
}

std::optional<wire::Refused> Writes::refuse(const WriteJob& job) const {
  const std::size_t bytes = size_of(job.request);
  if (life_.has_failed()) { return refusal(wire::RefusalKind::no_leader, "this node stopped: " + life_.why()); }
  // Withdrawing a want only frees room, and lets a node that drains finish sooner.
  if (const wire::Want* want = want_in(job.request); want != nullptr && want->events_max == 0) { return std::nullopt; }
  if (life_.phase() == Phase::draining) {
    return refusal(wire::RefusalKind::draining, changes_.is_drained()
                                                    ? "this node is drained for maintenance; ask another member"
                                                    : "this node is shutting down; ask another member");
  }
  if (life_.phase() == Phase::waiting) { return refusal(wire::RefusalKind::no_leader, life_.why() + "; ask a member"); }
  if (auto too_low = levels_.refuse_below(level_of(job.request))) {
    // The forwarder has seen that level, and this node may only be behind.
    if (job.origin != Origin::forwarded || replica_.is_in_own_term(state_.applied_index())) { return too_low; }
    return refusal(wire::RefusalKind::overloaded,
                   "the leader is new and does not know the feature level yet; nothing was stored, try again");
  }
  if (auto refused = validate(job.request)) { return refused; }
  if (auto refused = refuse_if_unfit()) { return refused; }
  const DiskUse use = disk_use(job.request, state_.topics());
  if (auto refused = refuse_for_space(use, bytes)) { return refused; }
  if (taken_.bytes + bytes > self_.config().pending.bytes_max ||
      pending() + job.request_count > self_.config().pending.requests_max) {
    return refusal(wire::RefusalKind::overloaded,
                   std::to_string(pending()) + " requests with " + std::to_string(taken_.bytes) +
                       " bytes are already waiting for the log; nothing was stored, try again a little later");
  }
  if (is_permanent(use) && seen_.memory == MemoryLeft::none) {
    return refusal(wire::RefusalKind::overloaded,
                   "this node has reached its memory limit (limits.memory; /metrics says what takes it); nothing was "
                   "stored: ask another member, remove topics, or raise the limit");
  }
  if (cluster_backlog_.refuses_events() && use == DiskUse::events) {
    return refusal(wire::RefusalKind::overloaded,
                   cluster_backlog_.own().why_full() + "; nothing was stored, retry a little later");
  }
  return std::nullopt;
}

std::optional<wire::Refused> Writes::refuse_if_unfit() const {
  std::string why = hooks_.why_unfit();
  if (why.empty()) { return std::nullopt; }
  return refusal(wire::RefusalKind::unfit, std::move(why));
}

std::optional<wire::Refused> Writes::refuse_for_space(DiskUse use, std::size_t bytes) const {
  // Settings, removals and commits of groups are small, and may be what frees space.
  if (!is_permanent(use)) {
    if (!replica_.leads() || growth_.admits(use, taken_.bytes)) { return std::nullopt; }
    return refusal(wire::RefusalKind::disk_full,
                   "the disk is full, and other changes have used the room that is left for them; nothing was changed: "
                   "try again a little later, or remove topics");
  }
  if (space_for(taken_.bytes + bytes) == storage::DiskSpace::nearly_full) {
    return refusal(wire::RefusalKind::disk_full,
                   "the disk of this node has no room for more events; nothing was stored: remove topics or let them "
                   "keep less, free space, or ask another member");
  }
  if (follower_room_.is_lacking()) {
    return refusal(wire::RefusalKind::disk_full,
                   "the disks of too many members have no room for more events (weir cluster status names them); "
                   "nothing was stored: remove topics or let them keep less, or free space");
  }
  return std::nullopt;
}

/// The store keeps room to pack one log file, but not a larger write. Ids that outlive their events must be written
/// again before a file can go, and half as much log may wait for that.
storage::DiskSpace Writes::space_for(std::uint64_t bytes) const {
  const std::uint64_t beyond_file = bytes - std::min(bytes, self_.config().packs.segment_bytes);
  const std::uint64_t forever = state_.ids().forever().bytes();
  return disk_.space(bytes + beyond_file + forever + (forever / 2));
}

/// Only the leader can tell, and only once it has applied the entries of earlier leaders.
std::optional<wire::Refused> Writes::refuse_unknown_topic(const WriteJob& job) const {
  if (self_.config().topics_auto_create) { return std::nullopt; }
  const auto missing = missing_topic(job.request, state_.topics());
  if (!missing) { return std::nullopt; }
  if (missing->empty()) { return refusal(wire::RefusalKind::no_topic, "topics are not created by publishing here"); }
  const std::string name(*missing);
  if (!replica_.is_in_own_term(state_.applied_index())) {
    return refusal(wire::RefusalKind::overloaded, "the leader is new and does not know yet whether topic '" + name +
                                                      "' exists; nothing was stored, try again");
  }
  return refusal(wire::RefusalKind::no_topic, "topic '" + name + "' not found");
}

void Writes::submit(WriteJob job) {
  if (want_in(job.request) != nullptr && replica_.leads()) {
    hooks_.dispatch(std::move(job));
  } else if (replica_.leads()) {
    auto refused = refuse_unknown_topic(job);
    if (!refused) { refused = refuse_if_unfit(); }  // the write may have waited for this node's election
    if (!refused) { refused = refuse_late_commit(job.request, replica_); }
    if (!refused) { refused = place_events(job); }
    if (!refused) { refused = quota_gate_.admit(job); }
    if (refused && job.bundle) {
      for (WriteJob& event : split(std::move(job))) { submit(std::move(event)); }
      return;
    }
    if (refused) {
      job.answer(*std::move(refused));
      return;
    }
    if (auto* change = std::get_if<wire::GroupChange>(&job.request)) {
      if (change->start == wire::GroupStart::time && change->to == Position{} &&
          state_.shelf()->reaches(change->time_ms)) {
        submit_with_position(std::move(job));
        return;
      }
      settle_start(*change, state_);
    }
    coalescer_.submit(std::move(job));
  } else {
    give_back(std::move(job));
  }
}

void Writes::answer(WriteJob& job, wire::Outcome& outcome) {
  if (is_behind_commit(outcome) && waits_for_transactions(job.request)) {
    behind_commits_.push_back(std::move(job));
  } else {
    own_repeats_.answer(job, outcome);
  }
}

/// A bundle is a first attempt, so its outcomes need no correction.
void Writes::answer_bundle(WriteJob& job, std::span<wire::Outcome> outcomes) {
  WEIR_CHECK(!job.is_tried_again());
  if (std::ranges::any_of(outcomes, is_behind_commit)) {
    std::vector<WriteJob> events = split(std::move(job));
    for (auto [event, outcome] : std::views::zip(events, outcomes)) { answer(event, outcome); }
    return;
  }
  const auto refusals = static_cast<std::uint64_t>(std::ranges::count_if(outcomes, is_refusal));
  refused_ += refusals;
  wire::Published together;
  for (std::uint32_t ordinal = 0; ordinal < outcomes.size(); ++ordinal) {
    if (job.origin == Origin::forwarded && refusals == 0) {
      together.results.push_back(std::get<wire::Published>(outcomes[ordinal]).results.front());
    } else {
      job.bundle->done(ordinal, std::move(outcomes[ordinal]));
    }
  }
  job.done(std::move(together));
}

void Writes::retry_behind_commits() {
  for (WriteJob& job : std::exchange(behind_commits_, {})) {
    if (job.deadline_us <= clock_.steady_us()) {
      job.refuse(wire::RefusalKind::overloaded, commit_is_in_the_way().detail);
    } else if (replica_.leads()) {
      coalescer_.submit(std::move(job));
    } else {
      give_back(std::move(job));
    }
  }
}

void Writes::attempt(WriteJob job) {
  if (auto too_low = levels_.refuse_below(level_of(job.request))) {
    job.answer(*std::move(too_low));  // as in give_back()
  } else if (replica_.leads()) {
    submit(std::move(job));
  } else {
    forwarder_.submit(std::move(job));
  }
}

std::optional<wire::Refused> Writes::place_events(WriteJob& job) {
  auto* const events = std::get_if<wire::PublishView>(&job.request);
  if (events == nullptr || events->has_producers() || !may_be_partitioned(*events, state_.topics())) {
    return std::nullopt;
  }
  auto placed =
      in_partitions(*events, state_.topics(), std::exchange(partition_turn_, partition_turn_ + job.request_count));
  if (!placed) { return std::move(placed.error()); }
  *events = *std::move(placed);
  return std::nullopt;
}

void Writes::submit_with_position(WriteJob job) {
  const std::uint64_t time_ms = std::get<wire::GroupChange>(job.request).time_ms;
  packs_.position_at(time_ms, [this, token = scope().token(),
                               job = std::move(job)](const std::expected<Position, ReadError>& first) mutable {
    if (token.is_cancelled() || !first || life_.has_failed()) {
      const bool is_evicted = !first && first.error() == ReadError::bucket_unavailable;
      job.refuse(is_evicted ? wire::RefusalKind::bucket_unavailable : wire::RefusalKind::overloaded,
                 "the events of that time cannot be read at the moment; nothing was changed, try again");
      return;
    }
    std::get<wire::GroupChange>(job.request).to = *first;
    submit(std::move(job));
  });
}

/// This node has certainly not appended the write. In the meantime it may have become leader again.
void Writes::give_back(WriteJob job) {
  if (job.origin != Origin::local) {
    job.refuse(wire::RefusalKind::not_leader, "not the leader");
  } else if (auto too_low = levels_.refuse_below(level_of(job.request))) {
    // It was taken behind a LEVEL entry that this node had proposed, and that may be lost as well.
    job.answer(*std::move(too_low));
  } else if (replica_.leads()) {
    submit(std::move(job));
  } else if (auto late = refuse_late_commit(job.request, replica_)) {
    job.answer(*std::move(late));  // a leader of an older release would take it
  } else if (job.bundle && state_.level() < wire::Level::forwarded_bundles) {
    for (WriteJob& event : split(std::move(job))) { forwarder_.submit(std::move(event)); }
  } else {
    if (Observer* observer = job.trace != 0 ? life_.close_observer() : nullptr) { observer->forwarded(job.trace); }
    forwarder_.submit(std::move(job));
  }
}

bool Writes::receive(raft::NodeId peer, const wire::Forward& forward) {
  const auto reply = [this, token = scope().token(), peer, nonce = forward.boot_nonce](std::uint64_t number,
                                                                                       wire::Outcome outcome) {
    if (token.is_cancelled()) { return; }
    // If this answer is lost, the forwarder notices by its deadline.
    wire::ForwardReply message{
        .number = number, .boot_nonce = nonce, .outcome = std::move(outcome), .applied = state_.applied_index()};
    static_cast<void>(network_.send(peer, std::move(message)));
  };
  HandOver from{.origin = Origin::forwarded,
                .log_number = wire::request_number(forward.boot_nonce, forward.number),
                .again = forward.again,
                .peer = peer};
  auto request = decode_forwarded(forward);
  if (!request) {
    reply(forward.number, refusal(wire::RefusalKind::malformed, std::move(request.error())));
    return false;
  }
  if (Observer* observer = (forward.number & kFollowedNumber) != 0 ? life_.close_observer() : nullptr) {
    from.trace = observer->take_over(peer, *request);
  }
  if (const auto* events = std::get_if<wire::PublishView>(&*request); events != nullptr && is_bundle(*events)) {
    from.bundle = bundle_of(*events, [reply, number = forward.number](std::uint32_t ordinal, wire::Outcome outcome) {
      reply(event_number(number, ordinal), std::move(outcome));
    });
    from.bundle->set_numbers(forward.boot_nonce, forward.number);
  }
  auto answer = [reply, number = forward.number, bundle = from.bundle](wire::Outcome outcome) {
    const auto* const published = std::get_if<wire::Published>(&outcome);
    if (bundle && (published == nullptr || published->results.empty())) {
      bundle->respond(outcome);  // the forwarder decides about each refused event by itself
    } else {
      reply(number, std::move(outcome));
    }
  };
  return accept(*std::move(request), forward.timeout_ms, std::move(answer), from);
}

void Writes::leader_is(raft::NodeId leader) {
  pipelines_.leader_is(leader);
  forwarder_.leader_is(leader);
}

void Writes::tick() {
  const Forwarder::Why why_no_leader = [this] { return roster_.unreached_text(); };
  forwarder_.tick(why_no_leader);
  retry_behind_commits();
  coalescer_.expire(clock_.steady_us());
  pipelines_.tick(why_no_leader);
}

void Writes::stop(const std::string& why) {
  for (WriteJob& job : std::exchange(behind_commits_, {})) { job.refuse(wire::RefusalKind::no_leader, why); }
  coalescer_.abandon(why);
  forwarder_.abandon(why);
  pipelines_.abandon(why);  // last, as the others give writes back to it
}

bool Writes::saw_room(storage::DiskSpace space) {
  if (space == storage::DiskSpace::enough) { seen_.refused_bytes = 0; }
  growth_.observe(follower_room_.is_lacking() ? storage::DiskSpace::nearly_full : space_for(1));
  return std::exchange(seen_.space, space) != space;
}

}  // namespace weir::broker
