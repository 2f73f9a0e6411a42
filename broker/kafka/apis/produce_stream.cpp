// Serves a Produce request while it arrives, so that a connection holds one batch at a time
// (docs/design/kafka.md#large-requests).
#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "broker/kafka/apis/handlers.hpp"
#include "broker/kafka/apis/producing.hpp"
#include "broker/kafka/records/batch_format.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// Enough for each part with a valid name.
constexpr std::size_t kLookaheadBytes = 512;
/// Some clients ask for no time at all.
constexpr std::chrono::milliseconds kStoringTimeMin{1000};

// --- ProduceRequest in parts

struct ProduceStart {
  NullableText transactional_id;
  std::int16_t acks = 0;
  std::int32_t timeout_ms = 0;
  Length topics;
  void fields(Fields& f) {
    f.tags();  // of the header
    f.since(3, transactional_id);
    f(acks, timeout_ms, topics);
  }
};

struct TopicStart {
  std::string name;
  Length partitions;
  void fields(Fields& f) { f(name, partitions); }
};

struct PartitionStart {
  std::int32_t index = 0;
  Length records;
  void fields(Fields& f) { f(index, records); }
};

struct StructureEnd {
  void fields(Fields& f) { f.tags(); }
};

/// Each coroutine returns false if the connection ends.
class ProduceStream {
 public:
  explicit ProduceStream(Call call) : call_(std::move(call)), connection_(*call_.connection) {}

  Served run() {
    const bool has_begun = co_await take(request_);
    if (!has_begun) { co_return connection_.stop_reading(); }
    connection_.begin_streaming();
    producing_ = std::make_shared<Producing>(call_, request_.acks);
    const bool is_whole = co_await take_topics();
    is_whole ? producing_->finish() : producing_->abandon();
  }

 private:
  template <class Part>
  asio::awaitable<bool> take(Part& part) {
    for (std::size_t lookahead = kLookaheadBytes;; lookahead = kLookaheadBytesMax) {
      const std::optional<std::string_view> bytes = co_await connection_.peek(lookahead);
      if (!bytes) { co_return false; }
      if (const auto size = Fields(call_.header.version, *bytes, Fields::Reserve()).part(part)) {
        connection_.consume(*size);
        co_return true;
      }
      if (lookahead == kLookaheadBytesMax) { co_return close_as_malformed(); }
    }
  }

  asio::awaitable<bool> take_topics() {
    StructureEnd end;
    bool is_open = count_elements(request_.topics);
    for (std::size_t left = request_.topics.value; is_open && left > 0; --left) {
      TopicStart topic;
      is_open = co_await take(topic);
      is_open = is_open && count_elements(topic.partitions);
      for (std::size_t i = 0; is_open && i < topic.partitions.value; ++i) {
        is_open = co_await take_batch(topic.name);
        if (is_open) { is_open = co_await take(end); }
      }
      if (is_open) { is_open = co_await take(end); }
    }
    if (is_open) { is_open = co_await take(end); }
    if (is_open) { is_open = co_await connection_.skip(connection_.frame_left()); }
    co_return is_open;
  }

  asio::awaitable<bool> take_batch(std::string topic) {
    PartitionStart partition;
    const bool has_start = co_await take(partition);
    if (!has_start || !connection_.session().visitor().is_admitted()) { co_return false; }
    const std::size_t size = partition.records.value;
    if (size > connection_.frame_left()) { co_return close_as_malformed(); }
    // Without a response, a client retries nothing, and has no timeout to beat.
    const auto deadline = (request_.acks == 0 ? SteadyClock::now() : began_) + storing_time();
    Refusal skipped = co_await admit_batch(size, deadline);
    // Also a batch that is skipped is noted by its head, so that no later one of its producer overtakes it.
    const std::size_t wanted = skipped.error == Error::none ? size : std::min(size, kBatchHeadBytes);
    const std::optional<std::string_view> records = co_await connection_.peek(wanted);
    if (!records) { co_return false; }
    if (records->size() < wanted) { skipped = retry_later(Limit::buffer_memory); }
    if (skipped.error != Error::none && producing_->exceeds_budget()) {
      connection_.close_at(Limit::buffer_memory, "the response to Produce");
      co_return false;
    }
    ProduceRequest part{.transactional_id = request_.transactional_id,
                        .acks = request_.acks,
                        .timeout_ms = request_.timeout_ms,
                        .topics = {}};
    part.topics.push_back({.name = std::move(topic)});
    part.topics.back().partitions.push_back({.index = partition.index, .records = {*records}});
    co_await store_batches(call_, std::move(part), producing_, std::move(skipped), deadline);
    const bool is_open = co_await connection_.skip(size);
    connection_.release_input();
    co_return is_open;
  }

  /// Waits until the batch may be read, or returns why it is skipped.
  asio::awaitable<Refusal> admit_batch(std::size_t size, SteadyClock::time_point deadline) {
    Refusal refusal;
    if (const std::size_t most = call_.thread().limits().batch_bytes_max; size > kBatchHeadBytes + most) {
      refusal.error = Error::message_too_large;
      refusal.text = "a record batch has at most " + std::to_string(most) + " bytes";
    } else if (producing_->is_cut_off()) {
      refusal.error = Error::not_leader_or_follower;
    } else {
      // The batch, and the write that is made of it.
      const bool has_capacity = co_await connection_.await_capacity(2 * size, deadline);
      if (!has_capacity) {
        refusal = retry_later(SteadyClock::now() < deadline ? Limit::buffer_memory : Limit::kafka_produce_time);
      }
    }
    co_return refusal;
  }

  /// A client that gives the request up learns of no stored batch, and sends them all again. So half of its time is
  /// left for the rest to arrive, and for the last writes.
  [[nodiscard]] std::chrono::milliseconds storing_time() const {
    const std::chrono::milliseconds asked(request_.timeout_ms);
    return std::min(std::max(asked / 2, kStoringTimeMin),
                    std::chrono::milliseconds(call_.thread().limits().body_timeout_ms));
  }

  [[nodiscard]] Refusal retry_later(Limit limit) {
    if (!std::exchange(has_reported_, true)) { connection_.session().report(limit, "batches of a Produce are left"); }
    return {.error = Error::not_enough_replicas, .text = "this node has no capacity for the batch now; retry it"};
  }

  [[nodiscard]] bool count_elements(Length count) {
    if (count.value > connection_.frame_left()) { return close_as_malformed(); }
    elements_ += count.value;
    if (elements_ > kElementsMax) { connection_.close_at(Limit::kafka_request_elements, ProduceRequest::kApi.name); }
    return elements_ <= kElementsMax;
  }

  [[nodiscard]] bool close_as_malformed() {
    connection_.close_for(call_.header, "the request is malformed");
    return false;
  }

  Call call_;
  Connection& connection_;
  ProduceStart request_;
  std::shared_ptr<Producing> producing_;
  std::size_t elements_ = 0;
  bool has_reported_ = false;
  SteadyClock::time_point began_ = SteadyClock::now();
};

}  // namespace

Served stream_produce(Call call) {
  ProduceStream stream(std::move(call));
  co_await stream.run();
}

}  // namespace weir::broker::kafka
