#include "broker/http/api/shown_marks.hpp"

#include <charconv>
#include <optional>

#include "values/event_marks.hpp"

namespace weir::broker::http {

namespace {

/// Removes a space and a number from the front of `rest`.
std::optional<std::uint32_t> take_marked_number(std::string_view& rest) {
  if (!rest.starts_with(' ')) { return std::nullopt; }
  std::uint32_t number = 0;
  const auto [end, error] = std::from_chars(rest.begin() + 1, rest.end(), number);
  rest = std::string_view(end, rest.end());
  return error == std::errc{} ? std::optional(number) : std::nullopt;
}

}  // namespace

void ShownMarks::add(const wire::Header& mark) {
  if (mark.name == values::kLastMark) {
    is_last = true;
  } else if (mark.name == values::kTtlMark) {
    ttl_ms = values::ttl_ms_of(mark.value).value_or(0);
  } else if (mark.name == values::kBatchMark) {
    const std::string_view id = mark.value.substr(0, mark.value.find_first_not_of("0123456789abcdef"));
    std::string_view rest = mark.value.substr(id.size());
    const auto index = take_marked_number(rest);
    const auto size = take_marked_number(rest);
    if (!index || !size || *index >= *size || !rest.empty()) { return; }
    batch_id = id;
    batch_index = *index;
    batch_size = *size;
  }
}

}  // namespace weir::broker::http
