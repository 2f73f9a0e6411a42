// How topics want requests to be read that bring events, for senders that cannot say it (wire::SenderSettings).
// Runs on the core strand, except for the tables that it hands out: these never change, and any thread may read them.
// Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/state/saving/row_totals.hpp"
#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/saving/table_saving.hpp"
#include "broker/core/state/tables/topics/defaults.hpp"
#include "values/shared_name_map.hpp"
#include "wire/outcome.hpp"
#include "wire/topic.hpp"

namespace weir::broker {

/// Such a topic stands for a program that somebody has connected. With the limit for their texts, all take at most a
/// few MiB.
inline constexpr std::size_t kSenderTopicsMax = 1024;

struct SenderTable {
  /// By name of the topic. One without such settings has no entry.
  using Own = values::SharedNameMap<wire::SenderSettings>;
  Own topics;
  Defaults defaults;

  [[nodiscard]] wire::SenderSettings own(std::string_view topic) const;
  [[nodiscard]] wire::SenderSettings in_force(std::string_view topic) const {
    return defaults.in_force(topic, own(topic));
  }
};

class Senders {
 public:
  /// Never null. Replaced, not changed, by each change.
  [[nodiscard]] const std::shared_ptr<const SenderTable>& table() const;
  [[nodiscard]] bool empty() const { return own_.topics.empty() && own_.defaults.empty(); }
  /// Covers the whole table; 0 while it is empty.
  [[nodiscard]] std::uint64_t digest() const { return totals_.digest(); }

  /// The defaults if the topic has no settings of its own.
  [[nodiscard]] wire::SenderSettings of(std::string_view topic) const { return own_.own(topic); }
  /// What the topic has after this change, which must not be a removal.
  [[nodiscard]] wire::SenderSettings after(const wire::TopicChange& asked) const;
  /// Whether there is room for what the change asks.
  [[nodiscard]] bool has_room(const wire::TopicChange& asked) const;
  void set(const std::string& topic, const wire::SenderSettings& settings);
  /// The tables also carry the defaults, which Topics keeps and saves.
  void take(const Defaults& defaults);

  // --- checkpoints
  void save(ImageWriter& image) const;
  /// Saves in steps. The result is that of save() at this moment, whatever changes before the last step.
  void begin_saving() { saving_.begin(own_.topics.size()); }
  /// True = nothing is left to write.
  [[nodiscard]] bool go_on_saving(std::size_t& looks, ImageWriter& image);
  /// How much save() writes, without the count.
  [[nodiscard]] std::size_t saved_bytes() const { return totals_.bytes(); }
  /// Requires an empty object. False = what was saved makes no sense.
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  SenderTable own_;
  /// A copy of `own_`, made when somebody asks for it; null = nobody has since the last change.
  mutable std::shared_ptr<const SenderTable> table_;
  RowTotals totals_;
  TableSaving<std::string> saving_;
};

}  // namespace weir::broker
