// The messages of consumer groups. Values only: no thread rule.
#pragma once

#include "broker/kafka/protocol/connection_messages.hpp"
#include "broker/kafka/protocol/fields.hpp"

namespace weir::broker::kafka {

// --- members

/// A protocol with a member's metadata, or a member's id with its assignment.
struct NamedBlob {
  std::string name;
  Blob blob;
  void fields(Fields& f) { f(name, blob); }
};

struct JoinGroupRequest {
  static constexpr Api kApi{.key = 11, .name = "JoinGroup", .oldest = 0, .newest = 9, .flexible = 6};
  std::string group;
  std::int32_t session_ms = 0;
  std::int32_t rebalance_ms = -1;
  std::string member_id;
  NullableText instance_id;
  std::string protocol_type;
  std::vector<NamedBlob> protocols;
  NullableText reason;
  void fields(Fields& f) {
    f(group, session_ms);
    f.since(1, rebalance_ms);
    f(member_id);
    f.since(5, instance_id);
    f(protocol_type, protocols);
    f.since(8, reason);
  }
};

struct JoinGroupResponse {
  struct Member {
    std::string id;
    NullableText instance_id;
    Blob metadata;
    void fields(Fields& f) {
      f(id);
      f.since(5, instance_id);
      f(metadata);
    }
  };
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  std::int32_t generation = -1;
  NullableText protocol_type;
  std::string protocol;
  std::string leader;
  bool skips_assignment = false;
  std::string member_id;
  std::vector<Member> members;
  void fields(Fields& f) {
    f.since(2, throttle_ms);
    f(error, generation);
    f.since(7, protocol_type);
    f(protocol, leader);
    f.since(9, skips_assignment);
    f(member_id, members);
  }
};

struct SyncGroupRequest {
  static constexpr Api kApi{.key = 14, .name = "SyncGroup", .oldest = 0, .newest = 5, .flexible = 4};
  std::string group;
  std::int32_t generation = -1;
  std::string member_id;
  NullableText instance_id;
  NullableText protocol_type;
  NullableText protocol;
  std::vector<NamedBlob> assignments;
  void fields(Fields& f) {
    f(group, generation, member_id);
    f.since(3, instance_id);
    f.since(5, protocol_type, protocol);
    f(assignments);
  }
};

struct SyncGroupResponse {
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  NullableText protocol_type;
  NullableText protocol;
  Blob assignment;
  void fields(Fields& f) {
    f.since(1, throttle_ms);
    f(error);
    f.since(5, protocol_type, protocol);
    f(assignment);
  }
};

struct HeartbeatRequest {
  static constexpr Api kApi{.key = 12, .name = "Heartbeat", .oldest = 0, .newest = 4, .flexible = 4};
  std::string group;
  std::int32_t generation = -1;
  std::string member_id;
  NullableText instance_id;
  void fields(Fields& f) {
    f(group, generation, member_id);
    f.since(3, instance_id);
  }
};

struct HeartbeatResponse {
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  void fields(Fields& f) {
    f.since(1, throttle_ms);
    f(error);
  }
};

struct LeaveGroupRequest {
  static constexpr Api kApi{.key = 13, .name = "LeaveGroup", .oldest = 0, .newest = 5, .flexible = 4};
  struct Member {
    std::string id = {};
    NullableText instance_id = {};
    NullableText reason = {};
    void fields(Fields& f) {
      f(id, instance_id);
      f.since(5, reason);
    }
  };
  std::string group;
  std::string member_id;
  std::vector<Member> members;
  void fields(Fields& f) {
    f(group);
    f.until(2, member_id);
    f.since(3, members);
  }
};

struct LeaveGroupResponse {
  struct Member {
    std::string id;
    NullableText instance_id;
    Error error = Error::none;
    void fields(Fields& f) { f(id, instance_id, error); }
  };
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  std::vector<Member> members;
  void fields(Fields& f) {
    f.since(1, throttle_ms);
    f(error);
    f.since(3, members);
  }
};

/// The protocol of KIP-848. It is offered only to be refused: librdkafka would otherwise wait for it in silence.
struct ConsumerGroupHeartbeatRequest {
  static constexpr Api kApi{.key = 68, .name = "ConsumerGroupHeartbeat", .oldest = 0, .newest = 1, .flexible = 0};
  struct Owned {
    Uuid topic;
    std::vector<std::int32_t> partitions;
    void fields(Fields& f) { f(topic, partitions); }
  };
  std::string group;
  std::string member_id;
  std::int32_t member_epoch = 0;
  NullableText instance_id;
  NullableText rack;
  std::int32_t rebalance_ms = -1;
  std::optional<std::vector<std::string>> topics;
  NullableText regex;
  NullableText assignor;
  std::optional<std::vector<Owned>> owned;
  void fields(Fields& f) {
    f(group, member_id, member_epoch, instance_id, rack, rebalance_ms, topics);
    f.since(1, regex);
    f(assignor, owned);
  }
};

struct ConsumerGroupHeartbeatResponse {
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  NullableText text;
  NullableText member_id;
  std::int32_t member_epoch = 0;
  std::int32_t interval_ms = 0;
  std::int8_t has_assignment = -1;  ///< none
  void fields(Fields& f) { f(throttle_ms, error, text, member_id, member_epoch, interval_ms, has_assignment); }
};

// --- offsets

struct PartitionError {
  std::int32_t index = 0;
  Error error = Error::none;
  void fields(Fields& f) { f(index, error); }
};

struct OffsetCommitRequest {
  static constexpr Api kApi{.key = 8, .name = "OffsetCommit", .oldest = 0, .newest = 8, .flexible = 8};
  struct Partition {
    std::int32_t index = 0;
    std::int64_t offset = 0;
    std::int32_t leader_epoch = -1;
    std::int64_t time_ms = -1;
    std::string metadata;
    void fields(Fields& f) {
      f(index, offset);
      f.since(6, leader_epoch);
      f.within(1, 1, time_ms);
      f(metadata);
    }
  };
  std::string group;
  std::int32_t generation = -1;
  std::string member_id;
  NullableText instance_id;
  std::int64_t retention_ms = -1;
  Topics<Partition> topics;
  void fields(Fields& f) {
    f(group);
    f.since(1, generation, member_id);
    f.since(7, instance_id);
    f.within(2, 4, retention_ms);
    f(topics);
  }
};

struct OffsetCommitResponse {
  std::int32_t throttle_ms = 0;
  Topics<PartitionError> topics;
  void fields(Fields& f) {
    f.since(3, throttle_ms);
    f(topics);
  }
};

struct OffsetFetchRequest {
  static constexpr Api kApi{.key = 9, .name = "OffsetFetch", .oldest = 0, .newest = 8, .flexible = 6};
  struct Group {
    std::string name;
    std::optional<Topics<std::int32_t>> topics;  ///< null = all
    void fields(Fields& f) { f(name, topics); }
  };
  Group one;
  std::vector<Group> all;
  bool wants_stable = false;
  void fields(Fields& f) {
    f.until(7, one.name, one.topics);
    f.since(8, all);
    f.since(7, wants_stable);
  }
};

struct OffsetFetchResponse {
  struct Partition {
    std::int32_t index = 0;
    Error error = Error::none;
    std::int64_t offset = -1;
    std::int32_t leader_epoch = -1;
    std::string metadata = {};
    void fields(Fields& f) {
      f(index, offset);
      f.since(5, leader_epoch);
      f(metadata, error);
    }
  };
  struct Group {
    std::string name;
    Topics<Partition> topics;
    Error error = Error::none;
    void fields(Fields& f) { f(name, topics, error); }
  };
  std::int32_t throttle_ms = 0;
  Group one;
  std::vector<Group> all;
  void fields(Fields& f) {
    f.since(3, throttle_ms);
    f.until(7, one.topics);
    f.within(2, 7, one.error);
    f.since(8, all);
  }
};

struct OffsetDeleteRequest {
  static constexpr Api kApi{.key = 47, .name = "OffsetDelete", .oldest = 0, .newest = 0};
  std::string group;
  Topics<std::int32_t> topics;
  void fields(Fields& f) { f(group, topics); }
};

struct OffsetDeleteResponse {
  Error error = Error::none;
  std::int32_t throttle_ms = 0;
  Topics<PartitionError> topics;
  void fields(Fields& f) { f(error, throttle_ms, topics); }
};

// --- for operators

struct DescribeGroupsRequest {
  static constexpr Api kApi{.key = 15, .name = "DescribeGroups", .oldest = 0, .newest = 5, .flexible = 5};
  std::vector<std::string> groups;
  bool wants_operations = false;
  void fields(Fields& f) {
    f(groups);
    f.since(3, wants_operations);
  }
};

struct DescribeGroupsResponse {
  struct Member {
    std::string id;
    NullableText instance_id;
    std::string client_id;
    std::string client_host;
    Blob metadata;
    Blob assignment;
    void fields(Fields& f) {
      f(id);
      f.since(4, instance_id);
      f(client_id, client_host, metadata, assignment);
    }
  };
  struct Group {
    Error error = Error::none;
    std::string name = {};
    std::string state = {};
    std::string protocol_type = {};
    std::string protocol = {};
    std::vector<Member> members = {};
    std::int32_t operations = kOperationsOmitted;
    void fields(Fields& f) {
      f(error, name, state, protocol_type, protocol, members);
      f.since(3, operations);
    }
  };
  std::int32_t throttle_ms = 0;
  std::vector<Group> groups;
  void fields(Fields& f) {
    f.since(1, throttle_ms);
    f(groups);
  }
};

struct ListGroupsRequest {
  static constexpr Api kApi{.key = 16, .name = "ListGroups", .oldest = 0, .newest = 4, .flexible = 3};
  std::vector<std::string> states;  ///< none = all
  void fields(Fields& f) { f.since(4, states); }
};

struct ListGroupsResponse {
  struct Group {
    std::string name;
    std::string protocol_type;
    std::string state;
    void fields(Fields& f) {
      f(name, protocol_type);
      f.since(4, state);
    }
  };
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  std::vector<Group> groups;
  void fields(Fields& f) {
    f.since(1, throttle_ms);
    f(error, groups);
  }
};

struct DeleteGroupsRequest {
  static constexpr Api kApi{.key = 42, .name = "DeleteGroups", .oldest = 0, .newest = 2, .flexible = 2};
  std::vector<std::string> groups;
  void fields(Fields& f) { f(groups); }
};

struct DeleteGroupsResponse {
  struct Group {
    std::string name;
    Error error = Error::none;
    void fields(Fields& f) { f(name, error); }
  };
  std::int32_t throttle_ms = 0;
  std::vector<Group> groups;
  void fields(Fields& f) { f(throttle_ms, groups); }
};

}  // namespace weir::broker::kafka
