// The delivery loop of one connection, for WebSocket, server-sent events and ndjson alike. Each subscription reads by
// cursor until it has caught up. From then on, events are pushed to it, until it is slow or out of credit and reads by
// cursor again (docs/design/reading.md#live-delivery). Runs on the connection's net thread.
#pragma once

#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "broker/http/connection/http_subscription.hpp"

namespace weir::broker::http {

class Feed;
class Feeds;

/// What the loop needs of a connection. Each function may remove feeds, but must not destroy the loop.
class FeedTransport {
 public:
  virtual ~FeedTransport() = default;
  /// Counts what waits for the client. Call Feeds::resume() when some of it has gone.
  [[nodiscard]] virtual QueueShare& queued() = 0;
  /// How much of these events may be queued.
  [[nodiscard]] virtual Room room_for(std::span<const ReadEvent> /*events*/) { return queued().room(); }
  /// Encodes and sends a step. Step::renews_cursor says whether `caught-up` follows its events.
  virtual void send(const Feed& feed, const Step& step) = 0;
  /// The feed has ended with this failure, and is removed already.
  virtual void fail(const Feed& feed, const Failure& failure) = 0;
  /// Whether a feed keeps its place and tries again while the bucket does not give its next events.
  [[nodiscard]] virtual bool waits_for_bucket() { return true; }
  /// A step is about to be sent (LiveRouter::Member::prefetch).
  virtual void prefetch() const {}
};

/// One subscription of a connection.
class Feed final : public LiveRouter::Member, public std::enable_shared_from_this<Feed> {
 public:
  Feed(Feeds& feeds, std::uint64_t sid, std::optional<std::uint64_t> credit)
      : feeds_(feeds), sid_(sid), credit_(credit) {}

  [[nodiscard]] std::uint64_t sid() const { return sid_; }
  /// Null until the feed is open.
  [[nodiscard]] const HttpSubscription* subscription() const { return subscription_.get(); }
  [[nodiscard]] bool is_removed() const { return is<Removed>(); }

 private:
  friend class Feeds;

  /// It is not open yet, or Feeds is about to choose its next state.
  struct Idle {};
  /// It has more to read, and waits for its turn and for room in the client's queue.
  struct Queued {
    std::list<Feed*>::iterator place;  ///< in Feeds::queue_
  };
  struct Reading {};
  /// It has caught up, and the router pushes events to it.
  struct Live {};
  /// It has caught up, but events cannot be pushed to it.
  struct Watching {
    std::unique_ptr<Gateway::Watch> watch;
  };
  struct AwaitingBucket {
    std::unique_ptr<boost::asio::steady_timer> retry;
  };
  /// Nothing is read: the log is the buffer.
  struct AwaitingCredit {};
  struct Removed {};
  /// Only Feeds::enter() changes it.
  using State = std::variant<Idle, Queued, Reading, Live, Watching, AwaitingBucket, AwaitingCredit, Removed>;

  template <class Wanted>
  [[nodiscard]] bool is() const {
    return std::holds_alternative<Wanted>(state_);
  }
  [[nodiscard]] bool awaits_events() const { return is<Live>() || is<Watching>(); }
  Position push(const Pushed& pushed) override;
  void prefetch(int distance) const override;

  Feeds& feeds_;  ///< gone once the feed is removed
  const std::uint64_t sid_;
  std::optional<std::uint64_t> credit_;  ///< events it may still send; none: only the queue limits it
  std::shared_ptr<HttpSubscription> subscription_;
  State state_;
  bool was_caught_up_ = false;  ///< at its last step
};

class Feeds {
 public:
  /// How much one step has at most, and where it may end.
  struct StepLimits {
    ReadTurns::Size size;
    BatchEnd end = BatchEnd::anywhere;
  };

  /// `thread` and `transport` outlive this object.
  Feeds(NetThread& thread, FeedTransport& transport, StepLimits limits)
      : thread_(thread), transport_(transport), limits_(limits), is_stale_(thread.departures().is_stale()) {}
  ~Feeds() { clear(); }
  Feeds(const Feeds&) = delete;
  Feeds& operator=(const Feeds&) = delete;

  /// Takes the sid, which must be free. The feed sends nothing until it is open.
  std::shared_ptr<Feed> add(std::uint64_t sid, std::optional<std::uint64_t> credit);
  /// Its first step is sent in a later turn. The subscription forgets its start.
  void open(Feed& feed, std::shared_ptr<HttpSubscription> subscription);
  void add_credit(Feed& feed, std::uint64_t count);
  /// Nothing more of it is sent. `feed` is destroyed unless the caller shares it.
  void remove(Feed& feed);
  void clear();

  [[nodiscard]] Feed* find(std::uint64_t sid) const;
  [[nodiscard]] const std::map<std::uint64_t, std::shared_ptr<Feed>>& all() const { return feeds_; }
  [[nodiscard]] std::size_t open_count() const { return open_count_; }
  [[nodiscard]] std::vector<SubscriptionInfo> describe() const;

  /// Continues with the feeds that wait for room.
  void resume();
  /// Moves the cursors of live feeds to where their thread is.
  void keep_up();
  /// Call once a heartbeat. Repeats `caught-up` for those whose filter has passed over events.
  void renew_cursors();
  /// Call with each tick. Repeats `caught-up` when the node has turned stale or current. True: the client must be sent
  /// away, as a feed waits for events that this node may lack.
  [[nodiscard]] bool watch_staleness(SteadyClock::time_point now);
  /// The members of `caught-up`, as JSON without braces.
  [[nodiscard]] std::string caught_up(std::string_view cursor) const;

 private:
  friend class Feed;

  /// Releases what the feed's present state holds: its place in the queue, its read or its channel.
  void enter(Feed& feed, Feed::State state);
  /// Reads in the feed's next turn, or queues it if the client has no room.
  void request_read(Feed& feed);
  void enqueue(Feed& feed);
  void read(Feed& feed, ReadTurns::Place place);
  void finish_read(Feed& feed, std::expected<Step, Failure> step);
  /// Lets the core read on while `step` is encoded and sent, if there is room for both.
  void read_ahead(Feed& feed, const Step& step);
  void wait_for_bucket(Feed& feed);
  void wait_for_events(Feed& feed);

  void push(Feed& feed, const Pushed& pushed);
  /// As much of `pushed` as one step and the feed's credit allow.
  [[nodiscard]] Pushed first_part(const Feed& feed, const Pushed& pushed) const;
  /// The feed has not taken all of `pushed`, or its channel has ended.
  void fall_behind(Feed& feed, const Pushed& pushed);

  void send(Feed& feed, Step step);

  NetThread& thread_;
  FeedTransport& transport_;
  const StepLimits limits_;
  std::map<std::uint64_t, std::shared_ptr<Feed>> feeds_;
  std::list<Feed*> queue_;  ///< have more to read, and take turns to fill the client's queue
  std::size_t read_count_ = 0;
  std::size_t open_count_ = 0;
  SteadyClock::time_point opened_at_;  ///< of the first of the open feeds
  bool is_stale_;                      ///< as the client is told
};

}  // namespace weir::broker::http
