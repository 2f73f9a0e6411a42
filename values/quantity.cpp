#include "values/quantity.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <span>
#include <utility>

#include "values/typed.hpp"

namespace weir::values {
namespace {

using Unit = std::pair<std::string_view, std::uint64_t>;
constexpr std::uint64_t kSecond = 1'000;
constexpr std::uint64_t kMinute = 60 * kSecond;
constexpr std::uint64_t kHour = 60 * kMinute;
constexpr std::uint64_t kDay = 24 * kHour;
constexpr std::uint64_t kAgeMax = 36'600 * kDay;
/// Numbers in the API, including times, stay below this.
constexpr std::uint64_t kSpanEnd = 1ULL << 53U;

constexpr std::array kSpans = std::to_array<Unit>({
    {"ms", 1},        {"msec", 1},       {"millisecond", 1},  {"milliseconds", 1},  {"s", kSecond},
    {"sec", kSecond}, {"secs", kSecond}, {"second", kSecond}, {"seconds", kSecond}, {"m", kMinute},
    {"min", kMinute}, {"mins", kMinute}, {"minute", kMinute}, {"minutes", kMinute}, {"h", kHour},
    {"hr", kHour},    {"hrs", kHour},    {"hour", kHour},     {"hours", kHour},     {"d", kDay},
    {"day", kDay},    {"days", kDay},    {"w", 7 * kDay},     {"week", 7 * kDay},   {"weeks", 7 * kDay},
});
constexpr std::array kSizesShown =
    std::to_array<Unit>({{"GiB", 1ULL << 30U}, {"MiB", 1ULL << 20U}, {"KiB", 1ULL << 10U}});
constexpr std::array kSpansShown = std::to_array<Unit>({{"d", kDay}, {"h", kHour}, {"m", kMinute}, {"s", kSecond}});

/// A decimal number: 1.5 is {1, 5, 10}.
struct Amount {
  std::uint64_t whole = 0;
  std::uint64_t part = 0;
  std::uint64_t part_of = 1;
};

std::optional<std::uint64_t> take_digits(std::string_view& text) {
  const std::size_t size = std::min(text.find_first_not_of("0123456789"), text.size());
  std::uint64_t value = 0;
  const auto [end, code] = std::from_chars(text.begin(), text.begin() + size, value);
  if (size == 0 || code != std::errc{}) { return std::nullopt; }
  text.remove_prefix(size);
  return value;
}

/// Takes a number with up to two decimals off the front of `text`. With three, some would mean thousands.
std::optional<Amount> take_amount(std::string_view& text) {
  const auto whole = take_digits(text);
  if (!whole) { return std::nullopt; }
  if (!text.starts_with('.')) { return Amount{.whole = *whole}; }
  text.remove_prefix(1);
  const std::size_t before = text.size();
  const auto part = take_digits(text);
  const std::size_t decimals = before - text.size();
  if (!part || decimals > 2) { return std::nullopt; }
  return Amount{.whole = *whole, .part = *part, .part_of = decimals == 1 ? 10U : 100U};
}

/// Returns nothing if the result is not whole or exceeds 64 bits.
std::optional<std::uint64_t> times(const Amount& amount, std::uint64_t unit) {
  std::uint64_t whole = 0;
  std::uint64_t part = 0;
  std::uint64_t sum = 0;
  if (__builtin_mul_overflow(amount.whole, unit, &whole) || __builtin_mul_overflow(amount.part, unit, &part) ||
      part % amount.part_of != 0 || __builtin_add_overflow(whole, part / amount.part_of, &sum)) {
    return std::nullopt;
  }
  return sum;
}

std::string_view take_letters(std::string_view& text) {
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  const auto end = std::ranges::find_if_not(text, is_letter);
  const auto size = static_cast<std::size_t>(end - text.begin());
  const std::string_view letters = text.substr(0, size);
  text = trim(text.substr(size));
  return letters;
}

std::optional<std::uint64_t> span_unit(std::string_view letters) {
  if (letters == "M") {
    return std::nullopt;  // may mean a month
  }
  const auto found = std::ranges::find(kSpans, lower(letters), &Unit::first);
  return found == kSpans.end() ? std::nullopt : std::optional(found->second);
}

/// Accepts `gb`, `gib`, `gi`, `g`, `bytes` or nothing.
std::optional<std::uint64_t> size_unit(std::string_view letters) {
  constexpr std::string_view kPrefixes = "kmgt";
  std::string unit = lower(letters);
  for (const std::string_view bytes : {"bytes", "byte", "b"}) {
    if (!unit.ends_with(bytes)) { continue; }
    unit.resize(unit.size() - bytes.size());
    break;
  }
  if (unit.empty()) { return 1; }
  const bool binary = unit.size() == 2 && unit.back() == 'i';
  const std::size_t place = kPrefixes.find(unit.front());
  if (place == std::string_view::npos || unit.size() != (binary ? 2U : 1U)) { return std::nullopt; }
  std::uint64_t scale = 1;
  for (std::size_t i = 0; i <= place; ++i) { scale *= binary ? 1024 : 1000; }
  return scale;
}

std::optional<std::uint64_t> read_size(std::string_view text) {
  text = trim(text);
  const auto amount = take_amount(text);
  if (!amount) { return std::nullopt; }
  text = trim(text);
  const auto unit = size_unit(take_letters(text));
  return unit && text.empty() ? times(*amount, *unit) : std::nullopt;
}

/// Reads a whole number, also in the form that programs write for floating point: `1000.0`.
std::optional<std::uint64_t> read_whole(std::string_view text) {
  text = trim(text);
  const auto amount = take_amount(text);
  return amount && text.empty() ? times(*amount, 1) : std::nullopt;
}

/// Returns an error such as "a size …, not '1.500GB'".
std::unexpected<std::string> refused(const std::string& what, std::string_view text) {
  std::string_view rest = trim(text);
  const bool has_notation = take_digits(rest) && rest.find_first_of(".,eE") == 0;
  return std::unexpected(what + ", not " + quoted(text) +
                         (has_notation ? "; a number has no exponent or separator, and at most two decimals" : ""));
}

std::string show(std::uint64_t value, std::span<const Unit> units, std::string_view otherwise) {
  for (const auto& [name, unit] : units) {
    if (value % unit == 0) { return std::to_string(value / unit) + std::string(name); }
  }
  return std::to_string(value) + std::string(otherwise);
}

}  // namespace

std::expected<std::uint64_t, std::string> parse_count(std::string_view text, std::uint64_t min, std::uint64_t max) {
  const auto value = read_whole(text);
  if (value && *value >= min && *value <= max) { return *value; }
  return refused("a whole number from " + std::to_string(min) + " to " + std::to_string(max), text);
}

std::expected<std::uint64_t, std::string> parse_size(std::string_view text, std::uint64_t max) {
  const auto value = read_size(text);
  if (value && *value >= kSizeMin && *value <= max) { return *value; }
  return refused("a size from 64 bytes to " + show_size(max) + ", such as 65536, 64KiB, 8MiB or 1GB", text);
}

std::optional<std::uint64_t> parse_span_ms(std::string_view text) {
  std::uint64_t total = 0;
  std::uint64_t smaller_than = kSpanEnd;
  text = trim(text);
  do {
    const auto amount = take_amount(text);
    text = trim(text);
    const auto unit = amount ? span_unit(take_letters(text)) : std::nullopt;
    const auto value = unit && *unit < smaller_than ? times(*amount, *unit) : std::nullopt;
    if (!value || *value >= kSpanEnd - total) { return std::nullopt; }
    total += *value;
    smaller_than = *unit;
  } while (!text.empty());
  return total;
}

std::expected<std::uint64_t, std::string> parse_age(std::string_view text) {
  const auto value = parse_span_ms(text);
  if (value && *value > 0 && *value <= kAgeMax) { return *value; }
  return refused("an age up to 100 years such as 30s, 90m, 12h or 7d", text);
}

std::expected<std::uint64_t, std::string> parse_ms(std::string_view text, std::uint64_t min, std::uint64_t max) {
  const auto alone = read_whole(text);
  const auto value = alone ? alone : parse_span_ms(text);
  if (value && *value >= min && *value <= max) { return *value; }
  return refused("a whole number from " + std::to_string(min) + " to " + std::to_string(max) +
                     " in milliseconds, or a time such as 250ms or 5s",
                 text);
}

std::string show_size(std::uint64_t bytes) {
  return show(bytes, kSizesShown, "");
}

std::string show_age(std::uint64_t ms) {
  return show(ms, kSpansShown, "ms");
}

std::string show_rough_age(std::uint64_t ms) {
  const auto unit = std::ranges::find_if(kSpansShown, [ms](const Unit& each) { return ms / 2 >= each.second; });
  const std::uint64_t unit_ms = unit == kSpansShown.end() ? kSecond : unit->second;
  return show_age(std::max((ms + (unit_ms / 2)) / unit_ms * unit_ms, kSecond));
}

}  // namespace weir::values
