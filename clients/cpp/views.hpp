#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/endpoint.hpp"
#include "clients/cpp/error.hpp"

/// The answers of the routes that describe a cluster, as values. What an answer leaves out is nullopt or empty.
namespace weir::client {

/// The feature level of 0.5.0, the oldest release that clients and commands work with.
inline constexpr std::uint64_t kFeatureLevelMin = 9;

/// What a node knows of its bucket.
struct BucketView {
  bool read_only = false;
  bool down = false;
  std::string trouble = {};  ///< why it is down, or a request has failed; empty = none has
  std::vector<std::uint64_t> bad_packs = {};
  std::uint64_t stored_packs = 0;
  std::uint64_t waiting_packs = 0;
  std::uint64_t evicted_bytes = 0;
  std::optional<std::uint64_t> safe_index = {};  ///< this and its age: only from the leader
  std::uint64_t safe_age_ms = 0;
};

struct MemberView {
  std::string node;
  std::string role;
  std::string http;
  std::string raft;
  std::optional<std::uint64_t> term;
  std::optional<std::uint64_t> last_index;
  std::optional<std::uint64_t> commit_index;
  std::optional<std::uint64_t> applied_index;
  std::optional<std::uint64_t> match_index;
  std::optional<std::uint64_t> fsync_p99_us;
  std::optional<std::uint64_t> disk_bytes;
  std::optional<std::uint64_t> uptime_ms;
  std::optional<bool> healthy;
  std::string disk;  ///< of the node that answered: what is wrong with its disk; empty = nothing is known to be
  std::string why;   ///< why it does not serve as a member does; empty = it does
  std::optional<BucketView> bucket = {};  ///< of the node that answered
};

/// GET /v1/cluster: what one node knows.
struct ClusterView {
  MemberView self;     ///< node, role, term and indexes of the node that answered
  std::string leader;  ///< empty: it knows of none
  std::vector<MemberView> members;
  std::uint64_t level = 0;                 ///< the feature level in force; 0: a broker that knows of none
  std::uint64_t level_known = 0;           ///< a higher one that is held back; 0: none is
  std::vector<std::string> held_back;      ///< by these members, and why: "n3 (is not connected)"
  std::uint64_t throttle_bytes_per_s = 0;  ///< what publishers may send to the node that answered; 0: no limit
  std::string throttled_by = {};           ///< the member whose backlog of packing sets it
  std::string cluster_id = {};             ///< empty: the node has no cluster yet

