// How much each tenant uses of the quotas of patterns (docs/design/state.md#quotas). Every node counts for itself, and
// apply never looks here. Runs on the core strand. The state outlives it.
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

  QuotaBook(const StateView& state, std::size_t looks) : state_(state), looks_(looks) {}

  /// Too little while the topics are being counted, after a start or a new quota.
  [[nodiscard]] QuotaUsage used(const Account& account) const;
  [[nodiscard]] std::expected<UsagePage, wire::Refused> usage(const UsageQuery& query) const;

  /// The account has refused a write. Its compacted topics that have changed since the last time may make room.
  void press(const Account& account);
  /// Those topics since the last call, and their last positions.
  [[nodiscard]] TopicPositions take_pressed() { return std::exchange(pressed_, {}); }

  void applied(const Applied& applied);
  void tick() override;
  void reset() override;

 private:
  struct Row {
    Defaults::Row defaults;
    /// The topics from this name on are not counted for it yet; empty = all are.
    std::optional<std::string> uncounted;
  };

  /// Drops the accounts of quotas that are gone, and begins to count for new ones.
  void follow_defaults();
  void count_more(Row& row, std::size_t& budget);
  /// Returns what counted_ has for a topic with a quota.
  std::uint64_t count(TopicId id);
  void book(const Row& row, TopicId id, std::uint64_t before, std::uint64_t now);

  const StateView& state_;
  std::size_t looks_;
  std::uint64_t defaults_digest_ = 0;
  std::vector<Row> rows_;  ///< those with a quota
  std::map<Account, QuotaUsage> used_;
  TopicMap<std::uint64_t> counted_;  ///< of each live topic that has a quota: its bytes + 1
  std::map<Account, std::set<TopicId>> compactable_;
  TopicPositions pressed_;
};

}  // namespace weir::broker
