// Settings for all topics that match a pattern (docs/api/topics.md#defaults-for-a-pattern).
// A value whose copies share their rows: no thread rule. Deterministic.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/names/topic.hpp"
#include "broker/core/state/saving/row_saving.hpp"
#include "broker/core/state/saving/row_totals.hpp"
#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/tables/topics/inheritance.hpp"
#include "values/shared_map.hpp"
#include "wire/outcome.hpp"
#include "wire/pattern_limits.hpp"
#include "wire/topic.hpp"

namespace weir::broker {

/// The pattern of a quota for each tenant, with this tenant filled in.
[[nodiscard]] std::string pattern_of_tenant(std::string pattern, const wire::Quota& quota, std::string_view tenant);

class Defaults {
 public:
  struct Row {
    Pattern pattern;
    wire::TopicSettings settings;
    wire::SenderSettings senders;
    wire::Quota quota = {};

    [[nodiscard]] bool is_plan() const { return wire::is_plan(settings, senders, quota); }
    /// The level of a matching topic that names its tenant; empty if the quota has no tenants.
    [[nodiscard]] std::string_view tenant_of(std::string_view topic) const;
  };

  /// Without the plans, which give a topic no setting. The most specific pattern comes first.
  [[nodiscard]] const std::vector<Row>& rows() const { return *rows_; }
  /// With the plans, in the same order.
  [[nodiscard]] std::vector<const Row*> all() const;
  [[nodiscard]] std::size_t plan_count() const { return plans_.size(); }
  [[nodiscard]] bool empty() const { return rows_->empty() && plans_.empty(); }
  /// Null if this pattern has no defaults.
  [[nodiscard]] const Row* find(std::string_view pattern) const;
  /// 0 while there are none.
  [[nodiscard]] std::uint64_t digest() const { return digest_; }

  // --- quotas (docs/design/state.md#quotas)
  [[nodiscard]] bool has_quotas() const { return has_quotas_; }
  /// The rows with a quota that match this topic or partition, also those that a tenant's own quota replaces.
  [[nodiscard]] std::vector<const Row*> quotas_over(std::string_view topic) const;
  /// The row whose quota replaces that of `each` for this tenant; null if there is none.
  [[nodiscard]] const Row* own_quota(const Row& each, std::string_view tenant, wire::Level level) const;
  /// Whether a quota of bytes covers this topic or partition.
  [[nodiscard]] bool limits_bytes_of(std::string_view topic) const {
    return std::ranges::any_of(quotas_over(topic), [](const Row* row) { return row->quota.bytes != 0; });
  }

  // --- A topic's settings in force: each that it does not set itself comes from the first pattern that does.
  [[nodiscard]] wire::TopicSettings in_force(std::string_view topic, const wire::TopicSettings& own) const;
  [[nodiscard]] wire::SenderSettings in_force(std::string_view topic, wire::SenderSettings own) const;
  /// effective_settings(), which also say what retention a compacted topic has.
  [[nodiscard]] wire::TopicSettings effective(std::string_view topic, const wire::TopicSettings& own,
                                              const KafkaConfigs& configs) const;
  [[nodiscard]] SettingLayers layers(std::string_view topic, const wire::TopicSettings& own) const;

  /// Does what a TOPIC entry asks of a pattern.
  wire::Outcome change(const wire::TopicChange& asked, wire::Level level);

  /// Appends the rows as they are now.
  void begin_saving(RowSaving& saving) const;
  /// False = what was saved makes no sense.
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  struct Plan {
    std::shared_ptr<const Row> row;
    void save(ImageWriter& image) const;
  };

  /// Why `row` cannot take the place of `known`, which is null for a new pattern.
  [[nodiscard]] std::optional<wire::Refused> check_room(const Row& row, const Row* known, wire::Level level) const;
  /// Requires a pattern that has no row.
  void add(Row row);
  void erase(const Row& row);
  /// Call this after the last add() or erase().
  void update_digest();

  std::shared_ptr<const std::vector<Row>> rows_ = std::make_shared<const std::vector<Row>>();
  values::SharedMap<Plan, std::string_view> plans_;  ///< by pattern
  /// How many plans have each shape: the pattern with its literal levels left empty. At most one of a shape matches a
  /// topic, so a topic costs one look-up for each shape.
  std::map<std::string, std::size_t> shapes_;
  RowTotals plan_totals_;
  std::uint64_t digest_ = 0;
  bool has_quotas_ = false;
};

}  // namespace weir::broker
