#include "broker/service/session/event_removal.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <variant>

#include "broker/core/features/removal/removal.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/session/barrier.hpp"
#include "values/base64.hpp"
#include "values/utf8.hpp"

namespace weir::broker {
namespace {

/// A removal usually takes two plans, of which the second finds no copy that was made meanwhile.
constexpr int kPlansPerRequest = 6;

/// Creating the topic is no way out here, which FailureKind::no_topic would advise.
[[nodiscard]] Failure removal_failure(const wire::Refused& refused) {
  return refused.kind == wire::RefusalKind::no_topic ? not_found(refused.detail) : failure_of(refused, Retry::safe);
}

/// The detail must not quote the key, as the audit trail has it.
[[nodiscard]] Failure current_key_failure(const CurrentKey& current) {
  Failure failure{.kind = FailureKind::conflict,
                  .detail = "topic '" + current.topic +
                            "' keeps the latest event of this key, as it is compacted or the key has had a ttl; "
                            "replace or delete the key first",
                  .reason = values::Reason::latest_of_key};
  failure.facts.push_back({"topic", current.topic});
  if (values::is_utf8(current.key)) { return std::move(failure).with("key", current.key); }
  std::string encoded;
  values::append_base64(encoded, current.key);
  return std::move(failure).with("key_base64", std::move(encoded));
}

/// What the write of this plan would return.
[[nodiscard]] wire::TopicChanged foreseen_result(const RemovalPlan& plan) {
  const auto& events = plan.change.removal.events;
  const auto originals = static_cast<std::uint32_t>(
      std::ranges::count(events, wire::EventRemoval::Kind::original, &wire::EventRemoval::Event::kind));
  return {.settings = {},
          .first_offset = {},
          .next_offset = {},
          .removed_count = originals,
          .copy_count = static_cast<std::uint32_t>(events.size()) - originals};
}

enum class RemovalStep : std::uint8_t { page_ends = 1, round_ends = 2, overtaken = 3 };

/// Plans from `removed.next` on, writes the plan, and adds its result.
boost::asio::awaitable<std::expected<RemovalStep, Failure>> remove_planned(std::shared_ptr<ClientSession> session,
                                                                           RemovalRequest asked,
                                                                           EventsRemoved& removed) {
  asked.query.rest = removed.next;
  asked.query.events_max -= std::min<std::size_t>(removed.count + removed.copy_count, asked.query.events_max - 1);
  PlannedRemoval plan = co_await session->thread()->gateway().call(&Removal::plan, asked.query, asked.timeout_ms);
  if (!plan) { co_return std::unexpected(removal_failure(plan.error())); }
  if (!plan->current.empty() && !asked.keeps_current) {
    co_return std::unexpected(current_key_failure(plan->current.front()));
  }
  wire::TopicChanged result = foreseen_result(*plan);
  if (!asked.query.is_dry_run && plan->needs_write()) {
    const WriteOptions options{.timeout_ms = asked.timeout_ms};
    WriteRequest change = plan->change;
    const Written written = co_await result_of(*session, &ClientSession::write, std::move(change), options);
    if (!written) { co_return std::unexpected(written.error()); }
    if (const auto* const refused = std::get_if<wire::Refused>(&*written)) {
      if (refused->kind == wire::RefusalKind::moved_on) { co_return RemovalStep::overtaken; }
      co_return std::unexpected(removal_failure(*refused));
    }
    result = std::get<wire::TopicChanged>(*written);
  }
  removed.count += result.removed_count;
  removed.copy_count += result.copy_count;
  std::ranges::move(plan->current, std::back_inserter(removed.current));
  removed.next = plan->rest_after(result);
  co_return plan->ends_round ? RemovalStep::round_ends : RemovalStep::page_ends;
}

}  // namespace

boost::asio::awaitable<std::expected<EventsRemoved, Failure>> remove_events(std::shared_ptr<ClientSession> session,
                                                                            RemovalRequest asked) {
  Decision allowed = authorize(session->caller(), wire::Verb::topic, asked.query.topic);
  if (!allowed) { co_return std::unexpected(std::move(allowed.error())); }
  EventsRemoved removed{.next = asked.query.rest};
  bool has_advanced = false;
  for (int plans = 0; plans < kPlansPerRequest; ++plans) {
    const std::uint64_t before = removed.count + removed.copy_count;
    auto step = co_await remove_planned(session, asked, removed);
    // After a write, the client learns of that, and meets the failure with its next request.
    if (!step && has_advanced) { co_return removed; }
    if (!step) { co_return std::unexpected(std::move(step.error())); }
    has_advanced = has_advanced || *step != RemovalStep::overtaken;
    if (*step != RemovalStep::page_ends) { continue; }
    if (!asked.query.is_dry_run && removed.count + removed.copy_count > before) {
      // The removal is committed even if the barrier times out.
      static_cast<void>(co_await pass_barrier(session->thread(), asked.timeout_ms));
    }
    co_return removed;
  }
  if (has_advanced) { co_return removed; }
  co_return std::unexpected(overloaded("other removals came first each time; nothing was removed, try again"));
}

}  // namespace weir::broker
