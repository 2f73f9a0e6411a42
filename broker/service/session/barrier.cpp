#include "broker/service/session/barrier.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/core/members/level_gate.hpp"

namespace weir::broker {

boost::asio::awaitable<std::expected<void, Failure>> pass_barrier(std::shared_ptr<NetThread> thread,
                                                                  std::uint32_t timeout_ms) {
  const bool confirmed = co_await thread->gateway().call(&Node::barrier, timeout_ms);
  if (confirmed) { co_return std::expected<void, Failure>{}; }
  const auto status = co_await thread->status();
  if (const auto holders = below_served(status->level.held_back); !holders.empty()) {
    co_return std::unexpected(older_members("this release serves from feature level " + to_string(wire::kLevelServed) +
                                            " on, and the cluster is held back by " + to_text(holders)));
  }
  std::string why = "no leader confirmed to " + status->name + " in time what is committed; last contact " +
                    std::to_string(status->contact.silent_ms) + " ms ago";
  if (!status->contact.missing_because.empty()) { why += "; " + status->contact.missing_because; }
  co_return std::unexpected(no_leader(std::move(why)));
}

boost::asio::awaitable<std::expected<void, Failure>> await_first_catch_up(std::shared_ptr<NetThread> thread,
                                                                          std::uint32_t timeout_ms) {
  if (const auto known = thread->known_status(); known && known->caught_up) {
    co_return std::expected<void, Failure>{};
  }
  // The thread's copy may be from just before.
  NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (status.caught_up) { co_return std::expected<void, Failure>{}; }
  auto passed = co_await pass_barrier(thread, timeout_ms);
  if (passed || passed.error().kind == FailureKind::older_members) { co_return passed; }
  status = co_await thread->gateway().call(&Node::status);
  if (!status.leader) {
    // Not even stale reads get the checkpoint: it may be weeks older than a token, a revocation or a removal.
    passed.error().detail += "; if the majority is lost, run weir recover on a copy of this node's data to read it";
    co_return passed;
  }
  co_return std::unexpected(behind(status.name + " has just started and is applying its log, at entry " +
                                   std::to_string(status.applied_index.value) + " of " +
                                   std::to_string(status.last_index.value) + "; retry, or ask another node"));
}

boost::asio::awaitable<std::expected<void, Failure>> require_current(std::shared_ptr<NetThread> thread,
                                                                     std::uint32_t timeout_ms) {
  /// A node that has just found its leader again counts as stale until its next probe.
  constexpr std::uint32_t kReturnWaitMs = 1000;
  Currency currency = thread->gateway().currency();
  if (currency == Currency::behind) { currency = co_await thread->gateway().call(&Node::await_current, timeout_ms); }
  if (currency == Currency::current) { co_return std::expected<void, Failure>{}; }
  const auto status = co_await thread->status();
  if (currency == Currency::behind) {
    co_return std::unexpected(
        behind(status->name + " has not applied all writes that it has acknowledged; retry, or ask another node"));
  }
  if (status->leader) {
    const bool confirmed = co_await thread->gateway().call(&Node::barrier, std::min(timeout_ms, kReturnWaitMs));
    if (confirmed) { co_return std::expected<void, Failure>{}; }
  }
  Failure failure = behind(status->name + " is stale, and may lack the events of the last " +
                           std::to_string(status->contact.lag_ms / 1000) +
                           " s; ask another node, or accept its data with consistency=stale (--stale)");
  failure.reason = values::Reason::stale_member;
  co_return std::unexpected(std::move(failure));
}

}  // namespace weir::broker
