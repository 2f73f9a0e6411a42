// The messages of admin tools: topics, partitions and configs. Values only: no thread rule.
#pragma once

#include "broker/kafka/protocol/fields.hpp"

namespace weir::broker::kafka {

// --- topics

struct ConfigValue {
  std::string name;
  NullableText value;
  void fields(Fields& f) { f(name, value); }
};

/// Where the value of a config comes from.
inline constexpr std::int8_t kSetForTopic = 1;
inline constexpr std::int8_t kSetByDefault = 5;

struct CreateTopicsRequest {
  static constexpr Api kApi{.key = 19, .name = "CreateTopics", .oldest = 2, .newest = 7, .flexible = 5};
  struct Assignment {
    std::int32_t partition = 0;
    std::vector<std::int32_t> brokers;
    void fields(Fields& f) { f(partition, brokers); }
  };
  struct Topic {
    std::string name;
    std::int32_t partitions = -1;
    std::int16_t replication_factor = -1;
    std::vector<Assignment> assignments;
    std::vector<ConfigValue> configs;
    void fields(Fields& f) { f(name, partitions, replication_factor, assignments, configs); }
  };
  std::vector<Topic> topics;
  std::int32_t timeout_ms = 0;
  bool only_validates = false;
  void fields(Fields& f) { f(topics, timeout_ms, only_validates); }
};

struct CreateTopicsResponse {
  struct Config {
    ConfigValue config;
    bool is_read_only = false;
    std::int8_t source = kSetForTopic;
    bool is_sensitive = false;
    void fields(Fields& f) { f(config.name, config.value, is_read_only, source, is_sensitive); }
  };
  struct Topic {
    std::string name = {};
    Uuid id = {};
    Error error = Error::none;
    NullableText text = {};
    std::int32_t partitions = -1;
    std::int16_t replication_factor = -1;
    std::vector<Config> configs = {};
    void fields(Fields& f) {
      f(name);
      f.since(7, id);
      f(error, text);
      f.since(5, partitions, replication_factor, configs);
    }
  };
  std::int32_t throttle_ms = 0;
  std::vector<Topic> topics;
  void fields(Fields& f) { f(throttle_ms, topics); }
};

struct DeleteTopicsRequest {
  static constexpr Api kApi{.key = 20, .name = "DeleteTopics", .oldest = 1, .newest = 6, .flexible = 4};
  struct Topic {
    NullableText name;
    Uuid id = {};
    void fields(Fields& f) { f(name, id); }
  };
  std::vector<Topic> topics;
  std::vector<std::string> names;
  std::int32_t timeout_ms = 0;
  void fields(Fields& f) {
    f.since(6, topics);
    f.until(5, names);
    f(timeout_ms);
  }
};

struct DeleteTopicsResponse {
  struct Topic {
    NullableText name;
    Error error = Error::none;
    NullableText text = {};
    Uuid id = {};
    void fields(Fields& f) {
      f(name);
      f.since(6, id);
      f(error);
      f.since(5, text);
    }
  };
  std::int32_t throttle_ms = 0;
  std::vector<Topic> topics;
  void fields(Fields& f) { f(throttle_ms, topics); }
};

struct CreatePartitionsRequest {
  static constexpr Api kApi{.key = 37, .name = "CreatePartitions", .oldest = 0, .newest = 3, .flexible = 2};
  struct Assignment {
    std::vector<std::int32_t> brokers;
    void fields(Fields& f) { f(brokers); }
  };
  struct Topic {
    std::string name;
    std::int32_t count = 0;
    std::optional<std::vector<Assignment>> assignments;
    void fields(Fields& f) { f(name, count, assignments); }
  };
  std::vector<Topic> topics;
  std::int32_t timeout_ms = 0;
  bool only_validates = false;
  void fields(Fields& f) { f(topics, timeout_ms, only_validates); }
};

struct CreatePartitionsResponse {
  struct Topic {
    std::string name;
    Error error = Error::none;
    NullableText text = {};
    void fields(Fields& f) { f(name, error, text); }
  };
  std::int32_t throttle_ms = 0;
  std::vector<Topic> topics;
  void fields(Fields& f) { f(throttle_ms, topics); }
};

struct DeleteRecordsRequest {
  static constexpr Api kApi{.key = 21, .name = "DeleteRecords", .oldest = 0, .newest = 2, .flexible = 2};
  static constexpr std::int64_t kAll = -1;
  struct Partition {
    std::int32_t index = 0;
    std::int64_t before = kAll;
    void fields(Fields& f) { f(index, before); }
  };
  Topics<Partition> topics;
  std::int32_t timeout_ms = 0;
  void fields(Fields& f) { f(topics, timeout_ms); }
};

struct DeleteRecordsResponse {
  struct Partition {
    std::int32_t index = 0;
    Error error = Error::none;
    std::int64_t first_offset = -1;
    void fields(Fields& f) { f(index, first_offset, error); }
  };
  std::int32_t throttle_ms = 0;
  Topics<Partition> topics;
  void fields(Fields& f) { f(throttle_ms, topics); }
};

// --- configs

inline constexpr std::int8_t kTopicResource = 2;
inline constexpr std::int8_t kBrokerResource = 4;

struct DescribeConfigsRequest {
  static constexpr Api kApi{.key = 32, .name = "DescribeConfigs", .oldest = 0, .newest = 4, .flexible = 4};
  struct Resource {
    std::int8_t kind = 0;
    std::string name;
    std::optional<std::vector<std::string>> configs;  ///< null or none = all
    void fields(Fields& f) { f(kind, name, configs); }
  };
  std::vector<Resource> resources;
  bool wants_synonyms = false;
  bool wants_documentation = false;
  void fields(Fields& f) {
    f(resources);
    f.since(1, wants_synonyms);
    f.since(3, wants_documentation);
  }
};

struct DescribeConfigsResponse {
  struct Config {
    ConfigValue config;
    std::int8_t source = kSetByDefault;
    bool is_read_only = false;
    bool is_sensitive = false;
    EmptyArray synonyms = {};
    std::int8_t type = 0;  ///< not stated
    NullableText documentation = {};
    void fields(Fields& f) {
      bool is_default = source == kSetByDefault;
      f(config.name, config.value, is_read_only);
      f.until(0, is_default);
      f.since(1, source);
      f(is_sensitive);
      f.since(1, synonyms);
      f.since(3, type, documentation);
    }
  };
  struct Resource {
    Error error = Error::none;
    NullableText text = {};
    std::int8_t kind = 0;
    std::string name = {};
    std::vector<Config> configs = {};
    void fields(Fields& f) { f(error, text, kind, name, configs); }
  };
  std::int32_t throttle_ms = 0;
  std::vector<Resource> resources;
  void fields(Fields& f) { f(throttle_ms, resources); }
};

template <class Config>
struct ResourceWith {
  std::int8_t kind = 0;
  std::string name;
  std::vector<Config> configs;
  void fields(Fields& f) { f(kind, name, configs); }
};

struct AlterConfigsRequest {
  static constexpr Api kApi{.key = 33, .name = "AlterConfigs", .oldest = 0, .newest = 2, .flexible = 2};
  std::vector<ResourceWith<ConfigValue>> resources;
  bool only_validates = false;
  void fields(Fields& f) { f(resources, only_validates); }
};

struct ConfigEdit {
  static constexpr std::int8_t kSet = 0;
  static constexpr std::int8_t kDelete = 1;
  static constexpr std::int8_t kAppend = 2;
  static constexpr std::int8_t kSubtract = 3;
  ConfigValue config;
  std::int8_t operation = kSet;
  void fields(Fields& f) { f(config.name, operation, config.value); }
};

struct IncrementalAlterConfigsRequest {
  static constexpr Api kApi{.key = 44, .name = "IncrementalAlterConfigs", .oldest = 0, .newest = 1, .flexible = 1};
  std::vector<ResourceWith<ConfigEdit>> resources;
  bool only_validates = false;
  void fields(Fields& f) { f(resources, only_validates); }
};

/// For both.
struct AlterConfigsResponse {
  struct Resource {
    Error error = Error::none;
    NullableText text;
    std::int8_t kind = 0;
    std::string name;
    void fields(Fields& f) { f(error, text, kind, name); }
  };
  std::int32_t throttle_ms = 0;
  std::vector<Resource> resources;
  void fields(Fields& f) { f(throttle_ms, resources); }
};

// --- what dashboards ask

struct DescribeLogDirsRequest {
  static constexpr Api kApi{.key = 35, .name = "DescribeLogDirs", .oldest = 1, .newest = 4, .flexible = 2};
  std::optional<Topics<std::int32_t>> topics;  ///< null = all
  void fields(Fields& f) { f(topics); }
};

struct DescribeLogDirsResponse {
  struct Partition {
    std::int32_t index = 0;
    std::int64_t bytes = 0;
    std::int64_t lag = 0;
    bool is_future = false;
    void fields(Fields& f) { f(index, bytes, lag, is_future); }
  };
  struct Directory {
    Error error = Error::none;
    std::string path = {};
    Topics<Partition> topics = {};
    std::int64_t total_bytes = -1;
    std::int64_t usable_bytes = -1;
    void fields(Fields& f) {
      f(error, path, topics);
      f.since(4, total_bytes, usable_bytes);
    }
  };
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  std::vector<Directory> directories;
  void fields(Fields& f) {
    f(throttle_ms);
    f.since(3, error);
    f(directories);
  }
};

struct DescribeAclsRequest {
  static constexpr Api kApi{.key = 29, .name = "DescribeAcls", .oldest = 1, .newest = 3, .flexible = 2};
  std::int8_t resource_kind = 0;
  NullableText resource;
  std::int8_t pattern_kind = 0;
  NullableText principal;
  NullableText host;
  std::int8_t operation = 0;
  std::int8_t permission = 0;
  void fields(Fields& f) { f(resource_kind, resource, pattern_kind, principal, host, operation, permission); }
};

struct DescribeAclsResponse {
  std::int32_t throttle_ms = 0;
  Error error = Error::none;
  NullableText text;
  EmptyArray resources;
  void fields(Fields& f) { f(throttle_ms, error, text, resources); }
};

}  // namespace weir::broker::kafka
