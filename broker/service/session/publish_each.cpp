#include "broker/service/session/publish_each.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/core/state/query/same_content.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/session/barrier.hpp"
#include "broker/service/session/client_session.hpp"
#include "broker/service/session/dry_run.hpp"
#include "broker/service/session/offload.hpp"
#include "values/event_marks.hpp"

namespace weir::broker {

namespace {

/// So many taken ids are left out one by one. That is cheaper than a dry run, which makes a request of each event.
constexpr std::size_t kTakenIdsMax = 3;
/// A write that follows a dry run is refused only if another client took one of the ids in between.
constexpr std::size_t kEachWritesMax = kTakenIdsMax + 4;

/// Whether the event that the `count`th refusal names is likely to be the last one at fault.
bool may_be_last_refusal(wire::RefusalKind kind, std::size_t count) {
  using Kind = wire::RefusalKind;
  if (kind == Kind::id_reuse || kind == Kind::id_claimed) { return count <= kTakenIdsMax; }
  return kind == Kind::topic_closed && count == 1;
}

using DedupKind = wire::Setting::Kind;

/// What decides about the events of a topic.
struct TopicFacts {
  DedupKind dedup = DedupKind::unset;
  bool exists = false;
  bool is_closed = false;
  bool has_partitions = false;
  std::string quotas = {};  ///< the same for topics that count against the same quotas
};

/// The pattern and the tenant of each quota that the topic counts against.
std::string quotas_over(std::string_view topic, const Defaults& defaults) {
  std::string text;
  for (const Defaults::Row* const row : defaults.quotas_over(topic)) {
    text.append(row->pattern.text()).append(" ").append(row->tenant_of(topic)).append(" ");
  }
  return text;
}

/// The valid events of one request, and what is known about each so far.
class EachPublisher {
 public:
  EachPublisher(std::shared_ptr<ClientSession> session, wire::PublishView events, const EachPublish& publish)
      : session_(std::move(session)),
        events_(std::move(events)),
        topic_refusal_(publish.topic_refusal),
        deadline_(SteadyClock::now() + std::chrono::milliseconds(publish.timeout_ms)),
        outcomes_(events_.event_count()) {}

  boost::asio::awaitable<Decision> publish();
  [[nodiscard]] EventOutcomes take_outcomes() { return std::move(outcomes_); }

 private:
  /// The events that are still to be written.
  [[nodiscard]] std::vector<std::uint32_t> candidates() const;
  [[nodiscard]] raft::Bytes encode(const std::vector<std::uint32_t>& ordinals) const;
  boost::asio::awaitable<Written> write(const std::vector<std::uint32_t>& ordinals);
  void take_results(const std::vector<std::uint32_t>& ordinals, const wire::Published& published);
  [[nodiscard]] bool concerns_events(const wire::Refused& refused) const;
  /// A refusal names at most one event. This finds all that the cluster refuses.
  boost::asio::awaitable<Decision> find_refused(wire::Refused refused);
  boost::asio::awaitable<Decision> read_topics();
  [[nodiscard]] const TopicFacts& topic_of(std::uint32_t ordinal) const {
    return topics_.find(destination(events_, ordinal))->second;
  }
  [[nodiscard]] DedupKind dedup_of(std::uint32_t ordinal) const { return topic_of(ordinal).dedup; }
  /// Refuses the event that has exceeded a pattern's quota, and the later ones that need more of the same.
  void refuse_from(std::uint32_t culprit, const Failure& exceeded);
  void refuse_behind_last();
  void refuse_beyond_quota(const wire::Refused& no_capacity);
  void find_conflicts();
  [[nodiscard]] bool is_long() const { return events_.bytes().size() >= kLongTextBytes; }

