// The settings of a topic, each declared once (docs/api/topics.md). Brokers parse, print, merge, inherit and save
// them by these rows, and mirrors copy them so. Values only: no thread rule.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace weir::values {

struct TopicSetting {
  /// A window is an age, `retained` or `forever`. Only a limited number of topics can have those from `lines` on.
  enum Type : std::uint8_t {
    age,
    size,
    count,
    window,
    boolean,
    choice,
    partitions,
    quota,
    lines,
    places,
    headers,
    flag,
    configs
  };
  /// Who can have it. Inherited: a pattern too, and its topics get that value unless they set their own.
  enum Scope : std::uint8_t { inherited, topic, pattern };
  /// What a PUT does if it omits the setting. A new one stays, as programs that do not know it must not reset it.
  enum OnPut : std::uint8_t { resets, stays };
  /// How a value is saved: whole, with its kind; or as a number or a switch, which is absent unless it is set.
  enum class Form : std::uint8_t { whole, number, on_off };
  /// The ids of a slotted setting's fields in the schemas of wire/.
  struct Fields {
    std::uint8_t entry = 0;   ///< of TopicChange. Unless it is whole, the next field says that a change unsets it
    std::uint8_t answer = 0;  ///< of TopicChanged, where the whole ones share a vector
    std::uint8_t state = 0;   ///< of Topic
  };

  std::string_view name;  ///< `retention.age` is nested in JSON
  Type type;
  std::uint16_t level;  ///< the wire::Level that a change of it needs
  Scope scope;
  OnPut on_put;
  std::uint8_t slot = 0;  ///< its place in wire::TopicSettings::all(); of a flag, its wire::SenderFlag
  std::string_view on = {};
  std::string_view off = {};
  Fields fields = {};

  /// Whether wire::TopicSettings holds it. The others are saved by their types: all flags as one number, for example.
  [[nodiscard]] constexpr bool is_slotted() const { return type <= choice; }
  [[nodiscard]] constexpr Form form() const {
    if (type == boolean || type == choice) { return Form::on_off; }
    return level == 1 ? Form::whole : Form::number;
  }
};

/// In the order of responses.
inline constexpr auto kTopicSettings = [] {
  using enum TopicSetting::Type;
  using enum TopicSetting::Scope;
  using enum TopicSetting::OnPut;
  return std::to_array<TopicSetting>({
      {"retention.age", age, 1, inherited, resets, 0, {}, {}, {.entry = 2, .state = 19}},
      {"retention.bytes", size, 1, inherited, resets, 1, {}, {}, {.entry = 3, .state = 20}},
      {"retention.count", count, 1, inherited, resets, 2, {}, {}, {.entry = 4, .state = 21}},
      {"dedup", window, 1, inherited, resets, 3, {}, {}, {.entry = 5, .state = 22}},
      {"compact", boolean, 5, inherited, resets, 4, {}, {}, {.entry = 11, .answer = 10, .state = 23}},
      {"expire", age, 6, inherited, stays, 6, {}, {}, {.entry = 17, .answer = 13, .state = 25}},
      {"copied_ids", choice, 6, inherited, stays, 5, "keep", "ignore", {.entry = 15, .answer = 12, .state = 24}},
      {"lines", lines, 4, inherited, resets, 0, "data", "events"},
      {"id_from", places, 4, inherited, resets},
      {"keep", headers, 4, inherited, resets},
      {"id_reuse", flag, 5, inherited, resets, 1, "duplicate", "refuse"},
      {"status", flag, 5, inherited, resets, 2, "200", "exact"},
      {"body", flag, 5, inherited, resets, 4, "verbatim", "guess"},
      {"query", flag, 5, inherited, resets, 8, "ignore", "check"},
      {"id_join", flag, 7, inherited, resets, 16, "escaped", "plain"},
      {"partitions", partitions, 5, topic, stays},
      {"kafka_configs", configs, 6, topic, stays},
      {"quota", quota, 6, pattern, stays},
  });
}();

/// By slot.
inline constexpr auto kSlottedSettings = [] {
  std::array<TopicSetting, std::ranges::count_if(kTopicSettings, &TopicSetting::is_slotted)> rows{};
  for (const TopicSetting& row : kTopicSettings) {
    if (row.is_slotted()) { rows.at(row.slot) = row; }
  }
  return rows;
}();

}  // namespace weir::values
