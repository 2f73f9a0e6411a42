#include "broker/service/session/dry_run.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <numeric>
#include <utility>

#include "broker/core/state/query/partitioning.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/runtime/hop.hpp"

namespace weir::broker {

namespace {

/// No topic reaches this offset. Apply checks ids before expectations, so a request that expects it is decided like
/// any other, but stores nothing.
constexpr Offset kUnreachableOffset{(std::uint64_t{1} << 62U) - 1};

/// So many probes share an entry and its flush, and take a net thread a few milliseconds.
constexpr std::size_t kProbesInFlightMax = 2048;
constexpr std::size_t kProbeBytesInFlightMax = std::size_t{1} << 20U;

struct Probe {
  std::size_t number = 0;  ///< in DryRun::ordinals
  Written written = {};
};
using Probes = std::vector<Probe>;

raft::Bytes probe_request(const wire::EventView& event) {
  wire::PublishBuilder builder;
  builder.add(event);
  expect_next(builder, destination(event), 0, kUnreachableOffset);
  return builder.finish().value_or(raft::Bytes{});
}

Probes take_probes(std::deque<std::size_t>& undecided, const DryRun& asked, std::size_t count_max) {
  Probes probes;
  std::size_t bytes = 0;
  while (!undecided.empty() && probes.size() < count_max && bytes < kProbeBytesInFlightMax) {
    probes.push_back({.number = undecided.front()});
    bytes += asked.events.body_size(asked.ordinals[undecided.front()]);
    undecided.pop_front();
  }
  return probes;
}

/// Writes all probes at once, and returns them with their outcomes.
boost::asio::awaitable<Probes> send_probes(ClientSession& session, const DryRun& asked, Probes probes) {
  return call_and_wait<Probes>([&session, &asked, probes = std::move(probes)](auto done) mutable {
    struct InFlight {
      std::size_t count;
      Probes probes;
      decltype(done) finish;
    };
    const auto shared = std::make_shared<InFlight>(InFlight{probes.size(), std::move(probes), std::move(done)});
    const WriteOptions options{.timeout_ms = timeout_until(asked.deadline)};
    for (Probe& probe : shared->probes) {
      session.write(probe_request(asked.events.event(asked.ordinals[probe.number])), options,
                    [shared, &probe](Written written) {
                      probe.written = std::move(written);
                      if (--shared->count == 0) { shared->finish(std::move(shared->probes)); }
                    });
    }
  });
}

/// The error says why the probe was not decided.
std::expected<EventOutcome, Failure> outcome_of_probe(const Written& written) {
  if (!written) { return std::unexpected(written.error()); }
  const auto* const refused = std::get_if<wire::Refused>(&*written);
  if (refused == nullptr) { return EventOutcome(std::get<wire::Published>(*written).results.at(0)); }
  if (refused->kind == wire::RefusalKind::expectation_failed) { return EventOutcome(wire::EventResult{}); }
  // Alone in its request, an event cannot have the id of a sibling: a delayed event has it.
  if (refused->kind == wire::RefusalKind::id_reuse && refused->names_no_event) {
    return EventOutcome(std::unexpect, failure_of(*refused, Retry::unsafe));
  }
  if (refused->kind == wire::RefusalKind::conflict || refused->kind == wire::RefusalKind::quota) {
    return EventOutcome(std::unexpect, failure_of(*refused, Retry::unsafe));
  }
  if (auto failure = event_failure(*refused)) { return EventOutcome(std::unexpect, *std::move(failure)); }
  if (refused->kind == wire::RefusalKind::outcome_unknown) {
    return std::unexpected(no_leader("no leader checked the events in time; nothing was stored"));
  }
  return std::unexpected(failure_of(*refused, Retry::safe));
}

}  // namespace

boost::asio::awaitable<std::expected<EventOutcomes, Failure>> dry_run(std::shared_ptr<ClientSession> session,
                                                                      DryRun asked) {
  EventOutcomes outcomes(asked.ordinals.size());
  std::deque<std::size_t> undecided(asked.ordinals.size());
  std::iota(undecided.begin(), undecided.end(), std::size_t{0});
  std::size_t window = kProbesInFlightMax;
  while (!undecided.empty()) {
    if (SteadyClock::now() >= asked.deadline) {
      co_return std::unexpected(
          overloaded("the events could not be checked in time; nothing was stored: send fewer, or raise the timeout"));
    }
    const std::size_t before = undecided.size();
    Probes probes = take_probes(undecided, asked, window);
    probes = co_await send_probes(*session, asked, std::move(probes));
    // A busy node may take only some of them. The others are sent again, as long as there is progress.
    for (const Probe& probe : probes) {
      auto outcome = outcome_of_probe(probe.written);
      if (outcome) {
        outcomes[probe.number] = *std::move(outcome);
        continue;
      }
      undecided.push_back(probe.number);
      if (undecided.size() == before) { co_return std::unexpected(std::move(outcome.error())); }
    }
    window = std::min(2 * (before - undecided.size()), kProbesInFlightMax);
  }
  co_return outcomes;
}

std::optional<Failure> event_failure(const wire::Refused& refused) {
  using Kind = wire::RefusalKind;
  if (refused.kind == Kind::id_claimed || refused.kind == Kind::no_topic || refused.kind == Kind::topic_closed ||
      refused.kind == Kind::quota_exceeded) {
    return failure_of(refused, Retry::unsafe);
  }
  if (refused.kind != Kind::id_reuse || refused.names_no_event) { return std::nullopt; }
  return reused_id_failure(refused);
}

std::uint32_t timeout_until(SteadyClock::time_point deadline) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - SteadyClock::now());
  return static_cast<std::uint32_t>(std::max<std::int64_t>(left.count(), 1));
}

}  // namespace weir::broker
