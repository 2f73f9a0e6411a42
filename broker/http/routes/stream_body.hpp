// The body of a response that streams events: ndjson, server-sent events or bare payloads. It is the transport of one
// feed. Runs on the connection's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <memory>
#include <string>

#include "broker/http/api/stream_text.hpp"
#include "broker/http/connection/body_writer.hpp"
#include "broker/http/connection/feeds.hpp"
#include "broker/http/connection/response_coding.hpp"

namespace weir::broker::http {

/// What was read before the head was written, while the answer could still be a problem.
struct StreamBeginning {
  std::string text = {};                      ///< events in the plan's format
  std::optional<Step> behind = std::nullopt;  ///< a gap, and what follows it
};

class StreamBody final : private FeedTransport {
 public:
  /// `head`: what is yet to be written of the response's head. `coding` may be null.
  StreamBody(std::shared_ptr<Connection> connection, BodyWriter writer, std::shared_ptr<HttpSubscription> subscription,
             std::string head, std::unique_ptr<ResponseCoding> coding);
  ~StreamBody() override;
  StreamBody(const StreamBody&) = delete;
  StreamBody& operator=(const StreamBody&) = delete;

  /// Writes until the client leaves, the plan ends or the node sends the client away. Call once.
  boost::asio::awaitable<void> run(StreamBeginning beginning);

 private:
  enum class Ending : std::uint8_t {
    none = 0,
    whole = 1,  ///< the body ends after what is pending
    cut = 2,    ///< the connection ends, but the body does not: the client must see that something is missing
  };

  [[nodiscard]] QueueShare& queued() override { return connection_->queued(); }
  void send(const Feed& /*feed*/, const Step& step) override { send(step); }
  void fail(const Feed& feed, const Failure& failure) override;
  [[nodiscard]] bool waits_for_bucket() override;

  void begin(StreamBeginning beginning);
  void send(const Step& step);
  void append_gap(std::string& out, const Gap& gap, std::optional<std::uint64_t> left) const;
  void append_step(std::string& out, const Step& step) const;
  /// Ends the stream if its caller is no longer admitted or the node sends it away, and writes heartbeats.
  void check();
  void end_with(const Failure& failure);
  void end(Ending ending);

  /// Goes straight to the socket if nothing waits, which nearly always takes it all.
  void write(std::string text);
  /// Writes what is pending. False: the client is gone, or the body has ended.
  boost::asio::awaitable<bool> flush();
  void watch_if_silent(const Step& step);
  [[nodiscard]] bool is_replay() const { return subscription_->delivery().plan().mode == Mode::replay; }
  [[nodiscard]] bool is_bare() const { return subscription_->rendering().format == Format::text; }

  std::shared_ptr<Connection> connection_;
  BodyWriter writer_;
  std::shared_ptr<HttpSubscription> subscription_;
  std::unique_ptr<ResponseCoding> coding_;
  StreamText text_;
  std::string framed_;       ///< waits for the socket as it is
  std::string pending_;      ///< follows that, once it is encoded and framed
  std::size_t counted_ = 0;  ///< of both, in queued()
  bool is_flushing_ = false;
  bool has_read_ = false;
  std::uint32_t empty_reads_ = 0;  ///< of a replay, in a row, until it watches its connection
  Ending ending_ = Ending::none;
  Clock::time_point written_at_ = Clock::now();
  Clock::time_point read_at_ = Clock::now();
  Feeds feeds_;
};

}  // namespace weir::broker::http
