#include "bench/workers.hpp"

#include <chrono>
#include <format>
#include <thread>
#include <utility>
#include <vector>

#include "clients/cpp/groups.hpp"

namespace weir::bench {

namespace {

/// Claims and commits until no event is left for it, or `is_over`.
WorkerTally work_in_group(client::Client broker, const std::string& group, std::uint64_t claim_events,
                          const auto& is_over) {
  WorkerTally tally;
  auto claim = client::claim(broker, group, {.max = claim_events});
  while (claim && *claim && !is_over()) {
    const client::GroupClaim done = std::move(**claim);
    const auto sent = client::Clock::now();
    claim = client::commit_and_claim(broker, group, done.lease, done.cursor, {.max = claim_events});
    if (!claim) { break; }
    tally.committing.record(static_cast<std::uint64_t>(std::chrono::nanoseconds(client::Clock::now() - sent).count()));
    tally.finished += done.events.size();
    tally.redelivered += done.deliveries > 0 ? done.events.size() : 0;
    if (!*claim) { claim = client::claim(broker, group, {.max = claim_events}); }
  }
  if (!claim) { tally.failure = std::move(claim.error()); }
  return tally;
}

}  // namespace

WorkerTally run_workers(const BenchOptions& options, const WorkerOptions& workers,
                        const client::ClientOptions& settings, const std::atomic<bool>& stop) {
  const std::string group = "bench-" + options.run;
  client::Client broker(settings);
  WorkerTally all;
  if (auto created = client::create_group(broker, group, {options.topic}, "earliest"); !created) {
    all.failure = std::move(created.error());
    return all;
  }
  const auto start = client::Clock::now();
  const auto seconds = [start] { return std::chrono::duration<double>(client::Clock::now() - start).count(); };
  const auto is_over = [&] { return stop || seconds() >= options.seconds; };
  std::vector<WorkerTally> tallies(workers.workers);
  {
    std::vector<std::jthread> threads;
    threads.reserve(tallies.size());
    for (WorkerTally& tally : tallies) {
      threads.emplace_back(
          [&, own = &tally] { *own = work_in_group(client::Client(settings), group, workers.claim_events, is_over); });
    }
  }
  all.seconds = seconds();
  for (const WorkerTally& tally : tallies) {
    all.finished += tally.finished;
    all.redelivered += tally.redelivered;
    all.committing.add(tally.committing);
    if (!all.failure) { all.failure = tally.failure; }
  }
  if (!all.failure && !is_over() && all.finished < options.events) {
    all.failure = client::failure(client::errc::bad_answer, std::format("the group has handed out only {} of {} events",
                                                                        all.finished, options.events))
                      .error();
  }
  if (auto removed = client::remove_group(broker, group); !removed && !all.failure) {
    all.failure = std::move(removed.error());
  }
  return all;
}

}  // namespace weir::bench
