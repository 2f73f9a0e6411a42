#include "broker/service/session/event_removal.hpp"

#include <utility>
#include <variant>

#include "broker/runtime/hop.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker {
namespace {

/// Creating the topic is no way out here, which FailureKind::no_topic would advise.
[[nodiscard]] std::unexpected<Failure> removal_failure(const wire::Refused& refused) {
  return std::unexpected(refused.kind == wire::RefusalKind::no_topic ? not_found(refused.detail)
                                                                     : failure_of(refused, Retry::safe));
}

}  // namespace

boost::asio::awaitable<std::expected<EventsRemoved, Failure>> remove_events(std::shared_ptr<ClientSession> session,
                                                                            RemovalRequest asked) {
  Decision allowed = authorize(session->caller(), wire::Verb::topic, asked.query.topic);
  if (!allowed) { co_return std::unexpected(std::move(allowed.error())); }
  PlannedRemoval plan =
      co_await session->thread()->gateway().call(&Node::plan_removal, std::move(asked.query), asked.timeout_ms);
  if (!plan) { co_return removal_failure(plan.error()); }
  EventsRemoved removed{.count = plan->change.removal.events.size(), .next = std::move(plan->next)};
  if (asked.is_dry_run || removed.count == 0) { co_return removed; }
  const WriteOptions options{.timeout_ms = asked.timeout_ms};
  const Written written = co_await result_of(*session, &ClientSession::write, std::move(plan->change), options);
  if (!written) { co_return std::unexpected(written.error()); }
  if (const auto* const refused = std::get_if<wire::Refused>(&*written)) { co_return removal_failure(*refused); }
  removed.count = std::get<wire::TopicChanged>(*written).removed_count;
  // The removal is committed even if the barrier times out.
  static_cast<void>(co_await pass_barrier(session->thread(), asked.timeout_ms));
  co_return removed;
}

}  // namespace weir::broker
