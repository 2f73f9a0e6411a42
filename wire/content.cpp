// Decides which spellings of an event are the same content.
#include <algorithm>
#include <array>
#include <cstddef>
#include <memory_resource>
#include <string>

#include "values/trim.hpp"
#include "wire/event.hpp"
#include "wire/publish_entry.hpp"

namespace weir::wire {
namespace {

/// A normal form up to this size takes no allocation. The packer makes one for each event that has an id.
constexpr std::size_t kNormalFormStackBytes = 4096;

[[nodiscard]] bool is_line_break(char c) {
  return c == '\r' || c == '\n';
}

[[nodiscard]] char lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
}

/// UTF-8 is what every JSON or text has anyway.
[[nodiscard]] bool says_utf8(std::string_view parameter) {
  const auto says = [parameter](std::string_view text) { return std::ranges::equal(parameter, text, {}, lower); };
  return says("charset=utf-8") || says("charset=\"utf-8\"");
}

/// The type in lower case and its parameters unchanged, without blanks around them.
[[nodiscard]] std::pmr::string normal_type(std::string_view content_type, std::pmr::memory_resource& memory) {
  std::size_t end = content_type.find(';');
  std::pmr::string normal(values::trim(content_type.substr(0, end)), &memory);
  for (char& c : normal) { c = lower(c); }
  while (end != std::string_view::npos) {
    content_type.remove_prefix(end + 1);
    end = content_type.find(';');
    const auto parameter = values::trim(content_type.substr(0, end));
    if (!parameter.empty() && !says_utf8(parameter)) {
      normal += ';';
      normal += parameter;
    }
  }
  return normal;
}

[[nodiscard]] bool is_json(std::string_view normal_type) {
  const auto type = normal_type.substr(0, normal_type.find(';'));
  return type == "application/json" || type.ends_with("+json");
}

/// Two searches for one byte are far faster than one for either.
[[nodiscard]] bool has_line_break(std::string_view text) {
  return text.contains('\n') || text.contains('\r');
}

/// True of the most common spellings, which then need no normal form.
[[nodiscard]] bool is_plainly_normal(const EventView& event) {
  if (event.content_type != "application/json") { return event.content_type.empty(); }
  return values::trim(event.body).size() == event.body.size() && !has_line_break(event.body);
}

}  // namespace

Hash128 normal_content_digest(const EventView& event) {
  if (is_plainly_normal(event)) { return content_digest(event); }
  std::array<std::byte, kNormalFormStackBytes> stack;
  std::pmr::monotonic_buffer_resource memory(stack.data(), stack.size());
  const std::pmr::string type = normal_type(event.content_type, memory);
  EventView normal{.key = event.key, .content_type = type, .body = event.body};
  std::pmr::string one_line(&memory);
  if (is_json(type)) {
    // Valid JSON has no line breaks inside its strings.
    normal.body = values::trim(event.body);
    if (has_line_break(normal.body)) {
      one_line = normal.body;
      std::erase_if(one_line, is_line_break);
      normal.body = one_line;
    }
  }
  return content_digest(normal);
}

Hash128 normal_content_digest(const PublishView& entry, std::uint32_t ordinal) {
  if (const auto carried = entry.carried_digest(ordinal)) { return *carried; }
  return normal_content_digest(
      {.key = entry.key(ordinal), .content_type = entry.content_type(ordinal), .body = entry.body(ordinal)});
}

}  // namespace weir::wire
