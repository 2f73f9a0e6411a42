// How much each tenant uses of the quotas of patterns (docs/design/state.md#quotas). Every node counts for itself, and
// apply never looks here. Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/ports/quota_usage.hpp"
#include "broker/core/state/apply/applied.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/query/retention.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class QuotaBook : public Task {
 public:
  /// A pattern, and a tenant of it.
  using Account = std::pair<std::string, std::string>;
  /// Requires a topic that the row matches.
  [[nodiscard]] static Account account_of(const Defaults::Row& row, std::string_view topic);

  /// `retention` is the broker's own.
  QuotaBook(const StateView& state, const RetentionLimits& retention, std::size_t looks)
      : state_(state), retention_(retention), looks_(looks) {}

  /// Too little while the topics are being counted, after a start or a new quota.
  [[nodiscard]] QuotaUsage used(const Account& account) const;
  [[nodiscard]] std::expected<UsagePage, wire::Refused> usage(const UsageQuery& query) const;

  /// The account has refused a write. Its compacted topics that have changed since the last time may make room.
  void press(const Account& account);
  /// Those topics since the last call, and their last positions.
  [[nodiscard]] TopicPositions take_pressed() { return std::exchange(pressed_, {}); }

  /// A write would take the account beyond this limit of bytes.
  void note_full(const Account& account, std::uint64_t limit);
  /// For RetentionWatch::trim: the topics of the accounts that were full since the last call, whose `retention.bytes`
  /// fits the limit but is less than they count.
  [[nodiscard]] std::vector<TopicId> take_oversized();

  void applied(const DecodedEntry& entry, const Applied& applied);
  void tick() override;
  void reset() override;

 private:
  using TopicSets = std::map<Account, std::set<TopicId>>;

  /// Drops the accounts of quotas that are gone, and begins to count for new ones.
  void follow_defaults();
  /// The same for one pattern.
  void follow(const std::string& pattern);
  /// Counts the topics from the name `next` on. True = all are counted.
  [[nodiscard]] bool count_more(const Defaults::Row& row, std::string& next, std::size_t& budget);
  /// Returns what counted_ has for a topic with a quota.
  std::uint64_t count(TopicId id);
  void book(const Defaults::Row& row, TopicId id, std::uint64_t before, std::uint64_t now);
  /// The `retention.bytes` of a topic that counts more than that because of its metadata; otherwise 0.
  [[nodiscard]] std::uint64_t exceeded_retention(TopicId id) const;

  const StateView& state_;
  const RetentionLimits& retention_;
  std::size_t looks_;
  std::uint64_t defaults_digest_ = 0;
  std::map<std::string, std::uint8_t> tenant_levels_;  ///< of the patterns with a quota
  /// By pattern: the topics from this name on are not counted for it yet.
  std::map<std::string, std::string> uncounted_;
  std::map<Account, QuotaUsage> used_;
  TopicMap<std::uint64_t> counted_;  ///< of each live topic that has a quota: its bytes + 1
  TopicSets compactable_;
  TopicPositions pressed_;
  TopicSets oversized_;                    ///< those with an exceeded_retention()
  std::map<Account, std::uint64_t> full_;  ///< with their limits
};

}  // namespace weir::broker
