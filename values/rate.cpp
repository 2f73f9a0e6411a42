#include "values/rate.hpp"

#include "values/quantity.hpp"
#include "values/typed.hpp"

namespace weir::values {
namespace {

/// An event then costs a nanosecond, the least that the clock shows.
constexpr std::uint64_t kEventRateMax = 1'000'000'000;
constexpr std::string_view kPerSecond = "/s";

/// Empty if the unit is missing.
std::string_view amount_per_second(std::string_view text) {
  text = trim(text);
  return text.substr(0, text.ends_with(kPerSecond) ? text.size() - kPerSecond.size() : 0);
}

}  // namespace

std::expected<std::uint64_t, std::string> parse_event_rate(std::string_view text) {
  if (is_off(text)) { return 0; }
  if (auto count = parse_count(amount_per_second(text), 1, kEventRateMax)) { return count; }
  return std::unexpected("off, or a rate from 1/s to " + show_event_rate(kEventRateMax) + ", such as 20/s, not " +
                         values::quoted(text));
}

std::expected<std::uint64_t, std::string> parse_byte_rate(std::string_view text) {
  if (is_off(text)) { return 0; }
  if (auto size = parse_size(amount_per_second(text), kSizeMax)) { return size; }
  return std::unexpected("off, or a rate from " + show_byte_rate(kSizeMin) + " to " + show_byte_rate(kSizeMax) +
                         ", such as 1MiB/s, not " + values::quoted(text));
}

std::string show_event_rate(std::uint64_t events_per_s) {
  return events_per_s == 0 ? "off" : std::to_string(events_per_s).append(kPerSecond);
}

std::string show_byte_rate(std::uint64_t bytes_per_s) {
  return bytes_per_s == 0 ? "off" : show_size(bytes_per_s).append(kPerSecond);
}

}  // namespace weir::values
