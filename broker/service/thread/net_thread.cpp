#include "broker/service/thread/net_thread.hpp"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <latch>
#include <memory>
#include <utility>
#include <vector>

#include "broker/process/processors.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/thread/tick_turns.hpp"
#include "storage/thread_start.hpp"

namespace weir::broker {

namespace asio = boost::asio;

namespace {

/// Answers name the node, its leader and the log's epoch. Asking the core for each answer would double its work.
constexpr auto kStatusAgeMax = std::chrono::milliseconds(100);

/// As many as net threads, but four already read events faster than the core applies them.
std::size_t apart_count() {
  constexpr unsigned kMax = 4;
  static const std::size_t count = std::min(threads_beside_core(), kMax);  // limits can change between two calls
  return count;
}

/// What a client notices within a second, such as the end of its token, must be checked more often than that.
constexpr std::uint32_t kTickMsMax = 500;

/// How often deadlines are checked: after a quarter of the shortest time limit.
std::chrono::milliseconds tick_interval(const HttpLimits& limits) {
  const std::uint32_t shortest =
      std::min({limits.header_timeout_ms, limits.body_timeout_ms, limits.idle_timeout_ms, limits.heartbeat_ms,
                limits.ping_timeout_ms, limits.handshake_timeout_ms, limits.stalled_write_ms});
  return std::chrono::milliseconds(std::clamp<std::uint32_t>(shortest / 4, 5, kTickMsMax));
}

/// Clients that are sent away connect elsewhere at once, so they are told in steps.
constexpr std::chrono::milliseconds kLeavingStep{20};
constexpr std::size_t kLeaversPerStepMin = 64;
constexpr std::chrono::milliseconds kLeavingTimeOfDrain{10'000};
/// A process that stops has little time.
constexpr std::chrono::milliseconds kLeavingTimeOfStop{1'500};

/// How far a thread may fall behind the core. Threads share the entries, with each other and with the entry cache.
std::size_t live_bytes_max(const HttpLimits& limits) {
  constexpr std::size_t kMost = std::size_t{32} << 20U;
  return std::min(limits.bodies_bytes_max / 8, kMost);
}

}  // namespace

ServiceState::ServiceState(ServiceConfig service_config, Gateway& node)
    : config(std::move(service_config)),
      gateway(node),
      budget(config.limits.bodies_bytes_max),
      subscriptions(config.subscription_bytes_max),
      connection_numbers(wall_clock_ms() * 1000),
      offload(apart_count()) {
  // Each thread gets one of these tasks, because none ends before all have begun.
  const auto begun = std::make_shared<std::latch>(static_cast<std::ptrdiff_t>(apart_count()));
  for (std::size_t i = 0; i < apart_count(); ++i) {
    asio::post(offload, [begun] {
      storage::begin_background_thread("weir-apart");
      begun->arrive_and_wait();
    });
  }
}

NetThread::NetThread(std::size_t number, asio::io_context& net, std::shared_ptr<ServiceState> server)
    : number_(number),
      net_(net),
      server_(std::move(server)),
      limits_(server_->config.limits),
      lane_(gateway().lane(net.get_executor(), server_->offload.get_executor())),
      live_(std::make_shared<LiveLane>(net.get_executor(), gateway().after_turn(), live_bytes_max(limits_))),
      turns_(std::make_shared<ReadTurns>(net.get_executor())),
      credentials_(server_->config.admin, server_->config.jwt),
      ticker_(net),
      leaving_timer_(net) {
  gateway().post(&Node::follow, live_);
}

void NetThread::add(Client* client) {
  clients_.insert(client);
  if (!ticking_) { arm(); }
}

void NetThread::remove(Client* client) {
  clients_.erase(client);
  leaving_.erase(client);
  tell_if_empty();
}

void NetThread::arm() {
  ticking_ = true;
  ticker_.expires_after(tick_interval(limits()));
  ticker_.async_wait([weak = weak_from_this()](boost::system::error_code cancelled) {
    if (const auto self = weak.lock(); self && !cancelled) { self->tick_from(nullptr, SteadyClock::now()); }
  });
}

void NetThread::tick_from(Client* first, SteadyClock::time_point begun) {
  const auto now = SteadyClock::now();
  const std::size_t count_max =
      ticked_in_a_turn(clients_.size(), first == nullptr ? SteadyClock::duration{} : now - begun);
  auto next = clients_.lower_bound(first);
  for (std::size_t count = 0; next != clients_.end() && count < count_max; ++count) {
    (*next++)->tick(now);  // may destroy this client, but no other
  }
  if (next != clients_.end()) {
    ticker_.expires_after(kTickPause);
    ticker_.async_wait([weak = weak_from_this(), rest = *next, begun](boost::system::error_code) {
      if (const auto self = weak.lock()) { self->tick_from(rest, begun); }
    });
    return;
  }
  for (const auto& task : tick_tasks_) { task(); }
  server_->rates.forget_idle(now);
  ticking_ = false;
  if (!clients_.empty()) { arm(); }
}

std::shared_ptr<const NodeStatus> NetThread::known_status() const {
  const bool is_fresh = status_ && !status_->epoch.empty() && SteadyClock::now() - status_at_ <= kStatusAgeMax;
  return is_fresh ? status_ : nullptr;
}

asio::awaitable<std::shared_ptr<const NodeStatus>> NetThread::status() {
  if (!known_status()) {
    auto status = co_await gateway().call(&Node::status);
    status_ = std::make_shared<const NodeStatus>(std::move(status));
    status_at_ = SteadyClock::now();
  }
  co_return status_;
}

void NetThread::send_away(Destinations to) {
  begin_leaving(std::move(to), kLeavingTimeOfDrain);
}

void NetThread::drain(Destinations to, std::move_only_function<void()> empty) {
  draining_ = true;
  empty_ = std::move(empty);
  begin_leaving(std::move(to), kLeavingTimeOfStop);
  tell_if_empty();
}

void NetThread::begin_leaving(Destinations to, std::chrono::milliseconds within) {
  departures_.set_destinations(std::move(to));
  leaving_ = clients_;
  leavers_per_step_ =
      std::max(kLeaversPerStepMin, 1 + (leaving_.size() / static_cast<std::size_t>(within / kLeavingStep)));
  tell_next_leavers();
}

void NetThread::tell_next_leavers() {
  for (std::size_t count = 0; count < leavers_per_step_ && !leaving_.empty(); ++count) {
    Client* const client = leaving_.extract(leaving_.begin()).value();
    draining_ ? client->drain() : client->send_away();
  }
  if (leaving_.empty()) { return; }
  leaving_timer_.expires_after(kLeavingStep);
  leaving_timer_.async_wait([weak = weak_from_this()](boost::system::error_code cancelled) {
    if (const auto self = weak.lock(); self && !cancelled) { self->tell_next_leavers(); }
  });
}

void NetThread::kill_all() {
  // No client destroys another one.
  const std::vector<Client*> clients(clients_.begin(), clients_.end());
  for (Client* const client : clients) { client->kill(); }
}

void NetThread::tell_if_empty() {
  if (draining_ && clients_.empty() && empty_) { std::exchange(empty_, nullptr)(); }
}

}  // namespace weir::broker
