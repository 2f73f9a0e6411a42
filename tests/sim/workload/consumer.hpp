// A member of a Kafka group. It joins, syncs, sends heartbeats and commits. Until the healing it also leaves, falls
// silent, restarts, loses responses and commits under an identity that it has lost. One thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/core/features/kafka/kafka_info.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/workload/call.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

inline constexpr const char* kConsumersGroup = "consumers";

class Consumer {
 public:
  /// `instance_id` is empty for a dynamic member.
  Consumer(World& world, std::string name, std::string instance_id, Dice dice);

  /// It waits for the feature level.
  void start() { go_on(dice_.between(0, 1'000)); }
  void heal() { is_healed_ = true; }
  /// It falls silent for good, without leaving.
  void retire() { is_retired_ = true; }
  /// Whether it has received its assignment in that generation.
  [[nodiscard]] bool works_in(const wire::KafkaGeneration& generation) const;

 private:
  void go_on(std::uint64_t delay_ms);
  void attempt();
  [[nodiscard]] SimNode* find_coordinator();
  [[nodiscard]] broker::ConsumerCall draw_call();
  void answered(broker::ConsumerAction action, const broker::ConsumerReply& reply);
  void joined(const broker::ConsumerReply& reply);
  void refused(const broker::ConsumerReply& reply);
  /// Forgets its member id, as a new process would.
  void restart();
  void commit();
  /// What an operator does: commits without being a member, deletes offsets or a group.
  void administer();
  [[nodiscard]] wire::KafkaOffset draw_offset();
  [[nodiscard]] bool misbehaves(std::uint32_t one_of) { return !is_healed_ && dice_.chance(1, one_of); }

  World& world_;
  std::string name_;
  Dice dice_;
  Call call_;
  wire::KafkaCommitter self_;
  wire::KafkaCommitter former_;  ///< what it was when it last had an assignment and lost it
  broker::ConsumerAction next_ = broker::ConsumerAction::join;
  std::vector<wire::NamedBytes> assignments_;  ///< that it has made as the group's leader
  SimNode* coordinator_ = nullptr;
  std::uint32_t session_ms_;
  std::uint64_t last_number_ = 0;
  bool is_healed_ = false;
  bool is_retired_ = false;
};

}  // namespace weir::sim
