#include "broker/http/api/cloud_attribute.hpp"

#include <algorithm>
#include <array>
#include <boost/url/parse.hpp>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <optional>

#include "broker/http/message/media_type.hpp"
#include "values/percent.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

bool is_decimal(char c) {
  return c >= '0' && c <= '9';
}

/// True if `text` looks like `form`, in which 0 stands for any digit and T for either case of that letter.
bool has_form(std::string_view text, std::string_view form) {
  return std::ranges::equal(text, form,
                            [](char c, char f) { return f == '0' ? is_decimal(c) : c == f || (f == 'T' && c == 't'); });
}

int two_digits(std::string_view text, std::size_t at) {
  return (text[at] - '0') * 10 + (text[at + 1] - '0');
}

/// The minutes of `hh:mm`, which has that form.
std::optional<int> minutes_of(std::string_view clock) {
  if (two_digits(clock, 0) > 23 || two_digits(clock, 3) > 59) { return std::nullopt; }
  return two_digits(clock, 0) * 60 + two_digits(clock, 3);
}

std::optional<int> zone_minutes(std::string_view zone) {
  if (zone == "Z" || zone == "z") { return 0; }
  if (!has_form(zone, "+00:00") && !has_form(zone, "-00:00")) { return std::nullopt; }
  const auto minutes = minutes_of(zone.substr(1));
  return minutes && zone.front() == '-' ? -*minutes : minutes;
}

/// RFC 3339 exactly, unlike values::parse_time(). Any year goes: some programs send the year 1 for an unset time.
bool is_timestamp(std::string_view text) {
  constexpr std::string_view kSeconds = "0000-00-00T00:00:00";
  constexpr int kDayMinutes = 24 * 60;
  if (!has_form(text.substr(0, kSeconds.size()), kSeconds)) { return false; }
  std::string_view rest = text.substr(kSeconds.size());
  if (rest.starts_with('.')) {
    const std::size_t end = std::min(rest.find_first_not_of("0123456789", 1), rest.size());
    if (end == 1) { return false; }
    rest.remove_prefix(end);
  }
  const auto date =
      std::chrono::year(two_digits(text, 0) * 100 + two_digits(text, 2)) / two_digits(text, 5) / two_digits(text, 8);
  const auto minutes = minutes_of(text.substr(11));
  const auto zone = zone_minutes(rest);
  if (!date.ok() || !minutes || !zone) { return false; }
  const bool may_leap = (*minutes - *zone + kDayMinutes) % kDayMinutes == kDayMinutes - 1;
  return two_digits(text, 17) <= (may_leap ? 60 : 59);
}

/// Percent-encodes the characters for which `is_kept` is false, and bytes that are not UTF-8.
std::string percent_encoded(std::string_view text, bool (*is_kept)(char32_t)) {
  std::string encoded;
  while (!text.empty()) {
    char32_t code = static_cast<unsigned char>(text.front());
    const std::size_t size = code < 0x80 ? 1 : values::character_size(text);
    if (size > 1) { code &= 0x7fU >> size; }
    for (std::size_t i = 1; i < size; ++i) { code = code << 6U | (static_cast<unsigned char>(text[i]) & 0x3fU); }
    const std::string_view character = text.substr(0, std::max<std::size_t>(size, 1));
    if (size > 0 && is_kept(code)) {
      encoded += character;
    } else {
      for (const char byte : character) { values::append_percent_encoded(encoded, byte); }
    }
    text.remove_prefix(character.size());
  }
  return encoded;
}

std::unexpected<std::string> must_be(std::string_view name, std::string_view what, std::string_view value) {
  return std::unexpected("the attribute '" + std::string(name) + "' must be " + std::string(what) + ", not " +
                         values::quoted(value));
}

}  // namespace

bool is_attribute_name(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) { return is_decimal(c) || (c >= 'a' && c <= 'z'); });
}

bool is_core_attribute(std::string_view name) {
  constexpr std::array<std::string_view, 8> kCore = {"specversion", "id",   "source",     "type",
                                                     "subject",     "time", "dataschema", "datacontenttype"};
  return std::ranges::find(kCore, name) != kCore.end();
}

bool is_set_by_broker(std::string_view attribute) {
  return attribute == "weirtopic" || attribute == "weirpartition" || attribute == "weiroffset" ||
         attribute == "weircursor" || attribute == "weirlast" || attribute == "weirttl" || attribute == "weirbatch" ||
         attribute == "weirbatchindex" || attribute == "weirbatchsize";
}

std::expected<void, std::string> check_attribute(std::string_view name, std::string_view value) {
  if (name == "time" && !is_timestamp(value)) { return must_be(name, "a time such as 2026-11-20T08:00:00Z", value); }
  if (name == "dataschema" && !boost::urls::parse_uri(value).has_value()) {
    return must_be(name, "an absolute URI such as https://example.com/order.json", value);
  }
  if (name == "datacontenttype" && !media_type(value)) {
    return must_be(name, "a media type such as application/json", value);
  }
  if ((name == "type" || name == "subject") && value.empty()) {
    return std::unexpected("the attribute '" + std::string(name) + "' must not be empty");
  }
  return {};
}

bool is_cloud_integer(std::string_view text) {
  std::int32_t number = 0;
  const bool fits = std::from_chars(text.data(), text.data() + text.size(), number).ec == std::errc{};
  return fits && (text == std::to_string(number) || text == "-0");
}

bool declares_json(std::string_view content_type) {
  const std::string type = media_type(content_type).value_or("");
  return type.ends_with("/json") || type.ends_with("+json");
}

std::string as_cloud_string(std::string_view text) {
  return percent_encoded(text, [](char32_t c) {
    const bool is_control = c < 0x20 || (c >= 0x7f && c <= 0x9f);
    const bool is_noncharacter = (c >= 0xfdd0 && c <= 0xfdef) || (c & 0xfffeU) == 0xfffe;
    return !is_control && !is_noncharacter;
  });
}

std::string as_uri_reference(std::string_view text) {
  if (boost::urls::parse_uri_reference(text).has_value()) { return std::string(text); }
  return values::percent_encoded(text, "/");
}

std::string header_value(std::string_view value) {
  return percent_encoded(value, [](char32_t c) { return c > 0x20 && c < 0x7f && c != '"' && c != '%'; });
}

std::string unquoted_header_value(std::string_view value) {
  if (!value.starts_with('"')) { return std::string(value); }
  std::string text;
  std::size_t at = 1;
  for (; at < value.size() && value[at] != '"'; ++at) {
    if (value[at] == '\\' && at + 1 < value.size()) { ++at; }
    text += value[at];
  }
  return at + 1 == value.size() ? text : std::string(value);
}

}  // namespace weir::broker::http
