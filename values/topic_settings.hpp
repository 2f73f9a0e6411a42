// The settings of a topic, each declared once (docs/api/topics.md). Brokers parse, print, merge and inherit them by
// these rows, and mirrors copy them so. The schemas in wire/ have a field for each. Values only: no thread rule.
#pragma once

#include <array>
#include <cstdint>
#include <span>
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

  std::string_view name;  ///< `retention.age` is nested in JSON
  Type type;
  std::uint16_t level;  ///< the wire::Level that a change of it needs
  Scope scope;
  OnPut on_put;
  std::uint8_t slot = 0;  ///< its place in wire::TopicSettings::all(); of a flag, its wire::SenderFlag
  std::string_view on = {};
  std::string_view off = {};
};

/// In the order of responses.
inline constexpr auto kTopicSettings = [] {
  using enum TopicSetting::Type;
  using enum TopicSetting::Scope;
  using enum TopicSetting::OnPut;
  return std::to_array<TopicSetting>({
      {"retention.age", age, 1, inherited, resets, 0},
      {"retention.bytes", size, 1, inherited, resets, 1},
      {"retention.count", count, 1, inherited, resets, 2},
      {"dedup", window, 1, inherited, resets, 3},
      {"compact", boolean, 5, inherited, resets, 4},
      {"expire", age, 6, inherited, stays, 6},
      {"copied_ids", choice, 6, inherited, stays, 5, "keep", "ignore"},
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
/// Those that wire::TopicSettings holds.
inline constexpr auto kSlottedSettings = std::span(kTopicSettings).first<7>();

}  // namespace weir::values