  /// The http addresses that can be connected to.
  [[nodiscard]] std::vector<Endpoint> endpoints() const;
};

/// POST /v1/cluster/verify: what members hold as of one index.
struct VerifiedView {
  std::uint64_t index = 0;
  std::uint64_t position = 0;
  std::string digest;
  std::vector<std::string> agree;
  std::vector<std::string> differ;
  std::vector<std::string> unreachable;
};
[[nodiscard]] Result<VerifiedView> decode_verified(std::string_view body);

/// POST /v1/cluster/purge: which members have erased what was removed up to one index.
struct PurgedView {
  std::uint64_t index = 0;
  std::vector<std::string> erased;
  std::vector<std::string> pending;
  std::vector<std::string> unreachable;
  std::string bucket_by = {};  ///< when no current object of the cluster will have it; empty = there is no bucket
  std::vector<std::string> bucket_keeps = {};  ///< where it stays beyond that: "versions", "earlier-clusters"
};
[[nodiscard]] Result<PurgedView> decode_purged(std::string_view body);

/// POST /v1/cluster/packs/{pack}/give-up: what is lost with a pack.
struct GivenUpView {
  std::uint64_t topics = 0;
  std::uint64_t events = 0;
  std::vector<std::string> some_topics;
};
[[nodiscard]] Result<GivenUpView> decode_given_up(std::string_view body);

/// One setting of a topic, as it holds.
struct TopicSettingView {
  std::string name;       ///< "retention.age", "retention.bytes", "retention.count", "dedup"; others, such as
                          ///< "compact" and "id_from", only if they are set
  std::string value;      ///< "7d", "1073741824", "off"
  bool of_topic = false;  ///< set on the topic; else a default, of a pattern or of the broker
};

struct PartitionView {
  std::uint64_t first_offset = 0;
  std::uint64_t next_offset = 0;
  std::uint64_t bytes = 0;
};

/// GET /v1/topics/{topic}, and one row of GET /v1/topics.
struct TopicView {
  std::string topic;
  std::uint64_t first_offset = 0;
  std::uint64_t next_offset = 0;
  std::uint64_t events = 0;
  std::string last_time;
  std::uint64_t bytes = 0;  ///< of bodies
  std::vector<TopicSettingView> settings;
  /// With several, the two offsets above are those of partition 0.
  std::uint64_t partition_count = 1;
  std::vector<PartitionView> partitions = {};  ///< empty if it has only one, and in a list of topics
  std::string kafka_name = {};                 ///< empty: Kafka cannot spell it
  bool closed = false;
  std::uint64_t delayed = 0;  ///< events that wait
};

/// GET /v1/topics/{pattern}, and one row of GET /v1/defaults.
struct DefaultsView {
  std::string pattern;
  std::vector<TopicSettingView> settings;  ///< only those that the pattern sets
};

/// Limits for all topics of a pattern together; 0: none.
struct Quota {
  std::uint64_t bytes = 0;
  std::uint64_t topics = 0;
  std::uint64_t tenant = 0;  ///< a `*` level of the pattern, from 1: the limits hold for each of its values
  friend bool operator==(const Quota&, const Quota&) = default;
};

struct TenantUsage {
  std::string tenant;  ///< empty if the quota has no tenants
  std::uint64_t bytes = 0;
  std::uint64_t topics = 0;
  Quota quota = {};  ///< in force for this tenant: its own, or else UsageView::quota
};

/// GET /v1/usage/{pattern}.
struct UsageView {
  Quota quota;
  std::vector<TenantUsage> usage;
  std::string next;  ///< the `from` of the next page; empty: there is none
};
[[nodiscard]] Result<UsageView> decode_usage(std::string_view body);

struct RaftEventView {
  std::string topic;
  std::optional<std::uint64_t> offset;
  std::string id;
  bool duplicate = false;
  std::uint32_t partition = 0;
  bool has_partitions = false;
};

/// One row of GET /v1/raft/log.
struct RaftEntryView {
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  std::string command;
  std::uint64_t bytes = 0;
  std::string state;
  std::vector<RaftEventView> events;  ///< at most the first 16
  std::uint64_t event_count = 0;
  std::string detail = {};  ///< what an entry without events does; often empty
};

[[nodiscard]] Result<ClusterView> decode_cluster(std::string_view body);
[[nodiscard]] Result<TopicView> decode_topic(std::string_view body);
[[nodiscard]] Result<std::vector<TopicView>> decode_topics(std::string_view body);
[[nodiscard]] Result<DefaultsView> decode_defaults(std::string_view body);
[[nodiscard]] Result<std::vector<DefaultsView>> decode_defaults_list(std::string_view body);
[[nodiscard]] Result<std::vector<RaftEntryView>> decode_raft_log(std::string_view body);

/// GET /v1/ids/{topic}.
struct IdView {
  std::optional<std::uint64_t> offset;  ///< none: the id is only claimed, or its event is scheduled
  std::string time;
  std::string owner;            ///< of a claim; empty: it has none
  std::string expires = {};     ///< when a claim ends; empty: it has no lease
  std::string state = {};       ///< "published", "claimed", "scheduled", "cancelled" or "released"
  std::string deliver_at = {};  ///< when a scheduled event is due, or a cancelled one was
  std::uint32_t partition = 0;
  bool has_partitions = false;
};
[[nodiscard]] Result<IdView> decode_id(std::string_view body);

}  // namespace weir::client
