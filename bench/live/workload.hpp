// Who subscribes to what, and what an event says. Values only.
//
// A stream is the events of one topic or key. Subscription s belongs to connection s % connections, and follows stream
// s; in the hot shapes, all follow stream 0. Streams from streams() on have no subscriber.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace weir::bench::live {

using Clock = std::chrono::steady_clock;

inline constexpr std::size_t kPayloadSize = 128;
/// A payload has six hex digits for its stream.
inline constexpr std::size_t kStreamsMax = std::size_t{1} << 24U;
/// Events for nobody are spread over so many topics.
inline constexpr std::size_t kUnreadStreams = 1009;

enum class Shape {
  hot,       ///< one topic for all
  tagged,    ///< the same, and each event has a header; only for weir
  filtered,  ///< the same, and all subscribers filter by that header; only for weir
  keyed,     ///< one topic, in which each stream has its key; only for weir
  own,       ///< ROOT/USER/N; a connection's fifth subscription is ROOT/USER/orders/*
  wide,      ///< the same, but the pattern is ROOT/orders/*/USER
  any_level  ///< ROOT/USER/N/STREAM; in every fifth subscription, one of the four levels is a wildcard
};

struct Workload {
  /// The first level of all topics, so that several generators can share a server.
  std::string root;
  Shape shape = Shape::hot;
  std::size_t connections = 1;
  std::size_t subscriptions = 1;

  [[nodiscard]] bool has_header() const { return shape == Shape::tagged || shape == Shape::filtered; }
  [[nodiscard]] bool is_hot() const { return shape == Shape::hot || has_header(); }
  [[nodiscard]] std::size_t streams() const { return is_hot() ? 1 : subscriptions; }
  [[nodiscard]] std::size_t stream_of(std::size_t subscription) const { return is_hot() ? 0 : subscription; }
  [[nodiscard]] std::size_t subscribers_per_stream() const { return subscriptions / streams(); }
  /// Its place among the subscriptions of its connection, from 0.
  [[nodiscard]] std::size_t slot_of(std::size_t subscription) const { return subscription / connections; }

  [[nodiscard]] std::string topic(std::size_t stream) const;
  /// What its subscribers ask for: the topic, or a pattern that matches no other topic of this workload.
  [[nodiscard]] std::string selector(std::size_t stream) const;
};

/// What a payload says about itself.
struct Stamp {
  std::size_t stream = 0;
  /// Counts the events of the stream, from 0.
  std::uint32_t sequence = 0;
  Clock::time_point due;
};

/// JSON of kPayloadSize bytes: the stamp, and text that compresses to a half.
[[nodiscard]] std::string make_payload(const Stamp& stamp);
/// Finds the stamp in a message of any protocol; nullopt if the message is no event.
[[nodiscard]] std::optional<Stamp> find_stamp(std::string_view message);

}  // namespace weir::bench::live
