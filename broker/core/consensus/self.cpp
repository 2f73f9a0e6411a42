#include "broker/core/consensus/self.hpp"

#include <algorithm>

namespace weir::broker {

Self::Self(NodeConfig config, storage::Identity identity, const raft::Recovered& log)
    : config_(std::move(config)),
      identity_(std::move(identity)),
      id_(wire::node_id(config_.name)),
      started_term_(log.hard_state.current_term),
      started_index_(log.last_index) {}

raft::Config Self::raft_config() const {
  raft::Config config;
  config.id = id_;
  config.election_ticks_min = config_.election_timeout_min_ms / config_.tick_ms;
  config.election_ticks_max = config_.election_timeout_max_ms / config_.tick_ms;
  config.heartbeat_ticks = std::max(1U, config_.heartbeat_ms / config_.tick_ms);
  // An election takes several writes in a row, and each may take almost as long as one that hangs.
  constexpr std::uint64_t kWritesOfPatience = 5;
  config.patience_ticks =
      static_cast<std::uint32_t>(kWritesOfPatience * config_.disk_stall_timeout_ms / config_.tick_ms);
  config.seed = config_.random.seed;
  // An entry that Raft keeps for followers and the cache keeps for readers is in memory only once.
  config.tail_bytes_max = std::min(config.tail_bytes_max, config_.entry_cache_bytes);
  return config;
}

wire::Hello Self::hello() const {
  return {.version_min = wire::kProtocolVersion,
          .version_max = wire::kProtocolVersion,
          .cluster_id = identity_.cluster_id,
          .node = config_.name,
          .incarnation = identity_.incarnation,
          .boot_nonce = config_.random.boot_nonce,
          .members = config_.members,
          .raft_address = config_.raft_address,
          .http_address = config_.http_address,
          .started_term = started_term_,
          .started_index = started_index_,
          .lost_data = identity_.lost_data,
          .level = config_.level_known,
          .level_max = config_.level_max,
          .http_listen = config_.clients.http_listen,
          .kafka_address = config_.clients.kafka,
          .settings = config_.cluster.shared,
          .retention = wire::StatedRetention{.age_ms = config_.retention.age_ms,
                                             .bytes = config_.retention.bytes,
                                             .count = config_.retention.count,
                                             .remember_ms = config_.retention.remember_ms}};
}

}  // namespace weir::broker
