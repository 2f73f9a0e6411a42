// The messages of transactions. Values only: no thread rule.
#pragma once

#include "broker/kafka/protocol/fields.hpp"
#include "broker/kafka/protocol/group_messages.hpp"

namespace weir::broker::kafka {

/// Who sends a request. It is no structure in the protocol, so each message names its members.
struct TransactionalProducer {
  std::string transactional_id;
  std::int64_t id = -1;
  std::int16_t epoch = -1;
};

/// Later versions are for brokers.
struct AddPartitionsToTxnRequest {
  static constexpr Api kApi{.key = 24, .name = "AddPartitionsToTxn", .oldest = 0, .newest = 3, .flexible = 3};
  TransactionalProducer producer;
  Topics<std::int32_t> topics;
  void fields(Fields& f) { f(producer.transactional_id, producer.id, producer.epoch, topics); }
};

struct TxnOffsetCommitRequest {
  static constexpr Api kApi{.key = 28, .name = "TxnOffsetCommit", .oldest = 0, .newest = 3, .flexible = 3};
  struct Partition {
    std::int32_t index = 0;
    std::int64_t offset = 0;
    std::int32_t leader_epoch = -1;
    std::string metadata;
    void fields(Fields& f) {
      f(index, offset);
      f.since(2, leader_epoch);
      f(metadata);
    }
  };
  TransactionalProducer producer;
  std::string group;
  std::int32_t generation = -1;
  std::string member_id;
  NullableText instance_id;
  Topics<Partition> topics;
  void fields(Fields& f) {
    f(producer.transactional_id, group, producer.id, producer.epoch);
    f.since(3, generation, member_id, instance_id);
    f(topics);
  }
};

/// To AddPartitionsToTxn and TxnOffsetCommit.
struct TxnPartitionsResponse {
  std::int32_t throttle_ms = 0;
  Topics<PartitionError> topics;
  void fields(Fields& f) { f(throttle_ms, topics); }
};

struct AddOffsetsToTxnRequest {
  static constexpr Api kApi{.key = 25, .name = "AddOffsetsToTxn", .oldest = 0, .newest = 3, .flexible = 3};
  TransactionalProducer producer;
  std::string group;
  void fields(Fields& f) { f(producer.transactional_id, producer.id, producer.epoch, group); }
};

struct EndTxnRequest {
  static constexpr Api kApi{.key = 26, .name = "EndTxn", .oldest = 0, .newest = 3, .flexible = 3};
  TransactionalProducer producer;
  bool commits = false;
  void fields(Fields& f) { f(producer.transactional_id, producer.id, producer.epoch, commits); }
};

/// To AddOffsetsToTxn and EndTxn.
struct TxnResponse {
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  void fields(Fields& f) { f(throttle_ms, error); }
};

struct DescribeTransactionsRequest {
  static constexpr Api kApi{.key = 65, .name = "DescribeTransactions", .oldest = 0, .newest = 0, .flexible = 0};
  std::vector<std::string> ids;
  void fields(Fields& f) { f(ids); }
};

struct DescribeTransactionsResponse {
  struct Described {
    Error error = Error::none;
    std::string id = {};
    std::string state = {};
    std::int32_t timeout_ms = 0;
    std::int64_t begun_ms = -1;
    std::int64_t producer_id = -1;
    std::int16_t epoch = -1;
    Topics<std::int32_t> topics = {};
    void fields(Fields& f) { f(error, id, state, timeout_ms, begun_ms, producer_id, epoch, topics); }
  };
  std::int32_t throttle_ms = 0;
  std::vector<Described> transactions;
  void fields(Fields& f) { f(throttle_ms, transactions); }
};

/// A filter that is empty or negative matches all.
struct ListTransactionsRequest {
  static constexpr Api kApi{.key = 66, .name = "ListTransactions", .oldest = 0, .newest = 1, .flexible = 0};
  std::vector<std::string> states;
  std::vector<std::int64_t> producer_ids;
  std::int64_t older_than_ms = -1;
  void fields(Fields& f) {
    f(states, producer_ids);
    f.since(1, older_than_ms);
  }
};

struct ListTransactionsResponse {
  struct Row {
    std::string id = {};
    std::int64_t producer_id = -1;
    std::string state = {};
    void fields(Fields& f) { f(id, producer_id, state); }
  };
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  std::vector<std::string> unknown_states;
  std::vector<Row> transactions;
  void fields(Fields& f) { f(throttle_ms, error, unknown_states, transactions); }
};

}  // namespace weir::broker::kafka
