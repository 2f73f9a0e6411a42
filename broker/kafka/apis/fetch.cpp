// Reading by offsets. Any node serves it from what it has applied, and catches up before it says that an offset or a
// partition does not exist: a client that is told so starts again from the beginning or the end.
#include <algorithm>
#include <chrono>
#include <deque>
#include <utility>

#include "broker/kafka/apis/handlers.hpp"
#include "broker/kafka/apis/partition_read.hpp"
#include "broker/kafka/apis/topic_ids.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// Clients ask for 50 MiB by default. A response is built as a whole.
constexpr std::size_t kFetchBytesMax = std::size_t{8} << 20U;
/// Below the time after which clients give a request up.
constexpr std::int32_t kFetchWaitMsMax = 25'000;
/// The core begins or ends a watch in one turn, so a fetch of more partitions has several.
constexpr std::size_t kPartitionsPerWatch = 512;
/// About what a partition takes in a watch, besides its name.
constexpr std::size_t kWatchedPartitionBytes = 384;
/// A fetch without memory looks again after this time.
constexpr std::chrono::milliseconds kFetchPause{50};

[[nodiscard]] std::size_t as_size(std::int32_t bytes) {
  return static_cast<std::size_t>(std::max(bytes, 0));
}

/// One fetch. It lives in the frame of its handler, and stays where it is.
class Fetching {
 public:
  /// `topics` has one for each topic of the request.
  Fetching(Call call, FetchRequest request, const std::vector<NamedTopic>& topics)
      : call_(std::move(call)), request_(std::move(request)), asked_(in_a_row(request_.topics)) {
    auto topic = topics.begin();
    for (const auto& asked : request_.topics) {
      auto& results = response_.topics.emplace_back(asked.name, asked.id).partitions;
      for (const FetchRequest::Partition& partition : asked.partitions) {
        places_.all.push_back(place_of(*topic, partition.index));
        results.push_back({.index = partition.index, .error = places_.all.back().error});
      }
      ++topic;
    }
    results_ = in_a_row(response_.topics);
    for (std::size_t i = 0; i < asked_.size(); ++i) {
      reads_.emplace_back(call_, places_.all[i].name, offset_of(i), results_[i]->records.bytes);
    }
  }

  Served run() {
    const auto deadline = SteadyClock::now() + std::chrono::milliseconds(std::min(request_.wait_ms, kFetchWaitMsMax));
    while (true) {
      co_await find_partitions();
      co_await read_partitions();
      if (is_complete() || SteadyClock::now() >= deadline) { break; }
      co_await wait_for_events(deadline);
    }
    std::size_t copied_bytes = 0;
    for (const auto* result : results_) {
      copied_bytes += sizeof *result + (result->records.is_large() ? 0 : result->records.bytes.size());
    }
    call_.respond_in_pieces(encode_in_pieces(call_.header, response_, copied_bytes));
  }

 private:
  [[nodiscard]] Offset offset_of(std::size_t i) const { return Offset{static_cast<std::uint64_t>(asked_[i]->offset)}; }
  [[nodiscard]] bool is_beyond(std::size_t i) const {
    return places_.all[i].error == Error::none && offset_of(i) > places_.all[i].info.next_offset;
  }

  Served find_partitions() {
    const auto status = co_await call_.thread().status();
    if (status->bucket.is_configured) { call_.thread().turns()->expect_slow_reads(); }
    bool is_fit = status->phase == Phase::running && status->leader && status->contact.staleness != Staleness::stale;
    if (is_fit) { places_ = co_await look_up(call_, std::move(places_.all)); }
    bool any_beyond = false;
    for (std::size_t i = 0; i < asked_.size(); ++i) { any_beyond = any_beyond || is_beyond(i); }
    if (is_fit && any_beyond) {
      is_fit = co_await catch_up(call_);
      places_ = co_await look_up(call_, std::move(places_.all));
    }
    for (std::size_t i = 0; i < asked_.size(); ++i) {
      Place& place = places_.all[i];
      if (place.error == Error::none && !is_fit) { place.error = Error::not_leader_or_follower; }
      if (place.error != Error::none) { continue; }
      if (is_beyond(i) || offset_of(i) < place.info.first_offset) { place.error = Error::offset_out_of_range; }
      results_[i]->high_watermark = static_cast<std::int64_t>(place.info.next_offset.value);
      results_[i]->log_start_offset = static_cast<std::int64_t>(place.info.first_offset.value);
    }
  }

  Served read_partitions() {
    const Room room = call_.connection->room();
    const std::size_t total = std::min({as_size(request_.bytes_max), kFetchBytesMax, room.bytes});
    for (std::size_t i = 0; i < asked_.size(); ++i) {
      Place& place = places_.all[i];
      const std::string& records = results_[i]->records.bytes;
      const std::size_t before = records.size();
      if (place.error == Error::none && (bytes_ == 0 || bytes_ < total)) {
        const PartitionRead::Limits limits{
            .bytes = std::min(as_size(asked_[i]->bytes_max), before + total - std::min(total, bytes_)),
            .first = bytes_ == 0 ? room.first : 0};
        place.error = co_await reads_[i].read(place.info.next_offset, limits);
      }
      bytes_ += records.size() - before;
      // Records that were read go out. The next fetch meets the error again.
      results_[i]->error = records.empty() ? place.error : Error::none;
      if (!records.empty() && reads_[i].next() > place.info.next_offset) {
        results_[i]->high_watermark = static_cast<std::int64_t>(reads_[i].next().value);
      }
    }
    is_held_back_ = bytes_ >= total || std::ranges::any_of(reads_, &PartitionRead::is_full);
  }

