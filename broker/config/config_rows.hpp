// Functions that make the rows of the table of settings. Rows for numbers differ only in the field and its limits.
// kField is `[](auto& config) -> auto& { return config.field; }`. Main thread.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "broker/config/config.hpp"
#include "values/input_error.hpp"
#include "values/quantity.hpp"
#include "values/typed.hpp"

namespace weir::broker::row {

using Parsed = std::expected<void, values::InputError>;

/// The longest time that can be set: a day. Everything that waits counts in ms, far below the limit of 2^32.
inline constexpr std::uint64_t kMsMax = 86'400'000;
inline constexpr std::uint64_t kCountMax = 1'000'000;

template <class T>
Parsed assign(T& field, const std::expected<std::uint64_t, std::string>& parsed) {
  if (!parsed) { return std::unexpected("must be " + parsed.error()); }
  field = static_cast<T>(*parsed);
  return {};
}

template <class T, class Error>
Parsed choose(T& field, std::expected<T, Error> parsed) {
  if (!parsed) { return std::unexpected(std::move(parsed.error())); }
  field = *parsed;
  return {};
}

/// Accepts "off", which is stored as 0, or a text that `parse` understands.
template <class T, class Parse>
Parsed set_limit(T& field, std::string_view text, Parse parse) {
  const auto parsed = values::is_off(text) ? 0 : parse(text);
  if (!parsed) { return std::unexpected("must be off, or " + parsed.error()); }
  field = static_cast<T>(*parsed);
  return {};
}

template <class T>
[[nodiscard]] std::string show_limit(T limit, std::string (*show)(std::uint64_t)) {
  return limit == 0 ? "off" : show(limit);
}

/// Writes the range for the reference: "`1` to `256`".
[[nodiscard]] inline std::string range(const std::string& least, const std::string& most) {
  return '`' + least + "` to `" + most + '`';
}

constexpr Setting other(std::string_view key, std::string_view flag, const SettingText& text,
                        decltype(Setting::set) set, decltype(Setting::show) show) {
  return {.key = key, .flag = flag, .text = text, .set = set, .show = show};
}

template <auto kField, std::uint64_t kMax = kMsMax>
constexpr Setting ms(std::string_view key, std::string_view flag, const SettingText& text) {
  return {.key = key,
          .flag = flag,
          .text = text,
          .set = [](Config& config,
                    std::string_view given) { return assign(kField(config), values::parse_ms(given, 1, kMax)); },
          .show = [](const Config& config) { return std::to_string(kField(config)); },
          .range = [] { return range("1ms", values::show_age(kMax)); }};
}

template <auto kField, std::uint64_t kMax = kCountMax>
constexpr Setting count(std::string_view key, std::string_view flag, const SettingText& text) {
  return {.key = key,
          .flag = flag,
          .text = text,
          .set = [](Config& config,
                    std::string_view given) { return assign(kField(config), values::parse_count(given, 1, kMax)); },
          .show = [](const Config& config) { return std::to_string(kField(config)); },
          .range = [] { return range("1", std::to_string(kMax)); }};
}

template <auto kField, std::uint64_t kMax = values::kSizeMax>
constexpr Setting bytes(std::string_view key, std::string_view flag, const SettingText& text) {
  return {.key = key,
          .flag = flag,
          .text = text,
          .set = [](Config& config,
                    std::string_view given) { return assign(kField(config), values::parse_size(given, kMax)); },
          .show = [](const Config& config) { return values::show_size(kField(config)); },
          .range = [] { return range(std::to_string(values::kSizeMin), values::show_size(kMax)); }};
}

template <auto kField>
constexpr Setting toggle(std::string_view key, std::string_view flag, SettingShape shape, const SettingText& text) {
  return {.key = key,
          .flag = flag,
          .shape = shape,
          .text = text,
          .set = [](Config& config, std::string_view given) -> Parsed {
            const auto value = values::parse_bool(given);
            if (!value) { return std::unexpected("must be " + value.error()); }
            kField(config) = *value;
            return {};
          },
          .show = [](const Config& config) { return std::string(kField(config) ? "true" : "false"); },
          .range = [] { return std::string("`true` or `false`"); }};
}

/// One section of the reference, and of `weir serve --help`: a heading and its settings.
template <std::size_t kSize>
[[nodiscard]] constexpr std::array<Setting, kSize> section(std::string_view title, std::array<Setting, kSize> rows) {
  for (Setting& setting : rows) { setting.section = title; }
  return rows;
}

}  // namespace weir::broker::row
