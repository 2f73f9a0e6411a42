#include "broker/core/writing/quota_gate.hpp"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "broker/core/state/query/id_search.hpp"
#include "broker/core/state/query/topic_usage.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/core/state/tables/transactions/staging.hpp"
#include "broker/core/writing/commands.hpp"
#include "values/event_marks.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] wire::Refused over_quota(const QuotaBook::Account& account, const char* name, std::uint64_t limit) {
  const std::string tenant = account.second.empty() ? "" : " for '" + account.second + "'";
  return wire::refusal(wire::RefusalKind::quota_exceeded,
                       std::string(name) + " of '" + account.first + "' allows " + std::to_string(limit) + tenant +
                           "; nothing was stored: remove topics or events, or raise the quota");
}

/// The largest event that passes a full quota.
constexpr std::size_t kPassingBytesMax = 4096;

/// Whether it is a tombstone, a staged batch of those, the last event of a topic that exists, or a dead letter.
[[nodiscard]] bool ends_something(const StateView& state, const wire::PublishView& events, std::uint32_t ordinal) {
  const std::string_view topic = events.topic(ordinal);
  if (const auto staged = topic == kStagingTopic ? open_staged(events.event(ordinal)) : std::nullopt) {
    return std::ranges::all_of(std::views::iota(0U, staged->records.event_count()),
                               [&](std::uint32_t record) { return staged->records.is_tombstone(record); });
  }
  const auto has_its_letters_there = [&](const wire::GroupPosition& commit) {
    const Group* const group = state.groups().find(commit.group);
    return group != nullptr && group->dead_letters.topic == destination(events, ordinal);
  };
  return events.is_tombstone(ordinal) || (events.mark(ordinal, values::kLastMark) && state.topics().find_live(topic)) ||
         (events.event_count() == 1 && std::ranges::any_of(events.request(0).commits, has_its_letters_there));
}

/// False only if the request was not stored before.
[[nodiscard]] bool may_be_stored(const StateView& state, const wire::PublishView& events) {
  if (events.is_batch() || events.has_producers()) { return true; }
  if (!events.every_event_has_id()) { return false; }
  return IdSearch(state).may_know(destination(events, 0), {.source = events.source(0), .id = events.id(0)});
}

/// Apply recognises a retry before it checks expectations. So one that never holds lets only a retry pass.
[[nodiscard]] wire::PublishView only_as_retry(const wire::PublishView& request) {
  const std::array<std::uint32_t, 1> of_request{};
  const std::array<std::uint64_t, 1> next{kNumberLimit - 1};
  wire::PublishColumns columns = request.columns();
  columns.expectation_request = of_request;
  columns.expectation_topics = {kScheduleTopic};
  columns.expectation_next = next;
  const wire::PublishColumns* const only = &columns;
  return wire::PublishView::verify_framed(wire::write_publish({&only, 1}, 0)).value();
}

}  // namespace

std::optional<wire::Refused> QuotaGate::admit(WriteJob& job) {
  if (!state_.topics().defaults().has_quotas()) { return std::nullopt; }
  Growths growths;
  auto refused = add(job.request, growths);
  if (refused) {
    // Its first attempt may be among the writes in flight.
    release(growths);
    const bool has_pending =
        std::ranges::any_of(growths, [this](const auto& each) { return pending_.contains(each.first); });
    growths.clear();
    auto* const events = std::get_if<wire::PublishView>(&job.request);
    if (events == nullptr || job.bundle || !(has_pending || job.is_tried_again() || may_be_stored(state_, *events))) {
      return refused;
    }
    *events = only_as_retry(*events);
  }
  job.done = [this, token = scope_.token(), growths = std::move(growths), refused = std::move(refused),
              done = std::move(job.done)](wire::Outcome outcome) mutable {
    if (!token.is_cancelled()) { release(growths); }
    auto* const failed = std::get_if<wire::Refused>(&outcome);
    if (refused && failed != nullptr && failed->kind == wire::RefusalKind::expectation_failed) { *failed = *refused; }
    done(std::move(outcome));
  };
  return std::nullopt;
}

