// The model's idempotent producers: their ids, and all batches of their latest epoch in each partition. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/history/shelf/local_state.hpp"
#include "tests/sim/checkers/verdict.hpp"
#include "tests/sim/history.hpp"
#include "wire/level.hpp"
#include "wire/outcome.hpp"

namespace weir::sim {

class ProducerModel {
 public:
  ProducerModel(Verdict& verdict, Coverage& coverage) : verdict_(verdict), coverage_(coverage) {}

  [[nodiscard]] std::uint64_t new_id(std::uint64_t time_ms);
  /// The outcome of a batch that is a retry or out of order; empty if it is to be stored.
  [[nodiscard]] std::optional<wire::Outcome> decide(const wire::ProducerBatch& batch, const std::string& partition,
                                                    std::uint32_t count, wire::Level level);
  void stored(const wire::ProducerBatch& batch, const std::string& partition, const wire::Published& published,
              std::uint64_t time_ms);
  void remove_topic(const std::string& topic);
  void forget_topic(const std::string& topic);
  /// Forgets up to 16 rows whose time is over, oldest first. The members' numbers of `partitions` break ties.
  void end_idle(std::uint64_t time_ms, const std::map<std::uint64_t, std::string>& partitions);

  /// True once a retry has come after the row of its first try was forgotten, or a row has outlived its topic. From
  /// then on, a batch may be stored twice, or be refused in its turn. Being forgotten alone does no harm.
  [[nodiscard]] bool has_lost_track(std::uint64_t id) const { return lost_track_.contains(id); }
  /// Whether a row that has expired had got past this batch.
  [[nodiscard]] bool is_forgotten(const wire::ProducerBatch& batch, const std::string& partition) const;
  /// Whether members can tell an old batch by its sequence number.
  [[nodiscard]] bool remembers(std::uint64_t id, const std::string& partition) const;
  [[nodiscard]] bool has_rows_of(const broker::LocalState& state) const;

 private:
  struct Batch {
    std::uint32_t sequence = 0;
    std::uint32_t count = 0;
    wire::Published again;  ///< what a retry gets
  };
  struct Row {
    std::uint16_t epoch = 0;
    std::uint64_t used_ms = 0;
    std::vector<Batch> batches;
    bool is_of_removed_topic = false;
  };

  using Key = std::pair<std::uint64_t, std::string>;         ///< id and partition
  using Progress = std::pair<std::uint16_t, std::uint32_t>;  ///< epoch and sequence number

  void forget(const Key& key);
  [[nodiscard]] std::optional<wire::Outcome> decide_without_row(const wire::ProducerBatch& batch, const Key& key,
                                                                wire::Level level);

  Verdict& verdict_;
  Coverage& coverage_;
  std::map<Key, Row> rows_;
  std::map<Key, Progress> forgotten_at_;  ///< what would have come next, when the row last expired
  std::set<std::uint64_t> lost_track_;
  std::uint64_t last_id_ = 0;
  std::uint64_t expired_to_ = 0;  ///< the highest id whose row has expired
};

}  // namespace weir::sim
