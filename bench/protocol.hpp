// The protocols of a bench: how requests are written and answers are read, with one pair of classes per protocol. Bytes
// in, bytes out; no sockets. One thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "bench/events.hpp"
#include "bench/options.hpp"
#include "bench/topics.hpp"
#include "clients/cpp/endpoint.hpp"

namespace weir::bench {

/// How one request ended.
struct Answer {
  std::uint64_t rid = 0;  ///< the request's number
  std::uint64_t stored = 0;
  std::uint64_t duplicates = 0;
  std::string problem{};  ///< why nothing was acknowledged; empty: all was
};

/// The number of bytes consumed, or why the connection cannot go on.
using Taken = std::expected<std::size_t, std::string>;

class PublishProtocol {
 public:
  virtual ~PublishProtocol() = default;
  /// The bytes to send first; `open` takes the answer. Empty if there are none.
  [[nodiscard]] virtual std::string opening() const = 0;
  /// Takes the answer to `opening`; returns 0 if more bytes are needed.
  [[nodiscard]] virtual Taken open(std::string_view in) = 0;
  virtual void append(std::string& out, std::uint64_t rid, std::span<const BenchEvent> events) = 0;
  /// Takes whole answers off the front of `in`. `reply` gets what must be sent back (pongs).
  [[nodiscard]] virtual Taken take(std::string_view in, std::vector<Answer>& answers, std::string& reply) = 0;
  /// How many requests may wait for an answer on one connection.
  [[nodiscard]] virtual std::size_t outstanding_max() const = 0;
  /// Whether the server has announced the end of this connection. Requests in flight may still get their responses.
  [[nodiscard]] virtual bool is_ending() const { return false; }
};

/// What a reader is notified of.
struct Heard {
  std::function<void(std::string_view payload)> event;
  std::function<void()> caught_up;
  std::function<void(std::string_view id)> id = {};  ///< if set, it follows each `event`; empty for one without an id
};

/// What a reader needs to resume on another connection.
struct StreamState {
  std::string cursor{};    ///< of the last event or notice; empty: none has come
  bool is_ending = false;  ///< the server is going away, or cannot serve now: an error of `take` is not final
};

class ReadProtocol {
 public:
  virtual ~ReadProtocol() = default;
  [[nodiscard]] virtual std::string opening() const = 0;
  [[nodiscard]] virtual Taken open(std::string_view in) = 0;
  /// Takes whole messages off the front of `in`. `reply` gets what must be sent back (credit, pongs).
  [[nodiscard]] virtual Taken take(std::string_view in, const Heard& heard, std::string& reply) = 0;
  [[nodiscard]] virtual const StreamState& state() const = 0;
};

/// The topics of these options, as their protocol writes them.
[[nodiscard]] std::shared_ptr<Topics> make_topics(const BenchOptions& options);
/// All connections share `topics`. `token` may be empty.
[[nodiscard]] std::unique_ptr<PublishProtocol> make_publish_protocol(Protocol protocol, const client::Endpoint& server,
                                                                     std::shared_ptr<Topics> topics,
                                                                     std::string_view token = {});
/// http and ndjson read in the same way: a followed ndjson stream. `from`: earliest, latest or after:CURSOR.
[[nodiscard]] std::unique_ptr<ReadProtocol> make_read_protocol(Protocol protocol, const client::Endpoint& server,
                                                               const std::string& topic, std::string_view from,
                                                               std::string_view token = {});

}  // namespace weir::bench
