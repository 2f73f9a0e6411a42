// A record batch of version 2 (the protocol guide, "Message Format"). Values only: no thread rule.
//
//   0 base offset i64    8 size of the rest i32    12 leader epoch i32    16 version i8    17 CRC-32C of the rest u32
//   21 attributes i16    23 last offset delta i32    27 base time i64    35 latest time i64
//   43 producer id i64    51 epoch i16    53 base sequence i32    57 count i32    61 records, perhaps compressed
//
// A record, behind its size: attributes i8, time delta, offset delta, key, value, count of headers, then the name and
// the value of each. Numbers are varints; bytes stand behind their size, which is -1 for null.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace weir::broker::kafka {

inline constexpr std::int8_t kBatchVersion = 2;
inline constexpr std::size_t kBatchSizeAt = 8;
inline constexpr std::size_t kBatchRestAt = 12;
inline constexpr std::size_t kBatchVersionAt = 16;
inline constexpr std::size_t kBatchChecksumAt = 17;
inline constexpr std::size_t kBatchCheckedAt = 21;
inline constexpr std::size_t kBatchAttributesAt = 21;
inline constexpr std::size_t kBatchLastDeltaAt = 23;
inline constexpr std::size_t kBatchLatestTimeAt = 35;
inline constexpr std::size_t kBatchProducerAt = 43;
inline constexpr std::size_t kBatchCountAt = 57;
inline constexpr std::size_t kBatchHeadBytes = 61;
/// Among the attributes: all records have the batch's latest time, at which the broker appended them.
inline constexpr std::int16_t kAppendTimeBit = 0x08;
inline constexpr unsigned kTransactionalBit = 0x10;
/// The batch is a marker, with which Kafka's brokers end a transaction.
inline constexpr unsigned kControlBit = 0x20;

/// The headers of a record that are fields of its event.
inline constexpr std::string_view kIdHeader = "weir-id";
inline constexpr std::string_view kSourceHeader = "weir-source";
inline constexpr std::string_view kContentTypeHeader = "content-type";
/// A fetch adds it to each record with an id (CopyMark). It is never stored.
inline constexpr std::string_view kCopyHeader = "weir-copy";

}  // namespace weir::broker::kafka
