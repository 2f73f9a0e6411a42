#include "values/time.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>

#include "values/typed.hpp"

namespace weir::values {
namespace {

/// Takes `digits` digits off the front of `text`.
std::optional<unsigned> take(std::string_view& text, std::size_t digits) {
  unsigned value = 0;
  const std::string_view number = text.substr(0, digits);
  const auto [end, code] = std::from_chars(number.data(), number.data() + number.size(), value);
  if (number.size() != digits || code != std::errc{} || end != number.data() + number.size()) { return std::nullopt; }
  text.remove_prefix(digits);
  return value;
}

bool take_one_of(std::string_view& text, std::string_view characters) {
  if (text.empty() || !characters.contains(text.front())) { return false; }
  text.remove_prefix(1);
  return true;
}

/// Takes `.123456` off the front, if it is there, as milliseconds.
std::optional<unsigned> take_fraction(std::string_view& text) {
  if (!take_one_of(text, ".")) { return 0; }
  const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  if (digits == 0) { return std::nullopt; }
  unsigned ms = 0;
  for (std::size_t i = 0; i < 3; ++i) { ms = ms * 10 + (i < digits ? static_cast<unsigned>(text[i] - '0') : 0U); }
  text.remove_prefix(digits);
  return ms;
}

/// Reads `Z`, `+01:00`, `+0100` or `+01`, up to the end of `text`, as minutes ahead of UTC.
std::optional<int> take_zone(std::string_view text) {
  if (text == "Z" || text == "z") { return 0; }
  const int sign = text.starts_with('-') ? -1 : 1;
  if (!take_one_of(text, "+-")) { return std::nullopt; }
  const auto hours = take(text, 2);
  if (hours && text.empty()) {
    return *hours <= 23 ? std::optional(sign * static_cast<int>(*hours * 60)) : std::nullopt;
  }
  static_cast<void>(take_one_of(text, ":"));
  const auto minutes = hours ? take(text, 2) : std::nullopt;
  if (!minutes || !text.empty() || *hours > 23 || *minutes > 59) { return std::nullopt; }
  return sign * static_cast<int>(*hours * 60 + *minutes);
}

std::optional<std::chrono::sys_days> take_date(std::string_view& text) {
  const auto year = take(text, 4);
  const auto month = year && take_one_of(text, "-") ? take(text, 2) : std::nullopt;
  const auto day = month && take_one_of(text, "-") ? take(text, 2) : std::nullopt;
  if (!day) { return std::nullopt; }
  const std::chrono::year_month_day date{std::chrono::year{static_cast<int>(*year)}, std::chrono::month{*month},
                                         std::chrono::day{*day}};
  return date.ok() ? std::optional(std::chrono::sys_days{date}) : std::nullopt;
}

/// Takes `08:00`, `08:00:01` or `08:00:01.5` off the front.
std::optional<std::chrono::milliseconds> take_clock(std::string_view& text) {
  const auto hour = take(text, 2);
  const auto minute = hour && take_one_of(text, ":") ? take(text, 2) : std::nullopt;
  if (!minute || *hour > 23 || *minute > 59) { return std::nullopt; }
  const bool has_seconds = take_one_of(text, ":");
  const auto second = has_seconds ? take(text, 2) : std::optional(0U);
  const auto ms = second && has_seconds ? take_fraction(text) : std::optional(0U);
  if (!second || !ms || *second > 60) { return std::nullopt; }
  return std::chrono::hours{*hour} + std::chrono::minutes{*minute} + std::chrono::seconds{*second} +
         std::chrono::milliseconds{*ms};
}

}  // namespace

std::optional<std::uint64_t> parse_time(std::string_view text) {
  text = trim(text);
  const auto date = take_date(text);
  if (!date) { return std::nullopt; }
  std::chrono::milliseconds time = date->time_since_epoch();
  if (!text.empty()) {
    const auto clock = take_one_of(text, "Tt +") ? take_clock(text) : std::nullopt;
    const auto zone = clock ? take_zone(text) : std::nullopt;
    if (!zone) { return std::nullopt; }
    time += *clock - std::chrono::minutes{*zone};
  }
  if (time.count() < 0) { return std::nullopt; }
  return static_cast<std::uint64_t>(time.count());
}

std::string quoted_time(std::string_view text) {
  const bool lacks_zone = parse_time(std::string(trim(text)) + "Z").has_value();
  return quoted(text) + (lacks_zone ? ": the time zone is missing; for UTC, add Z" : "");
}

}  // namespace weir::values
