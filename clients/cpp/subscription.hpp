#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "clients/cpp/cluster_socket.hpp"
#include "clients/cpp/filter.hpp"

namespace weir::client {

/// The topic of a subscription was removed. If its name is used again, offsets may begin again at 0.
struct Removed {
  std::string topic;
  std::string cause;  ///< "deleted" or "expired"
};

/// Events were removed. The subscription may never have had them, and may be told twice.
struct Retracted {
  std::string topic = {};
  std::uint32_t partition = 0;
  std::vector<std::uint64_t> offsets = {};
  std::vector<std::uint64_t> positions = {};  ///< one for each offset
  std::string cursor = {};
  bool has_partitions = false;
};

struct SubscribeOptions {
  std::string pattern;  ///< a topic or a pattern
  std::string from;     ///< like `from=` in docs/api.md, such as "earliest" or "state"; empty: latest
  Payload payload = Payload::shown;
  /// How long to look for a broker: at the start, and after a subscription was lost.
  std::chrono::milliseconds connect_for{10'000};
  std::chrono::milliseconds reconnect_for{60'000};
  /// Read only this partition of a topic. If that has several, an offset in `from` or `until` needs it, but for
  /// `from` "0".
  std::optional<std::uint32_t> partition = {};
  /// The last offset, cursor or time to read. "latest": the last event that exists at the start.
  std::string until = {};
  /// Without `until`, a subscription to one topic finishes after the event that closes it. False: it stays open.
  bool ends_with_topic = true;
  /// For a subscription to one topic: called by `next`, in order with the notices. The subscription
  /// continues, and unread events are a Gap.
  std::function<void(const Removed&)> on_removed = {};
  /// A connection on which nothing arrives for so long, despite a ping, is lost.
  std::chrono::milliseconds idle_timeout = WebSocket::kIdleTimeout;
  EventFilter filter = {};
  /// If set, the subscription follows removals: `next` calls this in order with the notices, whatever the filter is,
  /// and `on_removed` also for the topics of a pattern. If it may have missed one, it gets a Gap.
  std::function<void(const Retracted&)> on_retracted = {};
  /// Follow one member's replica, which needs no majority. By default, the first CaughtUp comes after all events that
  /// were acknowledged before the subscription began.
  bool accepts_stale = false;
};

/// The connection was lost; the subscription reconnects by itself.
struct Lost {
  std::string why;
};

/// The subscription is connected again and continues after `cursor`.
struct Resumed {
  std::string cursor;
  std::string server;
  std::optional<std::uint64_t> missed;  ///< 0 unless a Gap follows; nothing: a gap of unknown size
};

/// Everything stored so far has been delivered.
struct CaughtUp {
  std::string cursor;
  bool is_stale = false;  ///< only what its member has, which may lack events
};

/// Events are missing. The holes that compaction leaves in a topic's offsets are no gap.
struct Gap {
  std::optional<std::uint64_t> missed;  ///< nothing: their number is unknown
  std::string detail;                   ///< names the events, the topic and the cause
  /// "retention", "deleted", "expired", "compaction", "unknown", or "removals" for `on_retracted`.
  std::string cause = {};
};

using Notice = std::variant<ReceivedEvent, Lost, Resumed, CaughtUp, Gap>;

/// One subscription over WebSocket that survives the death of its broker: it connects to another member and asks for
/// what follows the last cursor it has seen. Positions must rise; an event that was seen before is dropped and counted.
/// The broker's credit limits what is under way; only the current message is queued here. One thread at a time.
/// A JWT that ClientOptions::token_file or token_callback renews is replaced on the open connection; when a token ends
/// all the same, it resumes with the next one. After
/// fork(), the child resumes on a connection of its own.
class Subscription {
 public:
  /// Connects at the first call of `next`.
  Subscription(ClientOptions client, SubscribeOptions options);
  /// Begins with that client's options, cluster and current member.
  Subscription(const Client& like, SubscribeOptions options);

  /// Returns what happened next, or nothing within `timeout` (one connection attempt may make it longer). An error ends
  /// the subscription. Handle Gap: it is the only sign that events are lost.
  [[nodiscard]] Result<std::optional<Notice>> next(std::chrono::milliseconds timeout);

  /// Connects and returns is_subscribed() as soon as that is true, or after `timeout`. It takes no notice from `next`.
  /// From then on, no event that is published can be missed. An error ends the subscription.
  [[nodiscard]] Result<bool> wait_subscribed(std::chrono::milliseconds timeout);
  /// True from the broker's confirmation until the connection is lost.
  [[nodiscard]] bool is_subscribed() const { return socket_ && !answer_by_; }

  /// True once the broker has said that everything up to `until`, or all of a closed topic, was sent, and `next` has
  /// returned it. From then on, `next` returns nothing: at once with `until`, and otherwise after its timeout.
  [[nodiscard]] bool is_finished() const { return is_all_sent_ && pending_.empty(); }

  /// "Everything up to here has been seen"; empty before the first answer.
  [[nodiscard]] const std::string& cursor() const { return cursor_; }
  /// How many events a broker sent again, and `next` did not return.
  [[nodiscard]] std::uint64_t duplicates_dropped() const { return duplicates_dropped_; }

 private:
  Result<bool> step(Deadline deadline);
  Result<void> on_quiet();
  Result<void> renew_token();
  Result<void> connect(Deadline deadline);
  Result<void> subscribe();
  Result<void> subscribe_behind_barrier();
  Result<void> find_latest();
  [[nodiscard]] std::string until_now() const;
  [[nodiscard]] Deadline give_up_at() const;
  [[nodiscard]] Deadline wait_until(Deadline deadline) const;
  Result<void> send(std::string_view frame);
  Result<void> on_lost(std::string why);
  Result<void> handle(const std::string& frame);
  Result<void> on_error_frame(std::string_view frame);
  Result<void> on_event(const std::string& frame);
  Result<void> on_gap(const std::string& frame);
  Result<void> on_retracted(const std::string& frame);
  void finish_resuming(std::optional<std::uint64_t> missed);
  Result<void> give_credit();
  Result<void> advance(const std::string& cursor);
  [[nodiscard]] std::string subscribe_frame() const;

  SubscribeOptions options_;
  Result<std::string> filter_members_;
  ClusterSocket socket_;
  struct Renewal {
    std::string token;
    Deadline sent_at;
  };
  std::optional<Renewal> renewal_;              // `auth` was sent, its `ack` has not come
  Deadline renewal_look_at_ = Deadline::max();  // when to look for a new token
  bool names_consistency_ = true;               // false once the connection's broker has refused that
  bool was_subscribed_ = false;
  bool is_all_sent_ = false;
  std::optional<Deadline> began_at_;  // of the first connection
  std::deque<Notice> pending_;        // at most a few: those of one frame, taken before the next is read
  std::string cursor_;
  std::optional<std::uint64_t> position_;  // of cursor_
  bool resuming_ = false;                  // reconnected, and no frame has shown yet whether events are missing
  Deadline resumed_at_;                    // when `subscribed` came; valid while resuming_
  std::optional<Deadline> answer_by_;      // `sub` was sent, `subscribed` has not come
  std::optional<Deadline> lost_at_;        // when the subscription was lost
  std::uint64_t uncredited_ = 0;
  std::uint64_t duplicates_dropped_ = 0;
};

}  // namespace weir::client
