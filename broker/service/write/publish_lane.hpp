// Carries the writes of one net thread to the core, and their outcomes back. Requests that are ready together need
// one wake-up, and share a log entry and its flush. The answers to all writes of an entry arrive together, too, and
// each may cost a write to a socket. They are given out at a pace: if they are many, other work of the net thread comes
// in between, such as health checks, new requests, and events for readers.
// While packing is behind, it compresses batches on their way, also at a pace.
#pragma once

#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "broker/core/node.hpp"
#include "broker/runtime/turn_end.hpp"
#include "broker/watch/view.hpp"
#include "wire/framer.hpp"

namespace weir::broker {

struct WriteOptions {
  std::uint32_t timeout_ms = 0;
  /// If watchers follow this write (docs/watching.md#traces): when all of it had arrived, on the steady clock.
  std::optional<std::uint64_t> traced_since_us = std::nullopt;
};

class PublishLane : public std::enable_shared_from_this<PublishLane> {
 public:
  using Done = std::move_only_function<void(wire::Outcome)>;

  /// The node, the view and the flag must outlive the lane.
  PublishLane(boost::asio::any_io_executor net, boost::asio::any_io_executor core, Node& node, watch::View& consensus,
              AfterTurn after_turn, const std::atomic<bool>& wants_frames)
      : net_(std::move(net)),
        core_(std::move(core)),
        node_(node),
        consensus_(consensus),
        after_turn_(std::move(after_turn)),
        wants_frames_(wants_frames) {}

  /// Called on the net thread, where `done` runs later, in the order in which the answers arrive. Protocols do not call
  /// this, but ClientSession::write(). `pipeline` is for Kafka's record batches, and only for them (Kafka::produce).
  void write(WriteRequest request, WriteOptions options, Done done, SharedPipeline pipeline = nullptr);

  /// Net thread. True while a `done` runs: others may follow.
  [[nodiscard]] bool hands_out() const { return hands_out_; }
  /// The same, if others do follow.
  [[nodiscard]] bool has_more_answers() const;
  /// `task` runs after all that have arrived by now.
  void after_answers(std::move_only_function<void()> task);

 private:
  struct Request {
    WriteRequest request;
    WriteOptions options;
    Done done;
    SharedPipeline pipeline;
  };
  struct Answer {
    Done done;
    wire::Outcome outcome;
  };

  using Requests = std::vector<Request>;
  using Answers = std::deque<Answer>;

  /// Hands the requests to the core after the first turn of the net thread that adds none to the `seen_count` there
  /// were, or when they are many.
  void gather(std::shared_ptr<Requests> requests, std::size_t seen_count);
  [[nodiscard]] static bool has_room(const Requests& requests);
  /// One turn of the net thread. The requests that it has no time to frame wait for the next, in their order.
  void hand_over(std::shared_ptr<Requests> requests);
  /// Returns how many of the first requests are ready.
  [[nodiscard]] std::size_t frame_some(Requests& requests);
  void take(Requests requests);
  void answer(Done done, wire::Outcome outcome);
  void arrived(std::shared_ptr<Answers> answers);
  /// One turn of the net thread.
  void hand_out(std::shared_ptr<Answers> answers);

  boost::asio::any_io_executor net_;
  boost::asio::any_io_executor core_;
  Node& node_;
  watch::View& consensus_;
  AfterTurn after_turn_;
  const std::atomic<bool>& wants_frames_;
  wire::Framer framer_;      ///< net thread
  bool is_framing_ = false;  ///< net thread; framer_ has begun with the first request
  // The posted task owns the items. If it never runs, they are destroyed with it.
  std::weak_ptr<Requests> requests_;  ///< net thread; bounded by the node and by the sessions' own limits
  std::weak_ptr<Answers> answers_;    ///< core strand
  std::weak_ptr<Answers> arrived_;    ///< net thread; as many as there are writes under way
  std::size_t last_gathered_ = 0;     ///< net thread; the next hand-over is likely to have as many
  bool hands_out_ = false;
};

}  // namespace weir::broker
