#include "broker/service/read/subscription.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/features/groups/consumer_groups.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/quota/fair_refusal.hpp"
#include "broker/service/read/count_back.hpp"
#include "broker/service/read/lineage.hpp"
#include "broker/service/session/barrier.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

namespace asio = boost::asio;

namespace {

/// About 65,000 events. A client that has only closed its sending side looks as if it had left, and is served if so
/// many reads suffice.
constexpr std::size_t kUnwatchedSearchReadsMax = 256;

/// What a read waits for before it looks at this node's state.
asio::awaitable<Decision> await_consistency(const std::shared_ptr<NetThread>& thread, const ReadPlan& plan) {
  if (plan.consistency == Consistency::stale) { return await_first_catch_up(thread, plan.timeout_ms); }
  return plan.mode == Mode::stream ? pass_stream_barrier(thread, plan.timeout_ms)
                                   : pass_read_barrier(thread, plan.timeout_ms);
}

asio::awaitable<Decision> await_position(std::shared_ptr<NetThread> thread, Position position, std::uint32_t wait_ms) {
  const bool applied =
      co_await thread->gateway().call(&Node::wait_applied, position, std::max<std::uint32_t>(wait_ms, 1));
  if (applied) { co_return Decision{}; }
  co_return std::unexpected(
      behind("position " + std::to_string(position.value) + " is not applied on this node yet; wait=2s waits for it"));
}

/// Checks the cursors of `plan`, and makes the one to start from a cursor of the present epoch.
Decision adopt_cursors(ReadPlan& plan, const Lineage& lineage) {
  if (const auto* until = std::get_if<UntilCursor>(&plan.until)) {
    Decision holds = check_cursor({.epoch = until->epoch, .position = until->position}, lineage);
    if (!holds && plan.is_backward()) { return holds; }
    if (!holds) { return std::unexpected(std::move(holds.error()).at("until is a cursor of another epoch: ")); }
  }
  auto* const from = std::get_if<FromCursor>(&plan.from);
  return from == nullptr ? Decision{} : adopt_cursor(*from, lineage);
}

/// True if the read starts after a position that this node has not applied.
bool is_beyond(const std::expected<ReadStart, StartError>& start, const ReadPlan& plan) {
  if (!start) { return start.error() == StartError::beyond_log; }
  const auto* from = std::get_if<FromCursor>(&plan.from);
  return from != nullptr && from->position > start->last_position;
}

/// True if the read counts back from a cursor that this node has not reached, and so would begin too early.
bool counts_from_beyond(const std::expected<ReadStart, StartError>& start, const ReadPlan& plan) {
  const auto* until = std::get_if<UntilCursor>(&plan.until);
  return start && until != nullptr && std::holds_alternative<FromLast>(plan.from) &&
         until->position > start->last_position;
}

/// True if a pull names a topic that does not exist, which is a 404. Other reads wait for the topic.
bool is_missing(const std::expected<ReadStart, StartError>& start, const ReadPlan& plan) {
  const bool waits = plan.mode == Mode::long_poll || plan.mode == Mode::stream;
  return start && !start->topic_exists && !waits && plan.single_topic();
}

bool is_time_in_offsets(const std::expected<ReadStart, StartError>& start, const ReadPlan& plan) {
  return start && plan.single_topic() && !check_offsets(plan, start->next_offset);
}

/// True if the read starts behind the next offset of a partition that exists, or will exist with its topic.
bool is_past_end(const std::expected<ReadStart, StartError>& start, const ReadPlan& plan) {
  const auto* from = std::get_if<FromOffset>(&plan.from);
  return start && from != nullptr && from->offset > start->next_offset &&
         values::split_partition(*plan.single_topic()).number < start->partitions;
}

Failure past_end(Offset offset, Offset next) {
  return Failure{.kind = FailureKind::offset_out_of_range,
                 .detail = "offset " + std::to_string(offset.value) + " is beyond the topic's next offset, " +
                           std::to_string(next.value) + "; if you have read so far, a restore has lost those events"}
      .with("offset", offset.value)
      .with("next", next.value);
}

bool spans_partitions(const ReadStart& start, const ReadPlan& plan) {
  return start.partitions > 1 && !plan.selector->patterns.front().is_partition();
}

/// Only `from=0` means the same in all partitions.
bool lacks_partition(const ReadStart& start, const ReadPlan& plan) {
  const auto* from = std::get_if<FromOffset>(&plan.from);
  const bool has_offset = (from != nullptr && from->offset != Offset{}) || std::holds_alternative<Offset>(plan.until);
  return has_offset && spans_partitions(start, plan);
}

Failure ambiguous_offset(const ReadScope& plan) {
  return failure_of(needs_partition(*plan.single_topic()), Retry::unsafe);
}

/// Thousands of readers may come at once. They take turns, so that nobody else has to wait for all of them.
asio::awaitable<std::expected<ReadStart, StartError>> look_up_start(std::shared_ptr<NetThread> thread, ReadPlan plan) {
  std::optional<ReadTurns::Place> place = co_await ReadTurns::take(thread->turns(), ReadTurn::start);
  // The search for a key may be long, and takes turns by itself.
  if (std::holds_alternative<FromKey>(plan.from)) { place.reset(); }
  auto start = co_await thread->gateway().call(&Node::start_read, *plan.selector, plan.from);
  co_return start;
}

/// After a barrier, this node knows every cursor and offset that was issued. Without one, it cannot reject them.
asio::awaitable<std::expected<ReadStart, Failure>> find_start(std::shared_ptr<NetThread> thread, ReadPlan plan,
                                                              std::string epoch) {
  auto start = co_await look_up_start(thread, plan);
  if (plan.consistency == Consistency::stale) {
    if (is_beyond(start, plan) || counts_from_beyond(start, plan)) {
      co_return std::unexpected(behind("this node has not reached the cursor; retry, or ask another node"));
    }
    if (start) { start->may_be_stale_offset = false; }
  }
  if (is_beyond(start, plan)) {
    co_return std::unexpected(epoch_changed("this log has never reached the cursor's position", epoch));
  }
  if (start && lacks_partition(*start, plan)) { co_return std::unexpected(ambiguous_offset(plan)); }
  if (is_time_in_offsets(start, plan)) {
    co_return std::unexpected(bad_request(check_offsets(plan, start->next_offset).error()));
  }
  const bool is_not_found = is_missing(start, plan) && plan.missing == Missing::error;
  if (plan.consistency != Consistency::stale && is_past_end(start, plan) && !start->may_be_stale_offset &&
      !is_not_found) {
    co_return std::unexpected(past_end(std::get<FromOffset>(plan.from).offset, start->next_offset));
  }
  if (start) { co_return *start; }
  co_return std::unexpected(failure_of(start.error()));
}

/// Offset 0 of all partitions is their earliest event, for a reader that also asks for those that are gone.
/// `told`: as for any read from an offset.
asio::awaitable<std::expected<ReadStart, Failure>> start_of_all_partitions(std::shared_ptr<NetThread> thread,
                                                                           ReadPlan plan, std::string epoch,
                                                                           RetractionMark told) {
  plan.from = FromEarliest{};
  auto start = co_await find_start(thread, plan, std::move(epoch));
  if (!start) { co_return start; }
  start->told = told;
  const auto topic = co_await thread->gateway().call(&Node::topic, std::string(*plan.single_topic()));
  const auto has_lost = [](const PartitionInfo& partition) { return partition.first_offset != Offset{}; };
  if (!topic || std::ranges::any_of(topic->partitions, has_lost)) { start->state.known_losses = {}; }
  co_return start;
}

/// Continues the search for a key for as long as its client is there.
asio::awaitable<std::expected<ReadStart, Failure>> finish_search(std::shared_ptr<NetThread> thread,
                                                                 std::shared_ptr<const Selector> selector,
                                                                 ReadStart start, HasLeft has_left) {
  while (start.rest) {
    if ((has_left && has_left()) || thread->draining()) { co_return std::unexpected(failure_of(ReadError::stopping)); }
    const Position searched_to = start.rest->up_to.value_or(start.last_position);
    const From rest(*std::move(start.rest));
    auto more = co_await thread->gateway().call(&Node::start_read, *selector, rest);
    if (!more) { co_return std::unexpected(failure_of(more.error())); }
    if (more->state.after < searched_to) { start.state.after = more->state.after; }
    start.rest = std::move(more->rest);
  }
  co_return start;
}

asio::awaitable<std::expected<FromCursor, Failure>> find_group(std::shared_ptr<NetThread> thread, std::string name,
                                                               std::string epoch) {
  const auto group = co_await thread->gateway().call(&ConsumerGroups::group, name, GroupDetail::settings);
  if (!group) { co_return std::unexpected(no_group(name)); }
  co_return FromCursor{.epoch = epoch, .position = group->committed, .known_losses = group->known_losses};
}

/// The memory of a stream that has nothing queued: its own state, and its rows in the thread's LiveRouter.
std::size_t idle_bytes(const ReadPlan& plan) {
  constexpr std::size_t kAroundBytes = 704;
  constexpr std::size_t kPatternBytes = 256;
  std::size_t bytes = sizeof(Subscription) + kAroundBytes + (plan.filter ? plan.filter->bytes() : 0);
  for (const Pattern& pattern : plan.selector->patterns) { bytes += kPatternBytes + pattern.text().size(); }
  return bytes;
}

/// Null for a read that ends by itself: the limit of connections bounds those.
std::expected<std::unique_ptr<PoolShare>, Failure> reserve_memory(ClientSession& session, const ReadPlan& plan) {
  if (plan.mode != Mode::stream) { return nullptr; }
  auto share = std::make_unique<PoolShare>(session.thread()->server().subscriptions);
  share->belongs_to(session.fair().place());
  const FairPool::Ruling ruling = share->take(idle_bytes(plan));
  if (ruling.admission == Admission::granted) { return share; }
  Failure failure = refusal(ruling).because_of(Limit::subscription_memory);
  failure.detail = ruling.admission == Admission::above_share
                       ? "this client's subscriptions have their share of this node's memory; end some of them"
                       : "this node has no memory left for subscriptions; use another node, or raise limits.memory";
  return std::unexpected(std::move(failure));
}

/// Finds the start of a plan that is authorized.
asio::awaitable<std::expected<OpenedRead, Failure>> place_read(std::shared_ptr<ClientSession> session, ReadPlan plan,
                                                               HasLeft has_left) {
  const std::shared_ptr<NetThread>& thread = session->thread();
  Decision met = co_await await_consistency(thread, plan);
  if (met && plan.min_position) { met = co_await await_position(thread, *plan.min_position, plan.wait_ms); }
  if (!met) { co_return std::unexpected(std::move(met.error())); }
  // What was applied meanwhile may have had the first token, or the end of this one.
  if (!session->visitor().is_admitted()) { co_return std::unexpected(session->visitor().refusal()); }
  const auto status = co_await thread->status();
  if (status->epoch.empty()) { co_return std::unexpected(not_running()); }
  if (status->bucket.is_configured) { thread->turns()->expect_slow_reads(); }
  if (auto adopted = adopt_cursors(plan, lineage_of(*status)); !adopted) {
    co_return std::unexpected(std::move(adopted.error()));
  }
  if (const auto* group = std::get_if<FromGroup>(&plan.from)) {
    auto cursor = co_await find_group(thread, group->name, status->epoch);
    if (!cursor) { co_return std::unexpected(std::move(cursor.error())); }
    plan.from = *std::move(cursor);
  }
  const auto* const last = std::get_if<FromLast>(&plan.from);
  const std::uint64_t last_count = last == nullptr ? 0 : last->count;
  const auto single_key = plan.filter ? plan.filter->single_key() : std::nullopt;
  if (single_key && last_count > kLastOfKeyMax) {
    co_return std::unexpected(bad_request(
        values::over_limit("with a key, from=-N can ask for at most " + std::to_string(kLastOfKeyMax) + " events")));
  }
  const bool counts_back = plan.has_until() && (last_count > 0 || plan.is_backward());
  if (counts_back) {
    plan.from = FromLast{0};
  } else if (single_key && last_count > 0) {
    plan.from = FromKey{.key = *single_key, .count = last_count};
  }
  if (auto* const key = std::get_if<FromKey>(&plan.from)) { key->reads_max = kUnwatchedSearchReadsMax; }
  auto start = co_await find_start(thread, plan, status->epoch);
  if (start && std::holds_alternative<FromOffset>(plan.from) && spans_partitions(*start, plan)) {
    start = co_await start_of_all_partitions(thread, plan, status->epoch, start->told);
  }
  if (start && start->rest) { start = co_await finish_search(thread, plan.selector, *start, has_left); }
  if (!start) { co_return std::unexpected(std::move(start.error())); }
  if (start->may_be_stale_offset) {
    // To wait for the offset would skip events. A reader that asks for everything gets the gap, and then all of them.
    plan.from = FromCursor{.epoch = status->epoch, .position = {}};
    start->state = {};
  }
  if (counts_back) {
    auto place = co_await count_back(thread, plan, start->last_position, last_count, has_left);
    if (!place) { co_return std::unexpected(std::move(place.error())); }
    start->state.after = *place;
  }
  start->state.direction = plan.direction;
  OpenedRead opened{.thread = thread, .plan = std::move(plan), .start = *start, .epoch = status->epoch};
  co_return opened;
}

}  // namespace

