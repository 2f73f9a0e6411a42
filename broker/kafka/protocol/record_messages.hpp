// The messages that write and read records. Values only: no thread rule.
#pragma once

#include "broker/kafka/protocol/fields.hpp"
#include "broker/kafka/protocol/refusal.hpp"

namespace weir::broker::kafka {

struct InitProducerIdRequest {
  static constexpr Api kApi{.key = 22, .name = "InitProducerId", .oldest = 0, .newest = 4, .flexible = 2};
  NullableText transactional_id;
  std::int32_t transaction_timeout_ms = 0;
  std::int64_t producer_id = -1;
  std::int16_t epoch = -1;
  void fields(Fields& f) {
    f(transactional_id, transaction_timeout_ms);
    f.since(3, producer_id, epoch);
  }
};

struct InitProducerIdResponse {
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  std::int64_t producer_id = -1;
  std::int16_t epoch = -1;
  void fields(Fields& f) { f(throttle_ms, error, producer_id, epoch); }
};

/// The records of versions 0 to 2 are refused. librdkafka 2.0 does not compress unless those versions are offered.
struct ProduceRequest {
  static constexpr Api kApi{.key = 0, .name = "Produce", .oldest = 0, .newest = 9, .flexible = 9};
  struct Partition {
    std::int32_t index = 0;
    BlobView records;
    void fields(Fields& f) { f(index, records); }
  };
  NullableText transactional_id;
  std::int16_t acks = 0;
  std::int32_t timeout_ms = 0;
  Topics<Partition> topics;
  void fields(Fields& f) {
    f.since(3, transactional_id);
    f(acks, timeout_ms, topics);
  }
};

struct ProduceResponse {
  struct Partition {
    std::int32_t index = 0;
    Error error = Error::none;
    std::int64_t base_offset = -1;
    std::int64_t log_append_ms = -1;
    std::int64_t log_start_offset = -1;
    std::vector<RecordError> record_errors = {};
    NullableText text = {};
    void fields(Fields& f) {
      f(index, error, base_offset);
      f.since(2, log_append_ms);
      f.since(5, log_start_offset);
      f.since(8, record_errors, text);
    }
  };
  Topics<Partition> topics;
  std::int32_t throttle_ms = 0;
  void fields(Fields& f) {
    f(topics);
    f.since(1, throttle_ms);
  }
};

/// From this version on, a fetch names its topics by their ids.
inline constexpr int kFetchByIds = 13;
template <class Partition>
struct FetchedTopic {
  std::string name = {};
  Uuid id = {};
  std::vector<Partition> partitions = {};
  void fields(Fields& f) {
    f.until(kFetchByIds - 1, name);
    f.since(kFetchByIds, id);
    f(partitions);
  }
};

struct FetchRequest {
  static constexpr Api kApi{.key = 1, .name = "Fetch", .oldest = 4, .newest = 17, .flexible = 12};
  struct Partition {
    std::int32_t index = 0;
    std::int32_t leader_epoch = -1;
    std::int64_t offset = 0;
    std::int32_t last_fetched_epoch = -1;
    std::int64_t log_start_offset = -1;
    std::int32_t bytes_max = 0;
    void fields(Fields& f) {
      f(index);
      f.since(9, leader_epoch);
      f(offset);
      f.since(12, last_fetched_epoch);
      f.since(5, log_start_offset);
      f(bytes_max);
    }
  };
  std::int32_t replica = -1;
  std::int32_t wait_ms = 0;
  std::int32_t bytes_min = 0;
  std::int32_t bytes_max = 0;
  std::int8_t isolation = 0;
  std::int32_t session = 0;
  std::int32_t session_epoch = -1;
  std::vector<FetchedTopic<Partition>> topics;
  std::vector<FetchedTopic<std::int32_t>> forgotten;
  std::string rack;
  void fields(Fields& f) {
    f.until(14, replica);
    f(wait_ms, bytes_min, bytes_max, isolation);
    f.since(7, session, session_epoch);
    f(topics);
    f.since(7, forgotten);
    f.since(11, rack);
  }
};

struct FetchResponse {
  struct Partition {
    std::int32_t index = 0;
    Error error = Error::none;
    std::int64_t high_watermark = -1;  ///< also the last stable offset, as topics have only committed records
    std::int64_t log_start_offset = -1;
    EmptyArray aborted = {};
    std::int32_t preferred_replica = -1;
    Blob records = {};
    void fields(Fields& f) {
      f(index, error, high_watermark, high_watermark);
      f.since(5, log_start_offset);
      f(aborted);
      f.since(11, preferred_replica);
      f(records);
    }
  };
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  std::int32_t session = 0;  ///< none: each request names all its partitions
  std::vector<FetchedTopic<Partition>> topics;
  void fields(Fields& f) {
    f(throttle_ms);
    f.since(7, error, session);
    f(topics);
  }
};

struct ListOffsetsRequest {
  static constexpr Api kApi{.key = 2, .name = "ListOffsets", .oldest = 1, .newest = 7, .flexible = 6};
  static constexpr std::int64_t kLatest = -1;
  static constexpr std::int64_t kEarliest = -2;
  static constexpr std::int64_t kLargestTimestamp = -3;
  static constexpr std::int8_t kReadUncommitted = 0;
  struct Partition {
    std::int32_t index = 0;
    std::int32_t leader_epoch = -1;
    std::int64_t time_ms = kLatest;
    void fields(Fields& f) {
      f(index);
      f.since(4, leader_epoch);
      f(time_ms);
    }
  };
  std::int32_t replica = -1;
  std::int8_t isolation = 0;
  Topics<Partition> topics;
  void fields(Fields& f) {
    f(replica);
    f.since(2, isolation);
    f(topics);
  }
};

struct ListOffsetsResponse {
  struct Partition {
    std::int32_t index = 0;
    Error error = Error::none;
    std::int64_t time_ms = -1;
    std::int64_t offset = -1;
    std::int32_t leader_epoch = -1;
    void fields(Fields& f) {
      f(index, error, time_ms, offset);
      f.since(4, leader_epoch);
    }
  };
  std::int32_t throttle_ms = 0;
  Topics<Partition> topics;
  void fields(Fields& f) {
    f.since(2, throttle_ms);
    f(topics);
  }
};

}  // namespace weir::broker::kafka
