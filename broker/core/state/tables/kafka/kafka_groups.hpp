// The replicated part of Kafka's consumer groups: the last finished rebalance of each, and its committed offsets
// (docs/design/kafka.md#groups). Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/state/saving/saved_table.hpp"
#include "wire/level.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

inline constexpr std::size_t kKafkaGroupsMax = 10'000;
/// For all groups and offsets, as they are saved.
inline constexpr std::size_t kKafkaGroupBytesMax = std::size_t{64} << 20U;
/// A group's offsets are listed or removed in one turn of the core strand.
inline constexpr std::size_t kGroupOffsetsMax = 50'000;
/// How long a group without members stays after its last commit or rebalance. Kafka's own default.
inline constexpr std::uint64_t kEmptyGroupKeptMs = std::uint64_t{7} * 24 * 60 * 60 * 1000;

class KafkaGroups {
 public:
  struct Group {
    wire::KafkaGeneration generation;
    std::uint64_t idle_since_ms = 0;  ///< only counts without members
    /// The places of the members, sorted by each of their ids, as every commit looks for its own. Not saved.
    std::vector<std::uint32_t> by_id = {};
    std::vector<std::uint32_t> by_instance_id = {};

    void save(ImageWriter& image, const std::string& name) const;
    std::string restore(ImageReader& image);
  };
  /// Its key is the group's name, a zero byte, and the partition's name.
  struct Commit {
    Offset offset;
    std::string metadata;
    // From Level::kafka_commits on.
    std::int32_t leader_epoch = -1;
    std::uint64_t moved_ms = 0;  ///< log time of the last commit that changed the offset; 0 = not known

    void save(ImageWriter& image, const std::string& key) const;
    std::string restore(ImageReader& image);
  };

  [[nodiscard]] const SavedTable<std::string, Group>::Rows& all() const { return groups_.rows(); }
  /// Null if there is none.
  [[nodiscard]] const Group* find(std::string_view name) const { return groups_.find(name); }
  /// In order of their partitions' names, beginning after the partition `after`.
  [[nodiscard]] std::vector<wire::KafkaOffset> offsets(std::string_view group, std::string_view after = {},
                                                       std::size_t count_max = SIZE_MAX) const;
  [[nodiscard]] std::optional<wire::KafkaOffset> offset(std::string_view group, const std::string& partition) const;
  /// Commit::moved_ms; 0 without a commit.
  [[nodiscard]] std::uint64_t moved_ms(std::string_view group, std::string_view partition) const;
  [[nodiscard]] bool has_room_for(std::string_view name) const {
    return all().size() < kKafkaGroupsMax || all().contains(name);
  }

  /// Group::idle_since_ms, and the name.
  using ByIdleTime = std::set<std::pair<std::uint64_t, std::string>>;
  /// The groups without members and offsets.
  [[nodiscard]] const ByIdleTime& spent() const { return spent_; }

  /// The entry that has a change.
  struct When {
    raft::Term term;
    std::uint64_t time_ms = 0;
    wire::Level level = wire::Level::kafka;
  };
  /// Requires a change that is of a group.
  wire::Outcome change(const wire::KafkaChange& asked, When when);
  /// The two halves of a commit, which a transaction does at different times. The first checks it and creates the
  /// group, or returns its outcome. The second requires that the group exists.
  [[nodiscard]] std::optional<wire::Outcome> prepare_commit(const wire::KafkaChange& asked, When when);
  void store_offset(const std::string& group, const wire::KafkaOffset& offset, When when);
  [[nodiscard]] bool has_offsets_of(std::string_view topic) const { return topic_counts_.contains(topic); }
  void forget_offset(const std::string& group, const std::string& partition);
  /// Forgets what all groups have committed in the partitions of a topic.
  void forget_topic(std::string_view topic);
  /// Removes one group whose time is over.
  void expire(std::uint64_t time_ms);
  [[nodiscard]] bool has_expired(std::uint64_t time_ms) const {
    return !idle_.empty() && idle_.begin()->first + kEmptyGroupKeptMs < time_ms;
  }

  /// 0 while there are none.
  [[nodiscard]] std::uint64_t digest() const { return groups_.digest() ^ commits_.digest(); }

  // --- checkpoints, as in SavedTable
  void save(ImageWriter& image) const;
  void begin_saving();
  [[nodiscard]] bool go_on_saving(std::size_t& looks, ImageWriter& image);
  [[nodiscard]] std::size_t saved_bytes() const { return groups_.saved_bytes() + commits_.saved_bytes(); }
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  wire::Outcome rebalance(const wire::KafkaChange& asked, std::uint64_t time_ms);
  wire::Outcome commit(const wire::KafkaChange& asked, When when);
  /// The refusal if the group cannot be created, or cannot grow by that much.
  [[nodiscard]] std::optional<wire::Refused> check_room(const std::string& name, std::size_t more_bytes) const;
  void put(const std::string& name, Group group);
  /// Enter a group in idle_ and spent_ as far as it belongs there, and take it out of both.
  void index_idle(const std::string& name, const Group& group);
  void unindex_idle(const std::string& name);
  [[nodiscard]] std::size_t offset_count(std::string_view group) const;
  void count_offset(std::string_view group, std::string_view partition);
  void remove(const std::string& name);

  SavedTable<std::string, Group> groups_;
  SavedTable<std::string, Commit> commits_;
  std::map<std::string, std::size_t, std::less<>> offset_counts_;  ///< of the groups that have committed
  std::map<std::string, std::size_t, std::less<>> topic_counts_;   ///< the same by whole topic; none is 0
  ByIdleTime idle_;                                                ///< the groups without members
  ByIdleTime spent_;
};

}  // namespace weir::broker