asio::awaitable<std::expected<OpenedRead, Failure>> open_read(std::shared_ptr<ClientSession> session, ReadPlan plan) {
  return open_read(std::move(session), std::move(plan), nullptr);
}

asio::awaitable<std::expected<OpenedRead, Failure>> open_read(std::shared_ptr<ClientSession> session, ReadPlan plan,
                                                              HasLeft has_left) {
  if (!session->visitor().is_admitted()) { co_return std::unexpected(session->visitor().refusal()); }
  if (auto allowed = authorize(session->caller(), plan); !allowed) {
    co_return std::unexpected(std::move(allowed.error()));
  }
  auto memory = reserve_memory(*session, plan);
  if (!memory) { co_return std::unexpected(std::move(memory.error())); }
  auto opened = co_await place_read(std::move(session), std::move(plan), std::move(has_left));
  if (opened) { opened->memory = *std::move(memory); }
  co_return opened;
}

ReadTurn first_turn(const ReadStart& start) {
  const bool is_behind = start.state.direction == Direction::backward || start.state.after < start.last_position;
  return is_behind ? ReadTurn::first : ReadTurn::none;
}

Subscription::Subscription(OpenedRead opened)
    : thread_(std::move(opened.thread)),
      memory_(opened.memory ? std::move(*opened.memory) : PoolShare(thread_->server().subscriptions)),
      turn_(first_turn(opened.start)),
      delivery_(opened.plan, opened.start),
      opening_(std::make_unique<const Opening>(Opening{.start = opened.start, .context = delivery_.context()})),
      epoch_(std::move(opened.epoch)),
      applied_(opened.start.last_position) {}

