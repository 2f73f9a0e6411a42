#include "broker/http/api/entity_tag.hpp"

#include "broker/runtime/decimal.hpp"
#include "broker/service/read/cursor.hpp"

namespace weir::broker::http {

std::string format_etag(std::string_view epoch, Offset next, raft::Index incarnation) {
  const std::string of_topic = incarnation == raft::Index{} ? "" : '.' + std::to_string(incarnation.value);
  return '"' + std::string(epoch) + '-' + std::to_string(next.value) + of_topic + '"';
}

std::optional<EntityTag> parse_etag(std::string_view text) {
  if (text.size() < 2 || text.front() != '"' || text.back() != '"') { return std::nullopt; }
  text = text.substr(1, text.size() - 2);
  const auto dash = text.find('-');
  if (dash == std::string_view::npos || !is_epoch(text.substr(0, dash))) { return std::nullopt; }
  const std::string_view numbers = text.substr(dash + 1);
  const auto dot = numbers.find('.');
  const auto next = parse_unsigned(numbers.substr(0, dot));
  const auto incarnation = parse_unsigned(dot == std::string_view::npos ? "0" : numbers.substr(dot + 1));
  if (!next || !incarnation) { return std::nullopt; }
  return EntityTag{std::string(text.substr(0, dash)), Offset{*next}, raft::Index{*incarnation}};
}

}  // namespace weir::broker::http
