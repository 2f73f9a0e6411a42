// Where partitions begin and end, and seeks by time (docs/design/kafka.md#seeking-by-time).
#include <algorithm>
#include <chrono>
#include <expected>
#include <optional>
#include <utility>
#include <vector>

#include "broker/core/features/kafka/kafka.hpp"
#include "broker/core/names/changelog.hpp"
#include "broker/kafka/apis/handlers.hpp"
#include "broker/service/kafka_queries.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// For all seeks of a request, well below the time after which clients give it up. The partitions that are left get an
/// error at which clients retry, and the retry continues where this request has stopped.
constexpr std::chrono::seconds kSeeksWithin{5};
/// The first version that may ask for ListOffsetsRequest::kLargestTimestamp.
constexpr int kListWithLargestTimestamp = 7;
/// A live producer ends its transaction much sooner. Meanwhile the connection serves nothing else.
constexpr std::uint32_t kAwaitTransactionsMs = 3000;

using SoughtRecord = std::expected<std::optional<TimedOffset>, Error>;

asio::awaitable<SoughtRecord> seek_record(Call call, TimeSeek seek, SteadyClock::time_point deadline) {
  while (!call.connection->is_leaving() && SteadyClock::now() < deadline) {
    const auto step = co_await call.gateway().call(&Kafka::seek_step, seek);
    if (!step) { break; }
    if (step->is_last) { co_return step->found; }
  }
  co_return std::unexpected(Error::not_leader_or_follower);
}

/// What a partition responds to the time in a request. Empty: no record has such a timestamp.
asio::awaitable<SoughtRecord> listed_offset(Call call, Place place, std::int64_t time_ms,
                                            SteadyClock::time_point deadline) {
  if (time_ms == ListOffsetsRequest::kLatest || time_ms == ListOffsetsRequest::kEarliest) {
    const Offset offset = time_ms == ListOffsetsRequest::kLatest ? place.info.next_offset : place.info.first_offset;
    const std::optional<TimedOffset> without_time = TimedOffset{.offset = offset, .time_ms = -1};
    co_return without_time;
  }
  const bool wants_largest =
      time_ms == ListOffsetsRequest::kLargestTimestamp && call.version() >= kListWithLargestTimestamp;
  if (time_ms < 0 && !wants_largest) { co_return std::unexpected(Error::unsupported_version); }
  const TimeSeek seek{.partition = place.name,
                      .end = place.info.next_offset,
                      .time_ms = wants_largest ? std::nullopt : std::optional(time_ms)};
  co_return co_await seek_record(call, seek, deadline);
}

/// Where state is restored from, a `read_uncommitted` end covers the transactions that may still commit
/// (docs/design/kafka.md#committing). Partitions in which one has not ended in time get an error that clients
/// retry.
asio::awaitable<std::vector<Place>> await_ends(Call call, std::vector<ListOffsetsRequest::Partition*> asked,
                                               std::vector<Place> places) {
  std::vector<Place*> ends;
  std::vector<std::string> names;
  for (std::size_t i = 0; i < places.size(); ++i) {
    if (places[i].error != Error::none || asked[i]->time_ms != ListOffsetsRequest::kLatest) { continue; }
    if (!places[i].is_compacted && !is_changelog(places[i].name)) { continue; }
    ends.push_back(&places[i]);
    names.push_back(places[i].name);
  }
  if (ends.empty()) { co_return places; }
  const std::vector<std::string> unsettled =
      co_await await_transactions(&call.gateway(), std::move(names), kAwaitTransactionsMs);
  for (Place* place : ends) {
    if (std::ranges::binary_search(unsettled, place->name)) { place->error = Error::offset_not_available; }
  }
  Places found = co_await look_up(call, std::move(places));
  co_return std::move(found.all);
}

}  // namespace

Served serve(Call call, ListOffsetsRequest request) {
  std::vector<Place> places = places_of(call, request.topics, std::nullopt);
  const bool is_current = co_await catch_up(call);
  const auto asked = in_a_row(request.topics);
  if (is_current) {
    Places found = co_await look_up(call, std::move(places));
    places = std::move(found.all);
  }
  if (is_current && request.isolation == ListOffsetsRequest::kReadUncommitted) {
    places = co_await await_ends(call, asked, std::move(places));
  }
  ListOffsetsResponse response;
  response.topics = results_for<ListOffsetsResponse::Partition>(request.topics, places);
  const auto results = in_a_row(response.topics);
  const auto deadline = SteadyClock::now() + kSeeksWithin;
  for (std::size_t i = 0; i < places.size(); ++i) {
    ListOffsetsResponse::Partition& result = *results[i];
    if (result.error == Error::none && !is_current) { result.error = Error::not_leader_or_follower; }
    if (result.error != Error::none) { continue; }
    const SoughtRecord listed = co_await listed_offset(call, places[i], asked[i]->time_ms, deadline);
    result.error = listed ? Error::none : listed.error();
    if (const auto record = listed.value_or(std::nullopt)) {
      result.offset = static_cast<std::int64_t>(record->offset.value);
      result.time_ms = record->time_ms;
    }
  }
  call.respond(response);
}

}  // namespace weir::broker::kafka
