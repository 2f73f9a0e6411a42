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
  /// What a change can cost. Every row must say it, and `weir apply` asks for consent by it. A dry run must name the
  /// losses of one that `ends_data`; of `kafka_configs`, each config has a row that does so.
  enum Risk : std::uint8_t { harmless, ends_data, moves_keys };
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
  Risk risk;
  std::uint16_t level;  ///< the wire::Level that a change of it needs
  Scope scope = inherited;
  OnPut on_put = stays;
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
  using enum TopicSetting::Risk;
  using enum TopicSetting::Scope;
  using enum TopicSetting::OnPut;
  return std::to_array<TopicSetting>({
      {.name = "retention.age",
       .type = age,
       .risk = ends_data,
       .level = 1,
       .on_put = resets,
       .slot = 0,
       .fields = {.entry = 2, .state = 19}},
      {.name = "retention.bytes",
       .type = size,
       .risk = ends_data,
       .level = 1,
       .on_put = resets,
       .slot = 1,
       .fields = {.entry = 3, .state = 20}},
      {.name = "retention.count",
       .type = count,
       .risk = ends_data,
       .level = 1,
       .on_put = resets,
       .slot = 2,
       .fields = {.entry = 4, .state = 21}},
      {.name = "dedup",
       .type = window,
       .risk = ends_data,
       .level = 1,
       .on_put = resets,
       .slot = 3,
       .fields = {.entry = 5, .state = 22}},
      {.name = "compact",
       .type = boolean,
       .risk = ends_data,
       .level = 5,
       .on_put = resets,
       .slot = 4,
       .fields = {.entry = 11, .answer = 10, .state = 23}},
      {.name = "expire",
       .type = age,
       .risk = ends_data,
       .level = 6,
       .slot = 6,
       .fields = {.entry = 17, .answer = 13, .state = 25}},
      {.name = "copied_ids",
       .type = choice,
       .risk = harmless,
       .level = 6,
       .slot = 5,
       .on = "keep",
       .off = "ignore",
       .fields = {.entry = 15, .answer = 12, .state = 24}},
      {.name = "lines", .type = lines, .risk = harmless, .level = 4, .on_put = resets, .on = "data", .off = "events"},
      {.name = "id_from", .type = places, .risk = harmless, .level = 4, .on_put = resets},
      {.name = "keep", .type = headers, .risk = harmless, .level = 4, .on_put = resets},
      {.name = "id_reuse",
       .type = flag,
       .risk = harmless,
       .level = 5,
       .on_put = resets,
       .slot = 1,
       .on = "duplicate",
       .off = "refuse"},
      {.name = "status",
       .type = flag,
       .risk = harmless,
       .level = 5,
       .on_put = resets,
       .slot = 2,
       .on = "200",
       .off = "exact"},
      {.name = "body",
       .type = flag,
       .risk = harmless,
       .level = 5,
       .on_put = resets,
       .slot = 4,
       .on = "verbatim",
       .off = "guess"},
      {.name = "query",
       .type = flag,
       .risk = harmless,
       .level = 5,
       .on_put = resets,
       .slot = 8,
       .on = "ignore",
       .off = "check"},
      {.name = "id_join",
       .type = flag,
       .risk = harmless,
       .level = 7,
       .on_put = resets,
       .slot = 16,
       .on = "escaped",
       .off = "plain"},
      {.name = "partitions", .type = partitions, .risk = moves_keys, .level = 5, .scope = topic},
      {.name = "kafka_configs", .type = configs, .risk = ends_data, .level = 6, .scope = topic},
      {.name = "quota", .type = quota, .risk = harmless, .level = 6, .scope = pattern},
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
