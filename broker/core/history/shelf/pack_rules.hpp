// What is retained as of one entry, in a copy that can leave the core strand. It lets a row go only if apply, too, has
// let it go by then (IdSearch::is_kept).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/state/query/topic_usage.hpp"
#include "broker/core/state/tables/ids/batch_key.hpp"
#include "storage/packs/rows.hpp"

namespace weir::broker {

/// Copies the rules of the topics in steps, as there may be a million. Runs on the core strand.
class RuleCopy {
 public:
  struct Named {
    TopicId topic;
    std::string name;
    TopicRule rule;
    bool is_compacted = false;              ///< at this moment, whatever the entry
    bool has_erased_keys = false;           ///< likewise
    std::optional<PackedUsage> usage = {};  ///< of a compacted topic that has a quota
  };

  /// The rules as of the entry that ordered this job, which must stay among the node's jobs.
  explicit RuleCopy(const PackJob& job) : entry_(job.row.number), horizon_(job.horizon), compacted_(job.compacted) {}
  /// The rules of this moment, or later ones.
  explicit RuleCopy(const LocalState& state)
      : horizon_(state.horizon()), has_holes_(state.packs().replaced_to() != Position{}) {}

  /// Call this first to get Named::usage.
  void add_usage() { has_usage_ = true; }
  /// True: it is complete.
  bool go_on(const LocalState& state, std::size_t looks);

 private:
  friend class PackRules;
  void add(const LocalState& state, TopicId topic, std::string_view name);

  std::optional<std::uint64_t> entry_;
  TopicRule of_others_;  ///< of a name that is not in the copy
  bool has_begun_ = false;
  bool has_usage_ = false;
  /// A name may get another topic while the copy is made, so it says nothing of what is stored behind these.
  Position known_to_;
  raft::Index known_at_;
  raft::Index rows_from_;  ///< Topics::rows_from
  raft::Index dedup_rule_since_;
  raft::Index lasting_from_;  ///< Topics::lasting_from
  Horizon horizon_;
  std::shared_ptr<const wire::PositionSet> compacted_ = std::make_shared<const wire::PositionSet>();
  bool has_holes_ = false;
  TopicId next_;
  TopicId next_forgotten_;
  std::deque<Named> rules_;  ///< until a topic is forgotten, none of one that keeps everything
};

/// Any thread.
class PackRules {
 public:
  /// Requires a complete copy.
  explicit PackRules(RuleCopy copy);
  PackRules(const PackRules&) = delete;
  PackRules& operator=(const PackRules&) = delete;
  ~PackRules() = default;

  [[nodiscard]] TopicRule rule(TopicId topic) const;
  [[nodiscard]] Offset first_offset(TopicId topic) const { return rule(topic).first_offset; }
  /// For the topic that had this name at that position. A pack never has two topics of one name.
  [[nodiscard]] Offset first_offset(std::string_view topic, Position position) const;
  [[nodiscard]] Offset first_offset(const storage::packs::Slice& slice) const {
    return first_offset(slice.topic, slice.first_position);
  }
  [[nodiscard]] const TopicRule& rule(std::string_view topic) const;
  /// Ids of this topic from before this log time are forgotten.
  [[nodiscard]] std::uint64_t ids_from(std::string_view topic) const {
    return rule(topic).ids_from(copy_.horizon_.time_ms, copy_.horizon_.leaps);
  }
  [[nodiscard]] bool keeps(const storage::packs::Id& id) const;
  /// Whether this key of a batch lasts only while anything before it does.
  [[nodiscard]] bool is_loose_key(const storage::packs::Id& key) const;
  /// Whether the key of a batch may outlast the ids of its events in this topic.
  [[nodiscard]] bool keys_may_outlast(TopicId topic) const;
  /// As far as keys of batches depend on it.
  [[nodiscard]] wire::Level level_at(raft::Index index) const {
    return index > copy_.dedup_rule_since_ ? wire::Level::dedup_rule : wire::Level::first;
  }
  [[nodiscard]] bool is_compacted(std::string_view topic) const;
  /// Null if the topic keeps everything.
  [[nodiscard]] const RuleCopy::Named* find(std::string_view topic) const;
  [[nodiscard]] const std::deque<RuleCopy::Named>& all() const { return copy_.rules_; }
  [[nodiscard]] raft::Index known_at() const { return copy_.known_at_; }
  /// Whether compaction has ever removed an event. Only for the rules of this moment.
  [[nodiscard]] bool has_holes() const { return copy_.has_holes_; }
  /// The events that the job leaves out.
  [[nodiscard]] const wire::PositionSet& compacted() const { return *copy_.compacted_; }
  /// Whether all topics keep everything. Claims may still have ended.
  [[nodiscard]] bool is_empty() const { return by_name_.empty() && !has_forgotten(); }

 private:
  [[nodiscard]] bool has_forgotten() const { return copy_.of_others_ != TopicRule{}; }
  [[nodiscard]] KeyHorizon key_horizon() const;
  [[nodiscard]] bool keeps_claim(const storage::packs::Id& id, const TopicRule& own) const;

  RuleCopy copy_;
  std::unordered_map<std::string_view, const RuleCopy::Named*> by_name_;  ///< points into copy_
};

}  // namespace weir::broker