void Subscription::read_with_credit(ReadTurns::Size size, BatchEnd end, std::uint64_t credit, FindRoom room,
                                    StepDone done) {
  size = thread_->turns()->size(size);
  ReadLimits limits = delivery_.limits(size.events, size.bytes, credit);
  limits.end = end;
  auto taken = [self = shared_from_this(), room = std::move(room), credit,
                done = std::move(done)](std::expected<ReadBatch, ReadError> batch) mutable {
    if (!batch) { return done(std::unexpected(failure_of(batch.error()))); }
    const ReadScope& plan = self->delivery_.plan();
    // The topic has gained partitions since the read began.
    if (batch->spans_partitions && std::holds_alternative<Offset>(plan.until)) {
      return done(std::unexpected(ambiguous_offset(plan)));
    }
    const Room now = room(*batch);
    done(self->take(std::make_shared<const ReadBatch>(*std::move(batch)), now, credit));
  };
  thread_->gateway().read(delivery_.plan().selector, delivery_.state(), limits, thread_->executor(), std::move(taken));
}

void Subscription::locate() {
  if (!delivery_.has_offsets() || delivery_.knows_next_offset()) { return; }
  thread_->turns()->ask(turn_, [weak = weak_from_this(), end = start().next_offset](ReadTurns::Place place) {
    const auto self = weak.lock();
    if (!self) { return; }
    auto found = [self, end, place = std::move(place)](const std::expected<ReadBatch, ReadError>& batch) {
      if (!batch || (batch->events.empty() && !batch->up_to_date)) { return; }
      self->located_ = batch->events.empty() ? end : batch->events.front().offset;
    };
    self->thread_->gateway().read(self->delivery_.plan().selector, self->delivery_.state(), {.events_max = 1},
                                  self->thread_->executor(), std::move(found));
  });
}

