// What the connections of one net thread share: their list, the clock that enforces their deadlines, a recent copy of
// the node's status. Everything runs on that net thread, except the constructor.
#pragma once

#include <atomic>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/state/tables/kafka/kafka_configs.hpp"
#include "broker/core/state/tables/topics/senders.hpp"
#include "broker/runtime/log_rate.hpp"
#include "broker/service/access/credentials.hpp"
#include "broker/service/certificates.hpp"
#include "broker/service/gateway.hpp"
#include "broker/service/metrics/metrics.hpp"
#include "broker/service/quota/memory_budget.hpp"
#include "broker/service/quota/rate_limiter.hpp"
#include "broker/service/quota/throttle.hpp"
#include "broker/service/thread/connection_info.hpp"
#include "broker/service/thread/departures.hpp"
#include "broker/service/thread/live_lane.hpp"
#include "broker/service/thread/read_turns.hpp"
#include "broker/service/thread/service_config.hpp"

namespace weir::broker {

using SteadyClock = std::chrono::steady_clock;

class NetThread;

/// One for the whole service; outlives all threads.
struct ServiceState {
  ServiceState(ServiceConfig service_config, Gateway& node);
  const ServiceConfig config;  ///< as it was at the start; see NetThread::limits()
  Gateway& gateway;
  ServiceMetrics metrics;
  MemoryBudget budget;
  FairPool subscriptions;  ///< the memory that open streams hold while nothing is queued for them
  Throttle throttle;
  RateLimiter rates;
  LogRate failure_lines;  ///< see audit.hpp
  LogRate denial_lines;
  LogRate drop_lines;                                        ///< of WebSockets
  LogRate refused_event_lines{5, std::chrono::seconds{60}};  ///< a shipper may send a bad line with every request
  /// Begins at the time of day in µs, so that no number is used again after a restart.
  std::atomic<std::uint64_t> connection_numbers;
  std::vector<std::weak_ptr<NetThread>> threads;  ///< complete before a port is open
  boost::asio::thread_pool offload{1};            ///< see offload.hpp
};

/// A connection, as its thread sees it, in whatever protocol.
class Client {
 public:
  virtual ~Client() = default;
  /// Checks the client's deadlines. Called at least as often as the shortest time limit requires.
  virtual void tick(SteadyClock::time_point now) = 0;
  /// This node is out of service: end the client's streams with a goaway.
  virtual void send_away() = 0;
  /// The server is stopping: the same, and end as soon as nothing is in progress.
  virtual void drain() = 0;
  /// End now.
  virtual void kill() = 0;
  [[nodiscard]] virtual std::uint64_t number() const = 0;
  [[nodiscard]] virtual ConnectionInfo describe() const = 0;
};

class NetThread : public std::enable_shared_from_this<NetThread> {
 public:
  NetThread(std::size_t number, boost::asio::io_context& net, std::shared_ptr<ServiceState> server);

  /// Its place in Service::threads().
  [[nodiscard]] std::size_t number() const { return number_; }
  [[nodiscard]] boost::asio::io_context& net() { return net_; }
  [[nodiscard]] boost::asio::any_io_executor executor() { return net_.get_executor(); }
  [[nodiscard]] ServiceState& server() { return *server_; }
  [[nodiscard]] const ServiceState& server() const { return *server_; }
  [[nodiscard]] const std::shared_ptr<ServiceState>& server_ptr() { return server_; }
  [[nodiscard]] const HttpLimits& limits() const { return limits_; }
  void set_limits(const HttpLimits& limits) { limits_ = limits; }
  [[nodiscard]] Gateway& gateway() { return server_->gateway; }
  [[nodiscard]] PublishLane& lane() { return *lane_; }
  [[nodiscard]] ServiceMetrics& metrics() { return server_->metrics; }
  [[nodiscard]] const Log* log() const { return server_->config.log; }

