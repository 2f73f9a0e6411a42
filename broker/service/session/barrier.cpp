#include "broker/service/session/barrier.hpp"

#include <algorithm>
#include <format>
#include <string>
#include <string_view>
#include <utility>

#include "broker/core/members/level_gate.hpp"

namespace weir::broker {

namespace {

/// A node that has found its leader again counts as stale until its next probe, which is this far away at most.
constexpr std::uint32_t kReturnWaitMs = 500;
constexpr std::string_view kWayToStaleData = "; ask another node, or accept its data with consistency=stale (--stale)";

Failure barrier_failure(const NodeStatus& status) {
  if (const auto holders = below_served(status.level.held_back); !holders.empty()) {
    return older_members("this release serves from feature level " + to_string(wire::kLevelServed) +
                         " on, and the cluster is held back by " + to_text(holders));
  }
  std::string why = "no leader confirmed to " + status.name + " in time what is committed; last contact " +
                    std::to_string(status.contact.silent_ms) + " ms ago";
  if (!status.contact.missing_because.empty()) { why += "; " + status.contact.missing_because; }
  return no_leader(std::move(why));
}

/// Why a read has not passed its barrier.
Failure read_failure(const NodeStatus& status) {
  if (status.phase == Phase::failed) { return failure_of(ReadError::damaged); }
  Failure failure = barrier_failure(status);
  if (failure.kind == FailureKind::older_members) { return failure; }
  if (status.epoch.empty()) {
    return std::move(failure).at("this node is not part of a running cluster yet (see /readyz): ");
  }
  if (!status.caught_up && status.leader) {
    return behind(
        std::format("{} has just started and is applying its log, at entry {} of {}; retry, or ask another node",
                    status.name, status.applied_index.value, status.last_index.value));
  }
  if (!status.caught_up) {
    // Not even stale reads get the checkpoint: it may be weeks older than a token, a revocation or a removal.
    failure.detail += "; if the majority is lost, run weir recover on a copy of this node's data to read it";
    return failure;
  }
  if (status.contact.staleness != Staleness::none) {
    failure = behind(std::format("{} is stale, and may lack the events of the last {} s", status.name,
                                 status.contact.lag_ms / 1000));
    failure.reason = values::Reason::stale_member;
  } else if (status.leader && status.applied_index < status.commit_index) {
    failure = behind(status.name + " has not applied in time what is committed");
  }
  failure.detail += kWayToStaleData;
  return failure;
}

}  // namespace

boost::asio::awaitable<std::expected<void, Failure>> pass_barrier(std::shared_ptr<NetThread> thread,
                                                                  std::uint32_t timeout_ms) {
  const bool confirmed = co_await thread->gateway().call(&Node::barrier, timeout_ms);
  if (confirmed) { co_return std::expected<void, Failure>{}; }
  const auto status = co_await thread->status();
  co_return std::unexpected(barrier_failure(*status));
}

boost::asio::awaitable<std::expected<void, Failure>> await_first_catch_up(std::shared_ptr<NetThread> thread,
                                                                          std::uint32_t timeout_ms) {
  if (const auto known = thread->known_status(); known && known->caught_up) {
    co_return std::expected<void, Failure>{};
  }
  // The thread's copy may be from just before.
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (status.caught_up) { co_return std::expected<void, Failure>{}; }
  co_return co_await pass_read_barrier(std::move(thread), timeout_ms);
}

boost::asio::awaitable<Decision> pass_read_barrier(std::shared_ptr<NetThread> thread, std::uint32_t timeout_ms) {
  if (thread->gateway().is_stale()) {
    // The thread's copy may be from before an election.
    const NodeStatus status = co_await thread->gateway().call(&Node::status);
    if (!status.leader) { co_return std::unexpected(read_failure(status)); }
    timeout_ms = std::min(timeout_ms, kReturnWaitMs);
  }
  const bool confirmed = co_await thread->gateway().call(&Node::barrier, timeout_ms);
  if (confirmed) { co_return Decision{}; }
  const auto status = co_await thread->status();
  co_return std::unexpected(read_failure(*status));
}

boost::asio::awaitable<Decision> pass_stream_barrier(std::shared_ptr<NetThread> thread, std::uint32_t timeout_ms) {
  const bool confirmed = co_await thread->gateway().call(&Node::barrier, timeout_ms);
  if (confirmed) { co_return Decision{}; }
  const auto status = co_await thread->status();
  Failure failure = read_failure(*status);
  if (status->caught_up && status->phase != Phase::failed) { failure.reason = values::Reason::stale_member; }
  co_return std::unexpected(std::move(failure));
}

}  // namespace weir::broker
