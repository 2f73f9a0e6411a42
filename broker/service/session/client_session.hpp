// One client connection as the service sees it, in whatever protocol: its principal, its quotas, and the one way in for
// its writes. Runs on the connection's net thread. Must be owned by a shared_ptr.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/service/access/visitor.hpp"
#include "broker/service/failure.hpp"
#include "broker/service/quota/write_window.hpp"
#include "broker/service/session/fair_client.hpp"
#include "broker/service/thread/net_thread.hpp"
#include "broker/service/write/write_content.hpp"

namespace weir::broker {

class ClientSession : public std::enable_shared_from_this<ClientSession> {
 public:
  using Done = std::move_only_function<void(Written)>;

  /// The listener makes one for each connection, which counts against the limits until this object is destroyed.
  ClientSession(std::shared_ptr<NetThread> thread, const boost::asio::ip::tcp::socket& socket);
  ~ClientSession();
  ClientSession(const ClientSession&) = delete;
  ClientSession& operator=(const ClientSession&) = delete;

  [[nodiscard]] const std::shared_ptr<NetThread>& thread() const { return thread_; }
  /// Nobody is admitted at first. The protocol passes the client's token on to it (access/authentication.hpp).
  [[nodiscard]] Visitor& visitor() { return visitor_; }
  [[nodiscard]] const Caller& caller() const { return visitor_.caller(); }
  [[nodiscard]] FairClient& fair() { return fair_; }

  [[nodiscard]] std::uint64_t number() const { return origin_.number; }
  [[nodiscard]] const boost::asio::ip::tcp::endpoint& address() const { return origin_.address; }
  /// The session counts the events that come in, and the protocol the rest.
  [[nodiscard]] Traffic& traffic() { return traffic_; }
  /// `protocol` is a literal. The protocol adds its subscriptions.
  [[nodiscard]] ConnectionInfo describe(std::string_view protocol, std::uint64_t queued_bytes) const;
  /// Counts and logs that this client has reached a limit.
  void report(Limit limit, std::string_view detail = {});
  /// The same, if a limit has caused this refusal. write() itself reports the limits of the cluster's tables.
  void report(const Failure& failure);
  /// Reports that the connection is beyond the limits (FairClient::seat()), and returns what the client is told.
  Failure refuse_connection();
  /// Call it at each tick. True, once: the connection must close, because other principals need its capacity.
  [[nodiscard]] bool must_yield();

  /// Authenticates the principal, authorizes the write, takes its quota, and hands it to the lane. Writes reach the log
  /// in the order of the calls; record batches do so even while the leader changes. `done` runs later, and need not
  /// keep this object alive.
  void write(WriteContent content, WriteOptions options, Done done);
  /// The same for one valid event, which is copied. That costs less than a request of its own. `expected`: the
  /// topic's next offset, if that matters.
  void publish(const wire::EventView& event, std::optional<Offset> expected, WriteOptions options, Done done);
  /// Like write(), for a caller that does not wait for the outcome: the write holds its quota beyond release().
  void write_unacknowledged(WriteRequest request, WriteOptions options);

  /// For the wants of a claim, and for giving back a lease that nobody got. The caller has authorized the claim. It
  /// takes no quota and does not count as in flight, as it may wait long.
  void write_for_claim(wire::GroupChange change, WriteOptions options, PublishLane::Done done);

  /// Takes the quota ahead of write(), for a request that is expensive to decode: an overloaded node then refuses it
  /// cheaply. Until release(), writes take no quota of their own.
  [[nodiscard]] Decision reserve(std::size_t bytes);
  /// Asks the rate limit and the throttle ahead of write(), for a request with events that is not parsed yet. It may be
  /// called again when more of the request's size is known. Until release(), the throttle neither refuses writes nor
  /// pauses reading.
  [[nodiscard]] Decision announce(std::size_t bytes);

  struct Screened {
    wire::PublishView events;                    ///< with the source that `pub-self:` sets
    std::map<std::uint32_t, Failure> forbidden;  ///< by ordinal
  };
  /// For events that succeed or fail one by one, which may take several writes: authorizes each, and charges the rate
  /// limit once for all. Until release(), only those that are not forbidden may be written.
  static boost::asio::awaitable<std::expected<Screened, Failure>> screen(std::shared_ptr<ClientSession> self,
                                                                         wire::PublishView events,
                                                                         std::uint32_t timeout_ms);
  /// Ends reserve(), announce() and screen().
  void release();

