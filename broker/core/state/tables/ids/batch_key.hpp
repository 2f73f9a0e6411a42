// What is remembered of a batch with a key: its content, whose retry it is, and how long it holds
// (docs/design/publishing.md#keys-of-batches). An entry of the log and a row of a pack both become this, so members
// decide alike whatever they have packed. Values and pure functions: no thread rule.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/state/tables/topics/topic_rules.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// Stands for all that makes two batches the same: their commits, and each event's topic, source, id and content.
class BatchDigest {
 public:
  BatchDigest() = default;
  explicit BatchDigest(std::span<const wire::GroupPosition> commits);
  void add(const wire::PublishView& events, std::uint32_t ordinal);
  [[nodiscard]] wire::Hash128 value() const { return value_; }

 private:
  void add(wire::Hash128 one, wire::Hash128 other);
  wire::Hash128 value_;
};

/// Whose batch it is, and what it touches.
struct BatchScope {
  std::uint64_t principal = 0;                     ///< wire::RequestView::principal
  std::set<std::string, std::less<>> topics = {};  ///< whole topics, also those of delayed events
  std::set<std::string, std::less<>> groups = {};

  [[nodiscard]] static BatchScope of(const wire::PublishView& events, const wire::RequestView& request);
  [[nodiscard]] bool shares_topic_or_group(const BatchScope& other) const;
  /// An unknown principal may be anybody.
  [[nodiscard]] bool may_share_principal(const BatchScope& other) const {
    return principal == other.principal || principal == 0 || other.principal == 0;
  }
};

/// What decides whether a key still holds.
struct KeyHorizon {
  /// Of a topic or a partition. One that is forgotten has a `created_at` after every entry.
  std::function<TopicRule(std::string_view)> rule_of;
  std::uint64_t now_ms = 0;
  std::span<const TimeLeap> leaps;
  raft::Index lasting_from;  ///< Topics::lasting_from
};

/// What a batch with a key stored.
struct BatchResults {
  struct Stored {
    Offset offset;
    Position position;  ///< 0 = the event was a duplicate
    std::uint16_t partition = 0;
  };
  std::vector<Stored> events = {};
  /// The last offset that it gave in each partition; empty if it stored nothing.
  std::map<std::string, Offset, std::less<>> last_offsets = {};
  // --- from Level::dedup_rule on
  std::optional<BatchScope> scope = {};  ///< none = the whole cluster
  /// For each topic of its delayed events, when the last of them is due.
  std::map<std::string, std::uint64_t, std::less<>> last_due_ms = {};

  /// `stored` has the places of the request's events, which an entry of log time `time_ms` stored at this level.
  [[nodiscard]] static BatchResults of(const wire::PublishView& events, const wire::RequestView& request,
                                       std::span<const Stored> stored, std::uint64_t time_ms, wire::Level level);

  /// Whether one of its events waits or is retained, or the window of one of its topics covers it. `index` and
  /// `time_ms` are those of its entry. Once false, it stays so.
  [[nodiscard]] bool is_held(raft::Index index, std::uint64_t time_ms, const KeyHorizon& horizon) const;
  /// A batch whose events were all duplicates also lasts while anything before it does.
  [[nodiscard]] bool is_kept(raft::Index index, std::uint64_t time_ms, const KeyHorizon& horizon) const {
    return last_offsets.empty() || is_held(index, time_ms, horizon);
  }
};
[[nodiscard]] std::string encode(const BatchResults& results);
/// Empty if these are no such bytes.
[[nodiscard]] std::optional<BatchResults> decode_batch_results(std::string_view bytes);

}  // namespace weir::broker
