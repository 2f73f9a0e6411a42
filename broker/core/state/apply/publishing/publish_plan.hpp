// What PublishCheck hands to EntryStore. Values only: no thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "broker/core/state/query/staging_checks.hpp"
#include "wire/outcome.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// How many events or topics one step may look at.
class Budget {
 public:
  explicit Budget(std::size_t all) : all_(all), left_(all) {}

  [[nodiscard]] std::size_t all() const { return all_; }
  /// False: that must wait for another step. A step that has done nothing else affords anything.
  [[nodiscard]] bool spend(std::size_t cost = 1) {
    if (cost > left_ && left_ < all_) { return false; }
    left_ -= std::min(cost, left_);
    return true;
  }
  /// Spends one for each of up to `count` things, and returns how many those are.
  [[nodiscard]] std::uint32_t spend_up_to(std::uint32_t count) {
    const auto some = static_cast<std::uint32_t>(std::min<std::size_t>(count, std::max<std::size_t>(left_, 1)));
    return spend(some) ? some : 0;
  }

 private:
  std::size_t all_;
  std::size_t left_;
};

/// Where the events of a request come from. Each is a bit, for the table of rules.
enum EventOrigin : std::uint8_t {
  kFromClient = 1,     ///< HTTP and WebSocket, also with `atomic=false`; dead letters, replays and mirrors
  kFromProducer = 2,   ///< a Kafka record batch outside a transaction
  kForStaging = 4,     ///< a record batch of an open transaction, in its envelope
  kFromCommit = 8,     ///< staged batches that the leader publishes or moves
  kFromSchedule = 16,  ///< delayed events and tombstones of expired keys that the leader publishes or moves
  kFromStandby = 32,   ///< copies of what another cluster has accepted
};

/// An event of an accepted request that is not stored.
struct SkippedEvent {
  enum class Why : std::uint8_t {
    duplicate,             ///< of `original`
    duplicate_of_sibling,  ///< of an earlier event of the same request
    dropped,               ///< its transaction was committed below Level::whole_transactions, and its topic is closed
  };

  std::uint32_t ordinal = 0;
  Why why = Why::duplicate;
  wire::EventResult original = {};
  std::uint32_t sibling = 0;  ///< an ordinal
};

/// An accepted request. Storing it cannot fail.
struct PublishPlan {
  wire::RequestView request;
  EventOrigin origin = kFromClient;
  std::vector<SkippedEvent> skipped;     ///< by ascending ordinal; all other events are stored
  std::optional<Staging> staging;        ///< with kForStaging
  std::vector<StagedId::Key> overtaken;  ///< ids of open transactions that these events take
};

}  // namespace weir::broker
