// Carries the writes of one net thread to the core, and their outcomes back. Requests that are ready together need
// one wake-up, and share a log entry and its flush. The answers to all writes of an entry arrive together, too, and
// each may cost a write to a socket. They are given out at a pace: if they are many, other work of the net thread comes
// in between, such as health checks, new requests, and events for readers.
// The single events of all connections go as one bundle. While packing is behind, workers compress batches on their
// way, and a flooding connection's own bundles. Small writes of other connections pass them.
#pragma once

#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "broker/core/node.hpp"
#include "broker/runtime/turn_end.hpp"
#include "broker/service/write/event_bundler.hpp"
#include "broker/service/write/framing_queue.hpp"
#include "broker/service/write/lane_write.hpp"
#include "broker/watch/view.hpp"

namespace weir::broker {

class PublishLane : public std::enable_shared_from_this<PublishLane> {
 public:
  using Done = LaneWrite::Done;

  /// The node, the view and the flag must outlive the lane, and the net thread's context the workers' last task.
  PublishLane(boost::asio::any_io_executor net, boost::asio::any_io_executor workers, boost::asio::any_io_executor core,
              Node& node, watch::View& consensus, AfterTurn after_turn, const std::atomic<bool>& wants_frames)
      : net_(std::move(net)),
        workers_(std::move(workers)),
        core_(std::move(core)),
        node_(node),
        consensus_(consensus),
        after_turn_(std::move(after_turn)),
        wants_frames_(wants_frames) {}

  /// Called on the net thread, where `done` runs later, in the order in which the answers arrive. Protocols do not call
  /// this, but ClientSession::write(). `pipeline` is for Kafka's record batches, and only for them (Kafka::produce).
  /// The writes of one `connection` reach the core in the order of the calls.
  void write(std::uint64_t connection, WriteRequest request, WriteOptions options, Done done,
             SharedPipeline pipeline = nullptr);

  struct Sender {
    std::uint64_t connection = 0;
    std::size_t in_flight = 0;  ///< its writes that have no outcome yet
  };
  /// The same for one event, which is copied. Requires EventBundler::suits().
  void publish(Sender sender, const wire::EventView& event, const WriteOptions& options, Done done);

  /// Net thread. True while a `done` runs: others may follow.
  [[nodiscard]] bool hands_out() const { return hands_out_; }
  /// The same, if others do follow.
  [[nodiscard]] bool has_more_answers() const;
  /// `task` runs after all that have arrived by now.
  void after_answers(std::move_only_function<void()> task);

 private:
  struct Answer {
    Done done;
    wire::Outcome outcome;
  };

  using Requests = std::vector<LaneWrite>;
  using Answers = std::deque<Answer>;

  /// What goes to the core next.
  struct Ready {
    Requests requests;
    std::optional<EventBundler> events;  ///< they follow the requests

    void end_bundle();
    [[nodiscard]] std::size_t count() const;
    [[nodiscard]] bool has_room() const;
  };

  /// Whether its events must wait for compression, or are worth it.
  [[nodiscard]] bool needs_own_bundle(Sender sender) const;
  [[nodiscard]] std::shared_ptr<EventBundler> own_bundle(std::uint64_t connection, const WriteOptions& options);
  /// Ends the bundle after the first turn of the net thread that adds nothing to it.
  void fill(std::uint64_t connection, std::shared_ptr<EventBundler> events, std::size_t seen_count);
  void end_own_bundle(std::uint64_t connection);
  [[nodiscard]] bool waits_for_frames(std::uint64_t connection) const;
  void enqueue(std::uint64_t connection, LaneWrite write);
  /// Starts the jobs that may start, and passes on the writes that are ready.
  void advance(const std::shared_ptr<FramingQueue>& queue);
  void compress(FramingQueue::Job job, std::shared_ptr<FramingQueue> queue);
  /// Refuses the writes whose timeout passes while they wait for compression, until none waits.
  static boost::asio::awaitable<void> refuse_late(std::shared_ptr<PublishLane> self);
  [[nodiscard]] std::shared_ptr<Ready> ready();
  void add_ready(LaneWrite write);
  /// Hands the writes to the core after the first turn of the net thread that adds none to the `seen_count` there
  /// were, or when they are many.
  void gather(std::shared_ptr<Ready> writes, std::size_t seen_count);
  void take(Requests requests);
  void take_bundle(LaneWrite write);
  void answer(Done done, wire::Outcome outcome);
  void arrived(std::shared_ptr<Answers> answers);
  /// One turn of the net thread.
  void hand_out(std::shared_ptr<Answers> answers);

  boost::asio::any_io_executor net_;
  boost::asio::any_io_executor workers_;
  boost::asio::any_io_executor core_;
  Node& node_;
  watch::View& consensus_;
  AfterTurn after_turn_;
  const std::atomic<bool>& wants_frames_;
  // The posted task owns the items. If it never runs, they are destroyed with it.
  std::weak_ptr<FramingQueue> unframed_;  ///< net thread
  std::weak_ptr<Ready> ready_;            ///< net thread; bounded by the node and by the sessions' own limits
  std::weak_ptr<Answers> answers_;        ///< core strand
  std::weak_ptr<Answers> arrived_;        ///< net thread; as many as there are writes under way
  std::unordered_map<std::uint64_t, std::weak_ptr<EventBundler>> own_bundles_;  ///< net thread; by connection
  std::size_t last_gathered_ = 0;  ///< net thread; the next hand-over is likely to have as many
  bool hands_out_ = false;
  bool refuses_late_ = false;  ///< net thread; refuse_late() runs
};

}  // namespace weir::broker
