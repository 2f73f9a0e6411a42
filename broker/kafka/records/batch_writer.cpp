#include "broker/kafka/records/batch_writer.hpp"

#include <algorithm>
#include <utility>

#include "broker/kafka/protocol/bytes.hpp"
#include "broker/kafka/records/batch_format.hpp"
#include "values/compression/crc32c.hpp"

namespace weir::broker::kafka {
namespace {

/// The most that a record's size, attributes and two deltas take.
constexpr std::size_t kRecordHeadBytesMax = 5 + 1 + 10 + 5;

[[nodiscard]] std::int64_t nullable_length(const std::optional<std::string_view>& bytes) {
  return bytes ? static_cast<std::int64_t>(bytes->size()) : -1;
}

[[nodiscard]] std::size_t nullable_size(const std::optional<std::string_view>& bytes) {
  return varint_size(nullable_length(bytes)) + (bytes ? bytes->size() : 0);
}

[[nodiscard]] char* put_nullable(char* at, const std::optional<std::string_view>& bytes) {
  at = put_varint(at, nullable_length(bytes));
  return bytes ? at + bytes->copy(at, bytes->size()) : at;
}

/// All of a record that does not depend on its batch.
[[nodiscard]] char* put_content(char* at, const Record& record) {
  at = put_nullable(at, record.key);
  at = put_nullable(at, record.value);
  at = put_varint(at, static_cast<std::int64_t>(record.headers.size()));
  for (const RecordHeader& header : record.headers) { at = put_nullable(put_nullable(at, header.name), header.value); }
  return at;
}

[[nodiscard]] std::size_t content_size(const Record& record) {
  std::size_t size = nullable_size(record.key) + nullable_size(record.value) +
                     varint_size(static_cast<std::int64_t>(record.headers.size()));
  for (const RecordHeader& header : record.headers) {
    size += nullable_size(header.name) + nullable_size(header.value);
  }
  return size;
}

}  // namespace

bool BatchWriter::Open::takes(Offset offset, const Record& record) const {
  return offset - first <= INT32_MAX && record.has_append_time == has_append_time &&
         (!has_append_time || record.time_ms == latest_time_ms);
}

[[gnu::flatten]] bool BatchWriter::add(Offset offset, const Record& record, std::size_t bytes_max) {
  const std::size_t size = content_size(record);
  if (open_ && !open_->takes(offset, record)) { finish(); }
  if (out_.size() + (open_ ? 0 : kBatchHeadBytes) + kRecordHeadBytesMax + size > bytes_max) { return false; }
  const std::int64_t time_ms = std::max<std::int64_t>(record.time_ms, 0);
  if (!open_) { begin(offset, time_ms); }
  const std::int64_t time_delta = time_ms - open_->base_time_ms;
  const auto offset_delta = static_cast<std::int64_t>(offset - open_->first);
  const auto length = static_cast<std::int64_t>(1 + varint_size(time_delta) + varint_size(offset_delta) + size);
  const std::size_t before = out_.size();
  out_.resize_and_overwrite(before + kRecordHeadBytesMax + size, [&](char* bytes, std::size_t /*room*/) {
    char* at = put_varint(bytes + before, length);
    *at++ = '\0';
    at = put_varint(put_varint(at, time_delta), offset_delta);
    return put_content(at, record) - bytes;
  });
  open_->last = offset;
  open_->latest_time_ms = std::max(open_->latest_time_ms, time_ms);
  open_->has_append_time = record.has_append_time;
  ++open_->count;
  return true;
}

/// A batch without records makes kafka-go start again from the beginning. So the hole ends the last batch, or one with
/// an empty record from before the offset that was asked for, which every client skips.
void BatchWriter::add_hole(Offset first, Offset last) {
  if (out_.empty() && first == Offset{}) {
    begin(first, -1);
  } else if (out_.empty()) {
    static_cast<void>(add(first.prev(), {}, SIZE_MAX));
  }
  if (!open_) { return; }
  open_->last = std::min(last, Offset{open_->first.value + INT32_MAX});
  finish();
}

void BatchWriter::add_marker(Offset offset) {
  constexpr std::string_view kCommitKey("\0\0\0\1", 4);        // version 0, and the type
  constexpr std::string_view kMarkerValue("\0\0\0\0\0\0", 6);  // version 0, and the coordinator's epoch
  finish();
  Record marker{};
  marker.key = kCommitKey;
  marker.value = kMarkerValue;
  static_cast<void>(add(offset, marker, SIZE_MAX));
  open_.value().is_marker = true;
  finish();
}

[[gnu::noinline]] void BatchWriter::begin(Offset first, std::int64_t time_ms) {
  open_ = Open{.at = out_.size(), .first = first, .last = first, .base_time_ms = time_ms, .latest_time_ms = time_ms};
  append_number(out_, first.value);
  append_number<std::int32_t>(out_, 0);
  append_number<std::int32_t>(out_, -1);
  append_number(out_, kBatchVersion);
  out_.append(kBatchLatestTimeAt - sizeof time_ms - kBatchChecksumAt, '\0');
  append_number(out_, time_ms);
  // The latest time and the count follow at the end. In between, -1 says that there is no producer.
  out_.append(kBatchHeadBytes - kBatchLatestTimeAt, '\xff');
}

[[gnu::noinline]] void BatchWriter::finish() {
  if (!open_) { return; }
  const Open batch = *std::exchange(open_, std::nullopt);
  store_number(out_, batch.at + kBatchSizeAt, static_cast<std::int32_t>(out_.size() - batch.at - kBatchRestAt));
  if (batch.has_append_time) { store_number(out_, batch.at + kBatchAttributesAt, kAppendTimeBit); }
  if (batch.is_marker) {
    store_number(out_, batch.at + kBatchAttributesAt, static_cast<std::int16_t>(kControlBit | kTransactionalBit));
    // Producer 0, which no client gets, with epoch 0.
    store_number(out_, batch.at + kBatchProducerAt, std::int64_t{0});
    store_number(out_, batch.at + kBatchProducerAt + sizeof(std::int64_t), std::int16_t{0});
  }
  store_number(out_, batch.at + kBatchLastDeltaAt, static_cast<std::int32_t>(batch.last - batch.first));
  store_number(out_, batch.at + kBatchLatestTimeAt, batch.latest_time_ms);
  store_number(out_, batch.at + kBatchCountAt, batch.count);
  const std::uint32_t checksum = values::crc32c(std::string_view(out_).substr(batch.at + kBatchCheckedAt));
  store_number(out_, batch.at + kBatchChecksumAt, checksum);
}

}  // namespace weir::broker::kafka
