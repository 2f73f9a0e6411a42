#include "broker/kafka/apis/partition_read.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "broker/kafka/records/copied_id.hpp"
#include "broker/runtime/hop.hpp"
#include "values/partition_name.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// About 100 KiB for a connection. One that reads more partitions has some of their offsets searched anew.
constexpr std::size_t kCursorsMax = 256;
constexpr std::size_t kDescribedPartitionsMax = 1024;
/// For one turn of the core strand, and of the net thread.
constexpr std::size_t kEventsPerRead = 4096;
constexpr std::size_t kBytesPerRead = std::size_t{1} << 20U;
/// A reader that is further behind than this takes turns with others.
constexpr std::uint64_t kCaughtUpEvents = 1024;
/// A hole at the end closes with a marker, as librdkafka commits only behind that or a record. Some clients that fetch
/// with older versions, kafka-go and kafka-python 2.0, would show the marker as a record.
constexpr int kFetchWithMarkers = 11;

/// How many events are likely to fill `bytes`. Those beyond are read twice; but with one too few, another read follows.
[[nodiscard]] std::size_t events_for(std::size_t bytes, std::size_t record_bytes) {
  constexpr std::size_t kMarginPart = 16;
  const std::size_t likely = record_bytes == 0 ? kEventsPerRead : bytes / record_bytes;
  return std::min(likely + (likely / kMarginPart) + 2, kEventsPerRead);
}

/// About the size of so many records like those of the batch.
[[nodiscard]] std::size_t likely_bytes(const ReadBatch& batch, std::uint64_t count) {
  constexpr std::size_t kBytesBesideValue = 128;
  constexpr std::uint64_t kCountMax = std::uint64_t{1} << 20U;
  constexpr std::size_t kSampleEvents = 256;
  if (batch.events.empty()) { return 0; }
  const auto sample = std::span(batch.events).first(std::min(batch.events.size(), kSampleEvents));
  std::size_t bytes = 0;
  for (const ReadEvent& event : sample) { bytes += event.body_bytes + kBytesBesideValue; }
  return bytes * std::min(count, kCountMax) / sample.size();
}

}  // namespace

Pattern pattern_of(const std::string& partition) {
  const auto [topic, number] = values::split_partition(partition);
  return Pattern::partition(topic, number);
}

Error read_error(ReadError error) {
  const bool is_of_storage = error == ReadError::mending || error == ReadError::bucket_unavailable;
  return is_of_storage ? Error::kafka_storage_error : Error::not_leader_or_follower;
}

PartitionRead::PartitionRead(Call call, std::string partition, Offset from, std::string& records)
    : call_(std::move(call)), partition_(std::move(partition)), records_(records), writer_(records) {
  const auto& cursors = call_.connection->state().cursors;
  if (const auto known = cursors.find(partition_); known != cursors.end() && known->second.next == from) {
    cursor_ = known->second;
  }
  cursor_.next = from;
  if (auto& fetched = call_.connection->state().fetched;
      !partition_.empty() && fetched.size() < kDescribedPartitionsMax) {
    fetched.push_back({.selector = nullptr, .partition = partition_, .next = from});
  }
}

asio::awaitable<Error> PartitionRead::read(Offset end, Limits limits) {
  Error error = Error::none;
  is_full_ = false;
  if (cursor_.next < end && !cursor_.selector) { error = co_await start(); }
  while (error == Error::none && cursor_.next < end && !is_full_ && !call_.connection->is_leaving()) {
    error = co_await read_some(end, limits);
  }
  writer_.finish();
  auto& cursors = call_.connection->state().cursors;
  if (error != Error::none) {
    cursors.erase(partition_);
  } else if (cursor_.selector && (cursors.size() < kCursorsMax || cursors.contains(partition_))) {
    cursors.insert_or_assign(partition_, cursor_);
  }
  co_return error;
}

