// Where the latest event of each key of some topics is. It is derived from their events, and not saved or compared
// (docs/design/state.md#reading-the-state). One thread at a time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "raft/types.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

class KeyTable {
 public:
  /// Takes the next event. Events that are gone may be left out.
  void add(const wire::PublishView& entry, std::uint32_t ordinal, Position position);
  /// There are no other events up to here.
  void pass(Position position) { end_ = std::max(end_, position); }
  [[nodiscard]] Position end() const { return end_; }
  /// About how much memory it takes.
  [[nodiscard]] std::size_t bytes() const;

  /// Empty if the key has no event, or is deleted.
  [[nodiscard]] std::optional<Position> latest(std::string_view topic, std::string_view key) const;

  // --- The state as of a position up to end(): the events that were the latest of their keys then, without tombstones.
  /// None of them lies between `after` and the result, which usually is one. Empty if none follows.
  [[nodiscard]] std::optional<Position> next(Position after, Position as_of) const;
  [[nodiscard]] bool has(Position position, Position as_of) const;
  /// The table forgets events some time after they were replaced. So a reader of the state as of a position has every
  /// key only once it has read on to this one.
  [[nodiscard]] Position complete_at(Position as_of) const { return std::max(as_of, forgotten_to_); }

 private:
  /// By the position of an event: that of the one that has replaced it, or kNumberLimit.
  using Versions = std::map<Position, Position>;
  using Shard = std::unordered_map<std::string, Versions::iterator>;

  void replace(Versions::iterator version, Position by);

  /// By topic and key. They are divided, so that no table is large enough to grow slowly.
  std::map<std::uint8_t, Shard> latest_;
  Versions versions_;
  std::deque<Versions::iterator> replaced_;  ///< in the order in which they were replaced
  Position forgotten_to_;                    ///< events that were replaced up to here may be forgotten
  Position end_;
  std::size_t key_bytes_ = 0;
};

}  // namespace weir::broker