  void add(Client* client);
  /// Called by the client's destructor.
  void remove(Client* client);
  [[nodiscard]] const std::set<Client*>& clients() const { return clients_; }
  /// Runs `task` after each tick of the clients.
  void on_tick(std::function<void()> task) { tick_tasks_.push_back(std::move(task)); }
  /// One turn of the tick that has `begun`: for some clients from `first` on, which may have ended. Null begins a tick.
  /// The thread's timer calls it.
  void tick_from(Client* first, SteadyClock::time_point begun);

  [[nodiscard]] LiveLane& live() { return *live_; }
  [[nodiscard]] const std::shared_ptr<ReadTurns>& turns() { return turns_; }

  /// Who may use the broker. Open streams and waits of a caller who no longer may end with the next tick.
  [[nodiscard]] Credentials& credentials() { return credentials_; }

  /// What topics say of their senders, as far as this node has applied it.
  [[nodiscard]] const SenderTable& senders() const { return *senders_; }
  void set_senders(std::shared_ptr<const SenderTable> table) { senders_ = std::move(table); }
  /// The same for Kafka's configs. Never null.
  [[nodiscard]] const std::shared_ptr<const KafkaConfigTable>& kafka_configs() const { return kafka_configs_; }
  void set_kafka_configs(std::shared_ptr<const KafkaConfigTable> table) { kafka_configs_ = std::move(table); }

  /// How new connections are encrypted. Connections that are open keep what they began with.
  [[nodiscard]] const Encryption& encryption() const { return encryption_; }
  void set_encryption(Encryption encryption) { encryption_ = std::move(encryption); }
  /// For calls to other members over HTTPS. A node with a plain port trusts the CAs of this machine.
  [[nodiscard]] const tls::Context& member_trust() {
    if (encryption_.members) { return *encryption_.members; }
    if (!machine_trust_) { machine_trust_ = tls::client_context({}).value(); }
    return *machine_trust_;
  }

  /// The node's status, at most kStatusAgeMax old.
  boost::asio::awaitable<std::shared_ptr<const NodeStatus>> status();
  /// The same if nobody has to be asked for it, else null.
  [[nodiscard]] std::shared_ptr<const NodeStatus> known_status() const;

  [[nodiscard]] bool draining() const { return draining_; }
  [[nodiscard]] Departures& departures() { return departures_; }
  /// Ends the streams that are open now, a few at a time. Later requests are served as before.
  void send_away(Destinations to);
  /// `empty` runs when no connection is left.
  void drain(Destinations to, std::move_only_function<void()> empty);
  void kill_all();

 private:
  void arm();
  /// Tells all present clients to leave, within this time.
  void begin_leaving(Destinations to, std::chrono::milliseconds within);
  void tell_next_leavers();
  void tell_if_empty();

  const std::size_t number_;
  boost::asio::io_context& net_;
  std::shared_ptr<ServiceState> server_;
  HttpLimits limits_;
  std::shared_ptr<PublishLane> lane_;
  std::set<Client*> clients_;  ///< in order, so that a tick can go on where its last turn ended
  std::shared_ptr<LiveLane> live_;
  std::shared_ptr<ReadTurns> turns_;
  Credentials credentials_;
  std::shared_ptr<const SenderTable> senders_ = std::make_shared<const SenderTable>();
  std::shared_ptr<const KafkaConfigTable> kafka_configs_ = std::make_shared<const KafkaConfigTable>();
  Encryption encryption_;
  tls::SharedContext machine_trust_;  ///< loaded on first use
  boost::asio::steady_timer ticker_;
  std::vector<std::function<void()>> tick_tasks_;
  bool ticking_ = false;
  std::shared_ptr<const NodeStatus> status_;
  SteadyClock::time_point status_at_;
  bool draining_ = false;
  Departures departures_;
  std::set<Client*> leaving_;  ///< of clients_; not told yet
  std::size_t leavers_per_step_ = 0;
  boost::asio::steady_timer leaving_timer_;
  std::move_only_function<void()> empty_;
};

}  // namespace weir::broker