Step Subscription::take(std::shared_ptr<const ReadBatch> batch, Room room, std::uint64_t credit) {
  applied_ = batch->applied;
  read_at_ = batch->read_at;
  const ReadTurn next = batch->fetched ? ReadTurn::disk : ReadTurn::memory;
  Step step = delivery_.take(std::move(batch), wall_clock_ms(), room, credit);
  count(step, next);
  return step;
}

Step Subscription::take(const Pushed& offered, Room room) {
  Step step = delivery_.take(offered, wall_clock_ms(), room);
  count(step, ReadTurn::memory);
  return step;
}

SubscriptionInfo Subscription::describe(bool is_waiting) const {
  SubscriptionInfo info{.selector = delivery_.plan().selector, .is_live = is_waiting, .after = delivery_.state().after};
  if (!is_waiting && delivery_.has_offsets()) {
    info.partition = info.selector->patterns.front().text();
    info.next = delivery_.knows_next_offset() ? delivery_.next_offset() : located_;
  }
  return info;
}

void Subscription::count(const Step& step, ReadTurn next) {
  turn_ = step.caught_up ? ReadTurn::none : next;
  if (step.full && step.events.empty()) { turn_ = ReadTurn::room; }
  thread_->metrics().events_delivered.fetch_add(step.events.size(), std::memory_order_relaxed);
}

