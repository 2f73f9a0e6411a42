#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/client.hpp"
#include "clients/cpp/filter.hpp"

/// Reads stored events a page at a time, in either direction.
namespace weir::client {

enum class PageOrder : std::uint8_t { asc, desc };

struct PageOptions {
  /// An offset, a time, or EventPage::next. Empty: the oldest event, or for PageOrder::desc the newest.
  std::string from = {};
  PageOrder order = PageOrder::asc;
  std::uint64_t limit = 1000;  ///< a page may end before that, as it does at 1 MiB
  std::string key = {};        ///< only events with this key; empty: all
  /// Only this partition. In a topic that has several, an offset in `from` or `until` needs it.
  std::optional<std::uint32_t> partition = {};
  bool linearizable = false;  ///< the default, unless ClientOptions::on_stale is set
  Payload payload = Payload::shown;
  EventFilter filter = {};      ///< `key` counts as one of its keys; repeat both for each page
  std::string until = {};       ///< the last offset, cursor or time to read
  std::uint64_t max_bytes = 0;  ///< of payload; 0: the broker's default
  /// If no event exists yet, wait for one. It must be shorter than ClientOptions::answer_timeout.
  std::chrono::milliseconds wait{0};
  std::uint64_t min_position = 0;  ///< only a member that has applied this position responds
  bool accepts_stale = false;      ///< read one member's replica, which needs no majority; not with `linearizable`
};

struct EventPage {
  std::vector<ReceivedEvent> events;
  std::string next;        ///< the `from` of the next page in the same direction
  bool is_last = false;    ///< no further event exists now in that direction
  bool is_closed = false;  ///< the topic has had its last event
  /// Of one topic or partition that is read forward: the offset at which the read continues. On the last page, that is
  /// the topic's next offset, for Batch::expect, even if its events were removed.
  std::optional<std::uint64_t> next_offset = {};
  bool is_stale = false;  ///< its member may lack events, so `is_last` only means the end of that member's data
};

/// A topic that does not exist is empty. Forward, events that were removed unread are the problem `gap`.
[[nodiscard]] Result<EventPage> read(Client& client, std::string_view pattern, const PageOptions& options = {});

struct DelayedEvent {
  ReceivedEvent event;  ///< without an offset and a cursor
  std::string due;      ///< RFC 3339
};

struct DelayedPage {
  std::uint64_t count = 0;  ///< all that wait in the topic
  std::vector<DelayedEvent> events;
  std::string next;  ///< the `after` of the next page; empty: there is none
};

struct DelayedOptions {
  std::string after = {};
  std::uint64_t limit = 100;
};

/// Lists the delayed events that wait in a topic.
[[nodiscard]] Result<DelayedPage> list_delayed(Client& client, std::string_view topic,
                                               const DelayedOptions& options = {});

}  // namespace weir::client