std::optional<wire::Refused> QuotaGate::add(const WriteRequest& request, Growths& growths) {
  const auto* const events = std::get_if<wire::PublishView>(&request);
  if (events == nullptr) {
    const std::string_view topic = topic_created_by(request, state_.topics());
    return topic.empty() ? std::nullopt : add(topic, {.bytes = 0, .needs_room = false}, growths);
  }
  // A delayed event has counted since it was scheduled, and a transaction's since it was staged.
  if (events->has_takes()) { return std::nullopt; }
  if (events->has_copies() && events->request(0).copy->passes_quotas) { return std::nullopt; }
  std::optional<wire::Refused> refused;
  for (std::uint32_t next = 0; !refused && next < events->event_count();) {
    const std::string_view topic = destination(*events, next);
    std::uint64_t bytes = 0;
    for (; next < events->event_count() && destination(*events, next) == topic; ++next) {
      bytes += size_of(*events, next);
    }
    refused = add(topic, {.bytes = bytes}, growths);
  }
  if (!refused) { return std::nullopt; }
  // Counting them one by one is slower, but finds the event to blame, and those that need no room.
  release(std::exchange(growths, {}));
  for (std::uint32_t event = 0; event < events->event_count(); ++event) {
    refused = add(destination(*events, event), demand_of(*events, event), growths);
    if (!refused) { continue; }
    refused->event = event;
    break;
  }
  return refused;
}

std::uint64_t QuotaGate::size_of(const wire::PublishView& events, std::uint32_t ordinal) const {
  return events.body_size(ordinal) + counted_metadata(events, ordinal, state_.level());
}

QuotaGate::Demand QuotaGate::demand_of(const wire::PublishView& events, std::uint32_t ordinal) const {
  const std::uint64_t size = size_of(events, ordinal);
  if (size <= kPassingBytesMax && ends_something(state_, events, ordinal)) {
    return {.bytes = size, .needs_room = false};
  }
  const auto delayed =
      events.mark(ordinal, values::kReplaceMark) ? open_envelope(events.event(ordinal), 0) : std::nullopt;
  const Schedule::Row* const replaced = delayed ? state_.schedule().find(Schedule::key_of(delayed->event)) : nullptr;
  if (replaced == nullptr) { return {.bytes = size}; }
  const std::uint64_t more = size - std::min<std::uint64_t>(size, replaced->second.payload_bytes);
  return {.bytes = more, .needs_room = more > 0};
}

/// Retention follows within about a second. Until then, the account may use twice its quota.
bool QuotaGate::retention_makes_room(std::string_view topic, std::uint64_t used, std::uint64_t limit) const {
  const auto id = state_.topics().find_live(topic);
  if (!id) { return false; }
  const Topic own = state_.topics()[*id];
  const std::uint64_t kept = own.settings.bytes.value;
  const std::uint64_t others = used - std::min(used, kept_usage(state_, *id));
  return kept != 0 && own.partitions == 1 && others + kept <= limit;
}

std::optional<wire::Refused> QuotaGate::add(std::string_view topic, Demand demand, Growths& growths) {
  const std::uint64_t bytes = demand.bytes;
  const Defaults& defaults = state_.topics().defaults();
  for (const Defaults::Row* const matching : defaults.quotas_over(topic)) {
    const Defaults::Row& row = *matching;
    const QuotaBook::Account account = QuotaBook::account_of(row, topic);
    if (defaults.own_quota(row, account.second, state_.level()) != nullptr) { continue; }
    const QuotaUsage used = book_.used(account);
    Growth& own = growths[account];
    Growth& all = pending_[account];
    own.bytes += bytes;
    all.bytes += bytes;
    const std::uint64_t limit = row.quota.bytes;
    const std::uint64_t needed = used.bytes + all.bytes + (bytes == 0 ? 1 : 0);
    const bool is_full = limit != 0 && demand.needs_room && needed > limit;
    // A write that is merely too large must not cost its tenant any events.
    if (is_full && used.bytes > limit / 2) { book_.note_full(account, limit); }
    if (is_full && (needed > 2 * limit || !retention_makes_room(topic, used.bytes, limit))) {
      book_.press(account);
      return over_quota(account, "quota.bytes", row.quota.bytes);
    }
    if (row.quota.topics == 0 || state_.topics().find_live(topic)) { continue; }
    ++own.topics[std::string(topic)];
    if (++all.topics[std::string(topic)] == 1 && used.topics + all.topics.size() > row.quota.topics) {
      return over_quota(account, "quota.topics", row.quota.topics);
    }
  }
  return std::nullopt;
}

void QuotaGate::release(const Growths& growths) {
  for (const auto& [account, own] : growths) {
    Growth& all = pending_[account];
    all.bytes -= own.bytes;
    for (const auto& [topic, count] : own.topics) {
      // Once it exists, the book has it.
      const auto known = all.topics.find(topic);
      if (known == all.topics.end()) { continue; }
      known->second -= std::min(known->second, count);
      if (known->second == 0 || state_.topics().find_live(topic)) { all.topics.erase(known); }
    }
    if (all.bytes == 0 && all.topics.empty()) { pending_.erase(account); }
  }
}

}  // namespace weir::broker