asio::awaitable<Error> PartitionRead::start() {
  const auto selector = std::make_shared<const Selector>(Selector{{pattern_of(partition_)}});
  const From from(FromOffset{cursor_.next});
  const ReadTurns::Place turn = co_await ReadTurns::take(call_.thread().turns(), ReadTurn::start);
  const auto start = co_await call_.gateway().call(&Node::start_read, *selector, from);
  if (!start) { co_return read_error(ReadError::mending); }
  if (cursor_.next < start->first_offset) { co_return Error::offset_out_of_range; }
  cursor_.selector = selector;
  cursor_.state = start->state;
  co_return Error::none;
}

asio::awaitable<Error> PartitionRead::read_some(Offset end, Limits limits) {
  ReadTurn kind = cursor_.is_on_disk ? ReadTurn::disk : ReadTurn::memory;
  if (end - cursor_.next <= kCaughtUpEvents) { kind = ReadTurn::none; }
  const ReadTurns::Place turn = co_await ReadTurns::take(call_.thread().turns(), kind);
  const std::size_t left = limits.bytes - std::min(limits.bytes, records_.size());
  const ReadTurns::Size size = call_.thread().turns()->size(
      {.events = events_for(left, cursor_.record_bytes), .bytes = std::clamp<std::size_t>(left, 1, kBytesPerRead)});
  const ReadLimits wanted{.events_max = size.events, .bytes_max = size.bytes};
  const auto batch = co_await result_of(call_.gateway(), &Gateway::read, cursor_.selector, cursor_.state, wanted,
                                        call_.thread().executor());
  if (!batch) { co_return read_error(batch.error()); }
  // Other fetches have grown meanwhile, and taken of the room that this one began with.
  const Room room = call_.connection->room();
  const std::size_t before = records_.size();
  const Error error =
      take(*batch, end, {std::min(limits.bytes, before + room.bytes), std::min(limits.first, room.first)});
  if (!call_.connection->reserve(records_.size() - before)) { is_full_ = true; }
  co_return error;
}

Error PartitionRead::take(const ReadBatch& batch, Offset end, Limits limits) {
  if (batch.removed && batch.removed->last.first_offset > cursor_.next) { return Error::offset_out_of_range; }
  cursor_.is_on_disk = batch.fetched;
  const std::size_t before = records_.size();
  // With room for the reads that follow, the records are never moved.
  const bool is_last = batch.up_to_date || batch.has_holes;
  records_.reserve(
      std::min(limits.bytes, before + likely_bytes(batch, is_last ? batch.events.size() : end - cursor_.next)));
  EventRecord records;
  CopyMark mark;
  std::size_t taken = 0;
  for (const ReadEvent& event : batch.events) {
    // Retention has overtaken the read. The next fetch says so.
    if (event.offset != cursor_.next && !batch.has_holes) { return Error::not_leader_or_follower; }
    Record& record = records.of(*event.entry, event.ordinal, event.time_ms);
    mark.add_to(record);
    is_full_ =
        !writer_.add(event.offset, record, records_.empty() ? std::max(limits.bytes, limits.first) : limits.bytes);
    if (is_full_) { break; }
    cursor_.next = event.offset.next();
    cursor_.state.after = event.position;
    ++taken;
  }
  call_.thread().metrics().events_delivered.fetch_add(taken, std::memory_order_relaxed);
  call_.connection->session().traffic().events_out += taken;
  if (taken > 0) {
    has_records_ = true;
    cursor_.record_bytes = (records_.size() - before) / taken;
  }
  if (is_full_) { return Error::none; }
  cursor_.state = batch.next;
  if (!batch.up_to_date || cursor_.next >= end) { return Error::none; }
  if (!batch.has_holes) { return Error::not_leader_or_follower; }
  const Offset hole = std::exchange(cursor_.next, end);
  call_.version() >= kFetchWithMarkers ? writer_.add_marker(end.prev()) : writer_.add_hole(hole, end.prev());
  return Error::none;
}

}  // namespace weir::broker::kafka
