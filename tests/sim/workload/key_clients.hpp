// Clients of compacted topics: one writes and deletes a few keys, which move between partitions, and others keep a
// table of them. Whenever such a reader has caught up, its table must be the model's, unless it was told of a gap. One
// thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/node.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

inline constexpr const char* kKeysPattern = "k/*";
/// With removals, it has keys too, and only the Remover turns its compaction on.
inline constexpr const char* kLateKeysTopic = "k/4";
/// Without limits, and it inherits none: the model bounds the bytes below a floor, which a leader only estimates here.
inline constexpr wire::TopicSettings kCompacted{
    .age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {}, .compact = true};

class KeyWriter {
 public:
  KeyWriter(World& world, Dice dice) : world_(world), dice_(dice) {}
  /// It writes until the faults end.
  void start();

 private:
  [[nodiscard]] broker::WriteRequest draw();
  /// For kEndingKeysTopic, whose keys have times to live, and are erased once it is closed.
  [[nodiscard]] broker::WriteRequest draw_ending();
  /// As a Kafka client with a partitioner of its own writes them.
  [[nodiscard]] broker::WriteRequest draw_records(std::uint32_t partitions);
  void add_event(wire::PublishBuilder& builder, std::string_view topic, std::vector<wire::Header> headers,
                 std::string_view id = {});

  World& world_;
  Dice dice_;
  std::uint64_t written_ = 0;
  std::vector<raft::Bytes> with_ids_;  ///< requests, which are retried at random later times
};

/// Reads each batch from another node, with nothing but a cursor.
class TableReader {
 public:
  /// `beginning`: where it begins, and begins again after a gap.
  TableReader(World& world, const std::string& pattern, broker::From beginning, Dice dice);
  void start();
  void retire() { is_retired_ = true; }

 private:
  void read(SimNode& node);
  void take(const broker::ReadBatch& batch, raft::Index applied);
  void compare(Position end, raft::Index applied);

  World& world_;
  broker::Selector selector_;
  broker::From beginning_;
  Dice dice_;
  std::optional<broker::ReadState> state_;                              ///< empty = it has yet to begin
  std::map<std::pair<std::string, std::string>, std::uint64_t> table_;  ///< positions, by whole topic and key
  std::optional<std::pair<Position, raft::Index>> caught_up_;           ///< as of then, and not compared yet
  Position seen_to_;           ///< the longest log that the table was read from
  std::uint64_t attempt_ = 0;  ///< responses to earlier ones are ignored
  bool is_retired_ = false;
};

}  // namespace weir::sim