Gateway::Watch Subscription::watch(std::move_only_function<void()> wake) {
  return thread_->gateway().watch(delivery_.plan().selector, delivery_.state().after, thread_->executor(),
                                  std::move(wake), read_at_);
}

bool Subscription::join(LiveRouter::Member& member) {
  const ReadScope& plan = delivery_.plan();
  if (!thread_->live().router().join(member, plan.selector, delivery_.state().after, read_at_, plan.filter,
                                     plan.removals)) {
    return false;
  }
  thread_->metrics().live_subscriptions.fetch_add(1, std::memory_order_relaxed);
  return true;
}

void Subscription::keep_up(const LiveRouter::Member& member) {
  delivery_.pass_to(thread_->live().router().reached(member), LiveRouter::last_match(member));
}

void Subscription::leave(LiveRouter::Member& member) {
  thread_->live().router().leave(member);
  thread_->metrics().live_subscriptions.fetch_sub(1, std::memory_order_relaxed);
  // Thousands may leave at once.
  if (turn_ == ReadTurn::none) { turn_ = ReadTurn::memory; }
}

std::string Subscription::cursor(const CursorContext& context) const {
  const auto position = delivery_.position();
  return position ? format_cursor(epoch_, *position, context) : std::string{};
}

}  // namespace weir::broker
