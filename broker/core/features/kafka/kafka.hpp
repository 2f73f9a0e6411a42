// The feature behind the Kafka port: record batches, partitions, groups and transactions (docs/design/kafka.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/feature.hpp"
#include "broker/core/features/kafka/kafka_info.hpp"
#include "broker/core/features/kafka/stamp_clock.hpp"
#include "broker/core/ports/time_seek.hpp"
#include "broker/core/ports/transaction_info.hpp"

namespace weir::broker {

class Kafka final : public Feature {
 public:
  explicit Kafka(const Kernel& kernel);
  ~Kafka() override;

  /// Node::write for a record batch, which never overtakes an earlier one of its pipeline. A Published, and the refusal
  /// of an unknown producer, get the first offset of the partition. A staged batch (staging_request) has one result,
  /// with the offset that its first record is expected to get.
  void produce(SharedPipeline pipeline, wire::PublishView batch, std::uint32_t timeout_ms, OutcomeDone done);
  /// May be read on any thread.
  [[nodiscard]] const StampClock& stamps() const { return stamps_; }

  // --- partitions
  /// `names`: values::partition_name. Takes one turn, so ask for a few thousand at most.
  [[nodiscard]] FoundPartitions partitions(std::span<const std::string> names) const;
  /// Likewise. The name is empty if no topic has that id.
  [[nodiscard]] std::vector<std::string> topic_names(std::span<const TopicUuid> ids) const;
  /// One step of a seek by timestamp. Repeat the call until the last one.
  void seek_step(const TimeSeek& seek, SeekDone done);

  // --- groups
  /// Only the leader serves the members of groups. A join or a sync waits for the rebalance.
  void coordinate(ConsumerCall call, ConsumerDone done);
  /// What the group has in each of these partitions, which are a few thousand at most.
  [[nodiscard]] std::vector<FoundOffset> offsets(const std::string& group,
                                                 std::span<const std::string> partitions) const;
  /// The next partitions by name in which the group has an offset. Empty: there are no more.
  [[nodiscard]] std::vector<std::string> offset_partitions(const std::string& group, const std::string& after,
                                                           std::size_t count_max) const;
  [[nodiscard]] std::optional<KafkaGroupInfo> group(std::string_view name, Lags lags) const;
  /// In order of name, and as many as one turn allows.
  [[nodiscard]] KafkaGroupPage groups(const KafkaGroupQuery& query) const;

  // --- transactions
  [[nodiscard]] std::optional<TransactionInfo> transaction(std::string_view id) const;
  [[nodiscard]] TransactionPage transactions(const TransactionQuery& query) const;
  /// Waits for the transactions that have records staged in these partitions now, and are decided or have sent offsets.
  /// `done` gets the partitions, sorted, in which one has not ended after timeout_ms. Call after Node::barrier(), with
  /// a few thousand names at most.
  void await_transactions(std::span<const std::string> partitions, std::uint32_t timeout_ms,
                          std::move_only_function<void(std::vector<std::string>)> done);

  void list_tasks(TaskList& tasks) override;
  void restored() override;
  void applied(const DecodedEntry& entry, const Applied& applied) override;
  void run_applied() override;
  void role_is(raft::Role role) override;
  void intercept(const WriteRequest& request, std::uint32_t timeout_ms, OutcomeDone& done) override;
  void add_counters(Counters& counters) const override;

 private:
  struct Parts;

  const Kernel& node_;
  StampClock stamps_;
  TransactionEnds ends_;  ///< since the start
  std::unique_ptr<Parts> parts_;
};

}  // namespace weir::broker
