// All that is left of forgotten topics: for each of a few patterns, how far they had events
// (docs/design/state.md#forgetting). Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/tables/topics/defaults.hpp"
#include "wire/level.hpp"

namespace weir::broker {

class ForgottenTopics {
 public:
  struct Row {
    Pattern pattern;
    Position to = {};     ///< the last event of any of its topics
    raft::Index at = {};  ///< the last entry that removed one
  };
  using Rows = std::map<std::string, Row, std::less<>>;

  [[nodiscard]] const Rows& rows() const { return rows_; }
  /// How many topics were ever forgotten.
  [[nodiscard]] std::uint64_t count() const { return count_; }
  /// No forgotten topic had an event behind this position.
  [[nodiscard]] Position to() const { return to_; }
  /// The same for those that the selector may match.
  [[nodiscard]] Position to(const Selector& selector) const;

  /// The narrowest pattern that has room to stand for this topic.
  [[nodiscard]] std::string pattern_for(std::string_view topic, const Defaults& defaults, wire::Level level) const;
  /// `to` is 0 for a topic without events.
  void add(const std::string& text, Position to, raft::Index at);

  void save(ImageWriter& image) const;
  /// False = what was saved makes no sense.
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  /// Reads of old events look at all rows. Beyond this, `**` takes the topics of further patterns.
  static constexpr std::size_t kRowsMax = 2 * wire::kDefaultsMax;
  /// Up to so many rows, a topic with an `expire` of its own gets a row for its name, and then one for its siblings.
  static constexpr std::size_t kRowsWithNames = 128;
  static constexpr std::size_t kRowsWithSiblings = 256;

  Rows rows_;
  std::uint64_t count_ = 0;
  Position to_;
};

}  // namespace weir::broker
