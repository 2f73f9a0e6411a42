// The model's Kafka groups: their generations and committed offsets. Members believe the coordinator's rebalances, so
// the model checks each of them. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/history/shelf/local_state.hpp"
#include "tests/sim/checkers/verdict.hpp"
#include "tests/sim/history.hpp"
#include "wire/outcome.hpp"

namespace weir::sim {

class ConsumerModel {
 public:
  ConsumerModel(Verdict& verdict, Coverage& coverage) : verdict_(verdict), coverage_(coverage) {}

  /// Requires a change that is of a group. `term` is that of its entry.
  [[nodiscard]] wire::Outcome apply(const wire::KafkaChange& change, raft::Term term, std::uint64_t time_ms);
  /// Removes the group that has been empty for longest, if its time is over.
  void end_idle(std::uint64_t time_ms);
  void forget_topic(const std::string& topic);
  /// Of a transaction that has ended. False if the group is gone.
  [[nodiscard]] bool store_offset(const std::string& group, const wire::KafkaOffset& offset);

  /// The latest one. It has no members if there is no such group.
  [[nodiscard]] wire::KafkaGeneration generation(const std::string& group) const;
  /// Fails unless a rebalance in the log has given that member that assignment.
  void check_assigned(const std::string& group, const wire::KafkaCommitter& member,
                      const std::string& assignment) const;
  /// How many rebalances stood in an entry of another term than their own.
  [[nodiscard]] std::uint64_t deposed_count() const { return deposed_count_; }
  [[nodiscard]] bool has_groups_of(const broker::LocalState& state) const;

 private:
  struct Group {
    wire::KafkaGeneration generation;
    std::uint64_t used_ms = 0;
    std::map<std::string, wire::KafkaOffset> offsets;
  };

  void rebalance(const wire::KafkaChange& change, std::uint64_t time_ms);
  [[nodiscard]] wire::KafkaResult commit(const wire::KafkaChange& change, std::uint64_t time_ms);

  Verdict& verdict_;
  Coverage& coverage_;
  std::map<std::string, Group> groups_;
  std::vector<std::pair<std::string, wire::KafkaGeneration>> rebalances_;  ///< of all groups, in log order
  std::uint64_t deposed_count_ = 0;
};

}  // namespace weir::sim