  /// A hole alone waits for the deadline, because KafkaJS asks for it again and again.
  [[nodiscard]] bool is_complete() const {
    const std::size_t bytes = std::ranges::any_of(reads_, &PartitionRead::has_records) ? bytes_ : 0;
    const auto has_failed = [](const Place& place) { return place.error != Error::none; };
    return bytes >= as_size(request_.bytes_min) || (is_held_back_ && bytes > 0) ||
           std::ranges::any_of(places_.all, has_failed) || call_.connection->is_leaving();
  }

  Served wait_for_events(SteadyClock::time_point deadline) {
    const bool is_large = asked_.size() > kPartitionsPerWatch;
    // A large fetch that was woken for too little would otherwise visit all its partitions for each event.
    const bool rests = is_large && has_watched_;
    const bool watches = !is_held_back_ && !asked_.empty() && (!is_large || has_watched_ || reserve_watches());
    if (rests || !watches) { co_await call_.connection->wait(std::min(deadline, SteadyClock::now() + kFetchPause)); }
    if (watches) { co_await watch_partitions(deadline); }
  }

  [[nodiscard]] bool reserve_watches() const {
    std::size_t bytes = 0;
    for (const Place& place : places_.all) { bytes += kWatchedPartitionBytes + (3 * place.name.size()); }
    return call_.connection->reserve(bytes);
  }

  Served watch_partitions(SteadyClock::time_point deadline) {
    has_watched_ = true;
    bool is_woken = false;
    const auto is_over = [&] { return is_woken || call_.connection->is_leaving() || SteadyClock::now() >= deadline; };
    const auto wake = [&] {
      is_woken = true;
      call_.connection->wake();
    };
    std::vector<Gateway::Watch> watches;
    for (std::size_t from = 0; from < asked_.size() && !is_over(); from += kPartitionsPerWatch) {
      if (!watches.empty()) { co_await await_turn(); }
      watches.push_back(call_.gateway().watch(selector_from(from), places_.applied, call_.thread().executor(), wake));
    }
    while (!is_over()) { co_await call_.connection->wait(deadline); }
    while (watches.size() > 1) {
      watches.pop_back();
      co_await await_turn();
    }
  }

  [[nodiscard]] std::shared_ptr<const Selector> selector_from(std::size_t from) const {
    auto selector = std::make_shared<Selector>();
    for (std::size_t i = from; i < std::min(from + kPartitionsPerWatch, asked_.size()); ++i) {
      selector->patterns.push_back(pattern_of(places_.all[i].name));
    }
    return selector;
  }

  /// Returns when the core has done what it was given, so that a fetch never fills its queue.
  Served await_turn() const {
    static_cast<void>(co_await call_.gateway().call(&Node::wait_applied, places_.applied, 0U));
  }

  Call call_;
  FetchRequest request_;
  std::vector<FetchRequest::Partition*> asked_;
  Places places_;
  FetchResponse response_;
  std::vector<FetchResponse::Partition*> results_;
  std::deque<PartitionRead> reads_;
  std::size_t bytes_ = 0;      ///< of all records
  bool is_held_back_ = false;  ///< there are more records than room
  bool has_watched_ = false;
};

asio::awaitable<std::vector<NamedTopic>> fetched_topics(Call call, const FetchRequest& request) {
  std::vector<NamedTopic> topics;
  std::vector<Uuid> ids;
  for (const auto& topic : request.topics) {
    if (call.version() >= kFetchByIds) {
      ids.push_back(topic.id);
    } else {
      topics.push_back(topic_for(call, topic.name, wire::Verb::subscribe));
    }
  }
  if (!ids.empty()) { topics = co_await topics_by_id(call, std::move(ids), wire::Verb::subscribe); }
  co_return topics;
}

}  // namespace

Served serve(Call call, FetchRequest request) {
  // KIP-227: with an epoch of -1 or 0 a fetch names all its partitions, whatever its session is.
  if (request.session != 0 && request.session_epoch > 0) {
    FetchResponse response;
    response.error = Error::fetch_session_id_not_found;
    co_return call.respond(response);
  }
  std::size_t partitions = 0;
  for (const auto& topic : request.topics) { partitions += topic.partitions.size(); }
  if (!call.reserve(partitions * sizeof(PartitionRead))) { co_return; }
  const std::vector<NamedTopic> topics = co_await fetched_topics(call, request);
  call.connection->state().fetched.clear();
  Fetching fetching(std::move(call), std::move(request), topics);
  co_await fetching.run();
}

}  // namespace weir::broker::kafka