  std::shared_ptr<ClientSession> session_;
  wire::PublishView events_;
  TopicRefusal topic_refusal_;
  SteadyClock::time_point deadline_;
  EventOutcomes outcomes_;                                 ///< by ordinal
  std::map<std::string, TopicFacts, std::less<>> topics_;  ///< empty until there was a dry run
  /// Events that have the id of an earlier one of the request, with other content, and that earlier one.
  std::map<std::uint32_t, std::uint32_t> conflicts_;
  /// Beside new events, duplicates count against a pattern's quota. Their results are then those of the dry run.
  bool skips_duplicates_ = false;
};

boost::asio::awaitable<Decision> EachPublisher::publish() {
  auto screened = co_await ClientSession::screen(session_, events_, timeout_until(deadline_));
  if (!screened) { co_return std::unexpected(std::move(screened.error())); }
  events_ = std::move(screened->events);
  for (auto& [ordinal, failure] : screened->forbidden) { outcomes_[ordinal] = std::unexpected(std::move(failure)); }
  for (std::size_t count = 0;;) {
    const std::vector<std::uint32_t> ordinals = candidates();
    if (ordinals.empty()) {
      take_results(ordinals, wire::Published{});
      co_return Decision{};
    }
    const Written written = co_await write(ordinals);
    if (!written) { co_return std::unexpected(written.error()); }
    const auto* const refused = std::get_if<wire::Refused>(&*written);
    if (refused == nullptr) {
      take_results(ordinals, std::get<wire::Published>(*written));
      co_return Decision{};
    }
    if (!concerns_events(*refused)) {
      co_return std::unexpected(failure_of(*refused, events_.every_event_has_id() ? Retry::safe : Retry::unsafe));
    }
    const bool is_over_quota = refused->kind == wire::RefusalKind::quota_exceeded;
    const bool had_no_duplicates = std::exchange(skips_duplicates_, skips_duplicates_ || is_over_quota);
    // Each of these rounds settles one tenant, so only the deadline limits them.
    if (is_over_quota && !topics_.empty()) {
      if (SteadyClock::now() >= deadline_) { co_return std::unexpected(failure_of(*refused, Retry::unsafe)); }
      if (had_no_duplicates) { refuse_from(ordinals.at(refused->event), failure_of(*refused, Retry::unsafe)); }
      continue;
    }
    if (++count == kEachWritesMax) {
      co_return std::unexpected(overloaded("other clients keep taking the ids of these events; nothing was stored"));
    }
    auto failure = event_failure(*refused);
    if (failure && topics_.empty() && may_be_last_refusal(refused->kind, count)) {
      outcomes_[ordinals.at(refused->event)] = std::unexpected(*std::move(failure));
      continue;
    }
    Decision found = co_await find_refused(*refused);
    if (!found) { co_return found; }
  }
}

std::vector<std::uint32_t> EachPublisher::candidates() const {
  std::vector<std::uint32_t> ordinals;
  ordinals.reserve(outcomes_.size());
  for (std::uint32_t ordinal = 0; ordinal < events_.event_count(); ++ordinal) {
    if (!outcomes_[ordinal] || conflicts_.contains(ordinal)) { continue; }
    if (!skips_duplicates_ || !outcomes_[ordinal]->is_duplicate()) { ordinals.push_back(ordinal); }
  }
  return ordinals;
}

raft::Bytes EachPublisher::encode(const std::vector<std::uint32_t>& ordinals) const {
  wire::PublishBuilder builder;
  for (const std::uint32_t ordinal : ordinals) { builder.add(events_.event(ordinal)); }
  return builder.finish().value_or(raft::Bytes{});
}

boost::asio::awaitable<Written> EachPublisher::write(const std::vector<std::uint32_t>& ordinals) {
  WriteContent content = WriteRequest(events_);
  if (ordinals.size() < events_.event_count() && is_long()) {
    auto work = [&] { return encode(ordinals); };
    content = co_await offload<raft::Bytes>(*session_->thread(), std::move(work));
  } else if (ordinals.size() < events_.event_count()) {
    content = encode(ordinals);
  }
  const WriteOptions options{.timeout_ms = timeout_until(deadline_)};
  Written written = co_await result_of(*session_, &ClientSession::write, std::move(content), options);
  co_return written;
}

void EachPublisher::take_results(const std::vector<std::uint32_t>& ordinals, const wire::Published& published) {
  for (std::size_t i = 0; i < ordinals.size(); ++i) { outcomes_[ordinals[i]] = published.results.at(i); }
  for (const auto& [ordinal, first] : conflicts_) {
    if (!outcomes_[first]) {
      outcomes_[ordinal] = outcomes_[first];
      continue;
    }
    const bool is_delayed = outcomes_[first]->is_scheduled();
    const std::string other = difference(events_.event(first), events_.event(ordinal));
    const wire::Refused reuse{.kind = wire::RefusalKind::id_reuse,
                              .event = 0,
                              .offset = outcomes_[first]->offset,
                              .detail = "an earlier event of this request has this id, with " + other,
                              .names_no_event = is_delayed,
                              .partition = outcomes_[first]->partition,
                              .has_partitions = outcomes_[first]->has_partitions};
    outcomes_[ordinal] = std::unexpected(failure_of(reuse, Retry::unsafe));
  }
}

bool EachPublisher::concerns_events(const wire::Refused& refused) const {
  using Kind = wire::RefusalKind;
  if (refused.kind == Kind::no_topic || refused.kind == Kind::quota || refused.kind == Kind::topic_closed ||
      refused.kind == Kind::quota_exceeded || (refused.kind == Kind::conflict && events_.has_marks())) {
    return topic_refusal_ == TopicRefusal::fails_events;
  }
  return refused.kind == Kind::id_reuse || refused.kind == Kind::id_claimed;
}

boost::asio::awaitable<Decision> EachPublisher::find_refused(wire::Refused refused) {
  conflicts_.clear();
  const std::vector<std::uint32_t> ordinals = candidates();
  DryRun asked{.events = events_, .ordinals = ordinals, .deadline = deadline_};
  auto alone = co_await dry_run(session_, std::move(asked));
  if (!alone) { co_return std::unexpected(std::move(alone.error())); }
  for (std::size_t i = 0; i < ordinals.size(); ++i) { outcomes_[ordinals[i]] = std::move((*alone)[i]); }
  // What remains depends on the events together: their ids may need too much memory, or be the same.
  Decision read = co_await read_topics();
  if (!read) { co_return read; }
  auto work = [&] {
    if (refused.kind == wire::RefusalKind::quota) { refuse_beyond_quota(refused); }
    find_conflicts();
    refuse_behind_last();
    return Decision{};
  };
  Decision done = co_await offload<Decision>(*session_->thread(), std::move(work));
  co_return done;
}

boost::asio::awaitable<Decision> EachPublisher::read_topics() {
  Decision current = co_await pass_barrier(session_->thread(), timeout_until(deadline_));
  if (!current) { co_return current; }
  topics_.clear();
  std::ignore = all_destinations(events_, [this](std::string_view name) {
    topics_.emplace(name, TopicFacts{});
    return true;
  });
  for (auto& [name, facts] : topics_) {
    const auto topic = co_await session_->thread()->gateway().call(&Node::topic, name);
    const wire::TopicSettings own = topic ? topic->settings : wire::TopicSettings{};
    const Defaults& defaults = session_->thread()->senders().defaults;
    facts = TopicFacts{.dedup = defaults.in_force(name, own).dedup_ms.kind,
                       .exists = topic.has_value(),
                       .is_closed = topic && topic->is_closed,
                       .has_partitions = topic && !topic->partitions.empty(),
                       .quotas = quotas_over(name, defaults)};
  }
  co_return Decision{};
}

/// If the culprit would create its topic, it may be the number of topics that is used up. Events of other topics then
/// get another round.
void EachPublisher::refuse_from(std::uint32_t culprit, const Failure& exceeded) {
  std::set<const TopicFacts*> created;
  const auto is_there = [&created](const TopicFacts& topic) { return topic.exists || created.contains(&topic); };
  const TopicFacts& full = topic_of(culprit);
  for (const std::uint32_t ordinal : candidates()) {
    const TopicFacts& topic = topic_of(ordinal);
    if (ordinal < culprit) {
      created.insert(&topic);
      continue;
    }
    const bool needs_more = is_there(full) ? events_.body_size(ordinal) > 0 : !is_there(topic);
    if (ordinal == culprit || (needs_more && topic.quotas == full.quotas)) {
      outcomes_[ordinal] = std::unexpected(exceeded);
    }
  }
}

void EachPublisher::refuse_behind_last() {
  std::set<std::string_view> closed;
  std::set<std::tuple<std::string_view, std::string_view, std::string_view>> accepted_ids;
  for (const std::uint32_t ordinal : candidates()) {
    const std::string_view name = destination(events_, ordinal);
    const auto id = std::tuple(name, events_.source(ordinal), events_.id(ordinal));
    if (outcomes_[ordinal]->is_duplicate() || accepted_ids.contains(id)) { continue; }
    const TopicFacts& topic = topic_of(ordinal);
    const bool is_last = events_.mark(ordinal, values::kLastMark).has_value();
    if (topic.is_closed || closed.contains(name)) {
      outcomes_[ordinal] = std::unexpected(topic_closed(name));
    } else if (is_last && topic.has_partitions) {
      outcomes_[ordinal] = std::unexpected(Failure{FailureKind::conflict, "a topic with partitions cannot be closed"});
    } else {
      if (is_last) { closed.insert(name); }
      if (!events_.id(ordinal).empty() && topic.dedup != DedupKind::off) { accepted_ids.insert(id); }
    }
  }
}

/// All new ones are refused, although a few of them might still fit.
void EachPublisher::refuse_beyond_quota(const wire::Refused& no_capacity) {
  const bool is_of_ttls = no_capacity.reason == values::Reason::ttl_table_full;
  for (const std::uint32_t ordinal : candidates()) {
    const bool is_delayed = events_.topics()[events_.topic_number(ordinal)] == kScheduleTopic;
    const bool needs_row = is_of_ttls ? !is_delayed && events_.mark(ordinal, values::kTtlMark).has_value() : is_delayed;
    const bool has_permanent_id = !events_.id(ordinal).empty() && dedup_of(ordinal) == DedupKind::forever;
    if (!outcomes_[ordinal]->is_duplicate() && (no_capacity.names_no_event ? needs_row : has_permanent_id)) {
      outcomes_[ordinal] = std::unexpected(failure_of(no_capacity, Retry::unsafe));
    }
  }
}

void EachPublisher::find_conflicts() {
  std::map<std::tuple<std::string_view, std::string_view, std::string_view>, std::uint32_t> firsts;
  std::map<std::uint32_t, wire::Hash128> contents;  // of those firsts whose id came again
  for (const std::uint32_t ordinal : candidates()) {
    const std::string_view topic = destination(events_, ordinal);
    if (events_.id(ordinal).empty() || dedup_of(ordinal) == DedupKind::off) { continue; }
    const auto key = std::tuple(topic, events_.source(ordinal), events_.id(ordinal));
    const std::uint32_t first = firsts.try_emplace(key, ordinal).first->second;
    if (first == ordinal) { continue; }
    if (!contents.contains(first)) {
      contents.emplace(first, remembered_content({&events_, first}, wire::kLevelServed));
    }
    if (!is_same_content(contents.at(first), {&events_, ordinal}, wire::kLevelServed)) {
      conflicts_.emplace(ordinal, first);
    }
  }
}

/// Puts the invalid events back between the valid ones.
EventOutcomes in_request_order(EventOutcomes valid, InvalidEvents invalid) {
  if (invalid.empty()) { return valid; }
  EventOutcomes all;
  all.reserve(valid.size() + invalid.size());
  auto next = valid.begin();
  for (InvalidEvent& event : invalid) {
    while (all.size() < event.number) { all.push_back(std::move(*next++)); }
    all.emplace_back(std::unexpect, std::move(event.failure));
  }
  all.insert(all.end(), std::move_iterator(next), std::move_iterator(valid.end()));
  return all;
}

}  // namespace

boost::asio::awaitable<std::expected<EventOutcomes, Failure>> publish_each(std::shared_ptr<ClientSession> session,
                                                                           EachPublish publish) {
  if (publish.valid.empty()) { co_return in_request_order({}, std::move(publish.invalid)); }
  // A principal that is no longer admitted must not pass for one that lacks some rights.
  if (!session->visitor().is_admitted()) { co_return std::unexpected(session->visitor().refusal()); }
  auto request = to_write_request(std::move(publish.valid));
  if (!request) { co_return std::unexpected(failure_of(request.error(), Retry::unsafe)); }
  EachPublisher publisher(std::move(session), std::get<wire::PublishView>(*std::move(request)), publish);
  Decision published = co_await publisher.publish();
  if (!published) { co_return std::unexpected(std::move(published.error())); }
  co_return in_request_order(publisher.take_outcomes(), std::move(publish.invalid));
}

}  // namespace weir::broker