  /// The caller has `pub-self:` or a rate limit, so a write may fail even though its topic was authorized.
  [[nodiscard]] bool is_restricted() const;
  /// If the rate limit has refused a write since the last call, when to retry that; else 0.
  [[nodiscard]] std::uint32_t take_rate_refusal_ms() { return std::exchange(rate_refusal_ms_, 0); }

  /// Writes whose `done` has not run yet.
  [[nodiscard]] std::size_t in_flight() const { return in_flight_; }
  /// Backpressure for protocols that pipeline: while this is true, read nothing more until a `done` or `resume` has
  /// run. A client that has its share is thus slowed down rather than refused.
  [[nodiscard]] bool is_saturated() const;
  /// `resume` runs when the throttle lets the connection go on. Whoever it refers to must reset it before its end.
  void on_resume(std::function<void()> resume);

  /// The connection is ahead of its share of the rate. Protocols without on_resume() then await wait_for_turn().
  [[nodiscard]] bool is_throttled() const { return is_throttled_; }
  /// Takes at most Throttle::kWaitMax.
  static boost::asio::awaitable<void> wait_for_turn(std::weak_ptr<ClientSession> session);

 private:
  struct Origin {
    std::uint64_t number = 0;
    std::uint64_t since_ms = 0;
    boost::asio::ip::tcp::endpoint address = {};
  };
  struct Deferred {
    WriteRequest request;
    WriteOptions options;
    Done done;
  };

  /// Deferred writes continue in order, once this node knows whether they need tokens, and whether they need keys.
  static boost::asio::awaitable<void> resume(std::shared_ptr<ClientSession> self, std::uint32_t timeout_ms);
  void defer(Deferred write);
  void submit(WriteRequest request, WriteOptions options, Done done);
  [[nodiscard]] Decision admit(WriteRequest& request);
  [[nodiscard]] Decision admit(const wire::EventView& event);
  /// Charges the throttle for events, as far as they were not announced.
  [[nodiscard]] Decision pay(std::size_t bytes);
  [[nodiscard]] Decision admit_and_charge(std::size_t bytes);
  [[nodiscard]] Decision refuse_for_throttle(Failure failure);
  void charge(std::size_t bytes);
  void pause_reading();
  /// How much longer the connection waits before it looks again; zero: it may go on.
  [[nodiscard]] SteadyClock::duration next_pause(SteadyClock::time_point began);
  [[nodiscard]] Throttle& throttle() { return thread_->server().throttle; }
  [[nodiscard]] bool must_defer() const;
  [[nodiscard]] PublishLane::Sender sender() const { return {.connection = origin_.number, .in_flight = in_flight_}; }
  /// Takes the quota of a write, and returns what gives it back before it calls `done`. `table`: the limit that is
  /// reported if the cluster has no capacity for the write.
  [[nodiscard]] PublishLane::Done holding_quota(std::size_t bytes, std::optional<Limit> table, Done done);
  void report(const wire::Refused& refused, Limit table);
  void fail(Failure failure, Done done);

  // In client_restrictions.cpp:
  /// True if the request is allowed only where topics are not compacted, which only the core knows.
  [[nodiscard]] bool may_lack_keys(const WriteRequest& request) const;
  static boost::asio::awaitable<Decision> require_keys(std::shared_ptr<ClientSession> self, wire::PublishView events);
  [[nodiscard]] Decision set_own_source(WriteRequest& request) const;
  [[nodiscard]] bool has_rate() const { return caller() && caller()->rate.is_limited(); }
  /// How long the caller may publish nothing at all.
  [[nodiscard]] SteadyClock::duration rate_wait() const;
  [[nodiscard]] Decision check_rate() const;
  [[nodiscard]] Decision pay_rate(RateLimiter::Cost cost);
  [[nodiscard]] Decision pay_rate(const wire::PublishView& events);

  std::shared_ptr<NetThread> thread_;
  Visitor visitor_;
  Traffic traffic_;
  Origin origin_;
  FairClient fair_;
  Throttle::Account account_;
  std::optional<std::size_t> announced_bytes_;  ///< that no write has used yet
  bool is_throttled_ = false;
  bool is_screened_ = false;
  bool is_paced_ = false;  ///< a pause also waits for the rate limit, as Kafka's clients expect
  std::uint32_t rate_refusal_ms_ = 0;
  std::function<void()> resume_;
  std::size_t in_flight_ = 0;
  WriteWindow window_;  ///< counts those that took quota of their own
  std::vector<Deferred> deferred_;
  SharedPipeline pipeline_;  ///< of Kafka's record batches; null until there is one
};

}  // namespace weir::broker
