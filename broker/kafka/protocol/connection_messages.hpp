// The messages with which a client begins: versions, authentication, and who serves what. Values only: no thread rule.
#pragma once

#include "broker/kafka/protocol/fields.hpp"

namespace weir::broker::kafka {

/// For a field of authorized operations: they are not stated.
inline constexpr std::int32_t kOperationsOmitted = INT32_MIN;

struct ApiVersionsRequest {
  static constexpr Api kApi{.key = 18, .name = "ApiVersions", .oldest = 0, .newest = 3, .flexible = 3};
  std::string software;
  std::string software_version;
  void fields(Fields& f) { f.since(3, software, software_version); }
};

struct ApiVersionsResponse {
  struct Range {
    Api api;
    void fields(Fields& f) { f(api.key, api.oldest, api.newest); }
  };
  Error error = Error::none;
  std::vector<Range> apis;
  std::int32_t throttle_ms = 0;
  void fields(Fields& f) {
    f(error, apis);
    f.since(1, throttle_ms);
  }
};

struct SaslHandshakeRequest {
  static constexpr Api kApi{.key = 17, .name = "SaslHandshake", .oldest = 0, .newest = 1};
  std::string mechanism;
  void fields(Fields& f) { f(mechanism); }
};

struct SaslHandshakeResponse {
  Error error = Error::none;
  std::vector<std::string> mechanisms;
  void fields(Fields& f) { f(error, mechanisms); }
};

struct SaslAuthenticateRequest {
  static constexpr Api kApi{.key = 36, .name = "SaslAuthenticate", .oldest = 0, .newest = 2, .flexible = 2};
  Blob message;
  void fields(Fields& f) { f(message); }
};

struct SaslAuthenticateResponse {
  Error error = Error::none;
  NullableText text;
  Blob message;
  std::int64_t lifetime_ms = 0;  ///< the client authenticates again before then; 0 = never
  void fields(Fields& f) {
    f(error, text, message);
    f.since(1, lifetime_ms);
  }
};

struct MetadataRequest {
  static constexpr Api kApi{.key = 3, .name = "Metadata", .oldest = 0, .newest = 12, .flexible = 9};
  struct Topic {
    Uuid id;
    NullableText name;
    void fields(Fields& f) {
      f.since(10, id);
      f(name);
    }
  };
  std::optional<std::vector<Topic>> topics;  ///< null = all; in version 0, none = all
  bool may_create = true;
  bool wants_cluster_operations = false;
  bool wants_topic_operations = false;
  void fields(Fields& f) {
    f(topics);
    f.since(4, may_create);
    f.within(8, 10, wants_cluster_operations);
    f.since(8, wants_topic_operations);
  }
};

struct Broker {
  std::int32_t id = -1;
  std::string host;
  std::int32_t port = -1;
};

/// Ids of brokers. All partitions have the same.
struct Replicas {
  std::vector<std::int32_t> all;
  std::vector<std::int32_t> in_sync;
  std::vector<std::int32_t> offline;
};

struct MetadataResponse {
  struct Node {
    Broker broker;
    NullableText rack = {};
    void fields(Fields& f) {
      f(broker.id, broker.host, broker.port);
      f.since(1, rack);
    }
  };
  struct Partition {
    Error error = Error::none;
    std::int32_t index = 0;
    std::int32_t leader = -1;
    Replicas* replicas = nullptr;
    std::int32_t leader_epoch = -1;
    void fields(Fields& f) {
      f(error, index, leader);
      f.since(7, leader_epoch);
      f(replicas->all, replicas->in_sync);
      f.since(5, replicas->offline);
    }
  };
  struct Topic {
    Error error = Error::none;
    NullableText name = {};  ///< null only from version 12 on, for an id that was not found
    Generated<Partition> partitions = {};
    Uuid id = {};
    bool is_internal = false;
    std::int32_t operations = kOperationsOmitted;
    void fields(Fields& f) {
      f(error, name);
      f.since(10, id);
      f.since(1, is_internal);
      f(partitions);
      f.since(8, operations);
    }
  };
  std::int32_t throttle_ms = 0;
  std::vector<Node> nodes;
  NullableText cluster_id;
  std::int32_t controller = -1;
  Generated<Topic> topics;
  std::int32_t operations = kOperationsOmitted;
  void fields(Fields& f) {
    f.since(3, throttle_ms);
    f(nodes);
    f.since(2, cluster_id);
    f.since(1, controller);
    f(topics);
    f.within(8, 10, operations);
  }
};

struct FindCoordinatorRequest {
  static constexpr Api kApi{.key = 10, .name = "FindCoordinator", .oldest = 0, .newest = 4, .flexible = 3};
  static constexpr std::int8_t kOfGroup = 0;
  static constexpr std::int8_t kOfTransaction = 1;
  std::string key;
  std::int8_t kind = kOfGroup;
  std::vector<std::string> keys;
  void fields(Fields& f) {
    f.until(3, key);
    f.since(1, kind);
    f.since(4, keys);
  }
};

struct FindCoordinatorResponse {
  struct Found {
    std::string key = {};
    Broker broker = {};
    Error error = Error::none;
    NullableText text = {};
    void fields(Fields& f) { f(key, broker.id, broker.host, broker.port, error, text); }
  };
  std::int32_t throttle_ms = 0;
  Found one;
  std::vector<Found> all;
  void fields(Fields& f) {
    f.since(1, throttle_ms);
    f.until(3, one.error);
    f.within(1, 3, one.text);
    f.until(3, one.broker.id, one.broker.host, one.broker.port);
    f.since(4, all);
  }
};

struct DescribeClusterRequest {
  static constexpr Api kApi{.key = 60, .name = "DescribeCluster", .oldest = 0, .newest = 1, .flexible = 0};
  /// The other type of endpoint, 2, is that of KRaft's controllers.
  static constexpr std::int8_t kBrokers = 1;
  bool wants_operations = false;
  std::int8_t endpoint_type = kBrokers;
  void fields(Fields& f) {
    f(wants_operations);
    f.since(1, endpoint_type);
  }
};

struct DescribeClusterResponse {
  struct Node {
    Broker broker;
    NullableText rack = {};
    void fields(Fields& f) { f(broker.id, broker.host, broker.port, rack); }
  };
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  NullableText text;
  std::int8_t endpoint_type = DescribeClusterRequest::kBrokers;
  std::string cluster_id;
  std::int32_t controller = -1;
  std::vector<Node> nodes;
  std::int32_t operations = kOperationsOmitted;
  void fields(Fields& f) {
    f(throttle_ms, error, text);
    f.since(1, endpoint_type);
    f(cluster_id, controller, nodes, operations);
  }
};

}  // namespace weir::broker::kafka
