// All that is left of forgotten topics: for each of a few patterns, how far they had events
// (docs/design/expiry.md#forgetting). Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/tables/topics/defaults.hpp"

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

  /// `to` is 0 for a topic without events.
  void add(std::string_view topic, const Defaults& defaults, Position to, raft::Index at);

  void save(ImageWriter& image) const;
  /// False = what was saved makes no sense.
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  /// Reads of old events look at all rows. Beyond this, `**` takes the topics of further patterns.
  static constexpr std::size_t kRowsMax = 2 * kDefaultsMax;

  Rows rows_;
  std::uint64_t count_ = 0;
  Position to_;
};

}  // namespace weir::broker
