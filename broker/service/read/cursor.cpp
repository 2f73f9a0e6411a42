#include "broker/service/read/cursor.hpp"

#include <algorithm>

#include "broker/runtime/decimal.hpp"

namespace weir::broker {

// An 'e' and up to 16 characters. Real epochs have 8 (docs/api.md), those in examples fewer.
bool is_epoch(std::string_view text) {
  return text.size() >= 2 && text.size() <= 17 && text.front() == 'e' &&
         std::ranges::all_of(text, [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); });
}

void append_cursor(std::string& out, std::string_view epoch, Position position, Baseline baseline) {
  out += epoch;
  out += '.';
  // The position comes last, because the released JavaScript client replaces it after a gap.
  if (position < baseline.position) {
    out += (baseline.is_state ? "s" : "") + std::to_string(baseline.position.value) + '_';
  }
  out += std::to_string(position.value);
}

std::string format_cursor(std::string_view epoch, Position position, Baseline baseline) {
  std::string text;
  append_cursor(text, epoch, position, baseline);
  return text;
}

std::string format_cursor(const Cursor& cursor) {
  std::string text = format_cursor(cursor.epoch, cursor.position, cursor.baseline);
  if (cursor.gap_told > cursor.position) { text += '~' + std::to_string(cursor.gap_told.value); }
  if (cursor.left) { text += '-' + std::to_string(*cursor.left); }
  return text;
}

std::optional<Cursor> parse_cursor(std::string_view text) {
  const auto dot = text.find('.');
  if (dot == std::string_view::npos || !is_epoch(text.substr(0, dot))) { return std::nullopt; }
  Cursor cursor{.epoch = std::string(text.substr(0, dot)), .position = {}};
  text.remove_prefix(dot + 1);
  if (const auto dash = text.find('-'); dash != std::string_view::npos) {
    cursor.left = parse_unsigned(text.substr(dash + 1));
    if (!cursor.left) { return std::nullopt; }
    text = text.substr(0, dash);
  }
  if (const auto line = text.find('_'); line != std::string_view::npos) {
    const bool is_state = text.starts_with('s');
    const auto baseline = parse_unsigned(text.substr(0, line).substr(is_state ? 1 : 0));
    if (!baseline) { return std::nullopt; }
    cursor.baseline = {.position = Position{*baseline}, .is_state = is_state};
    text = text.substr(line + 1);
  }
  if (const auto tilde = text.find('~'); tilde != std::string_view::npos) {
    const auto told = parse_unsigned(text.substr(tilde + 1));
    if (!told) { return std::nullopt; }
    cursor.gap_told = Position{*told};
    text = text.substr(0, tilde);
  }
  const auto position = parse_unsigned(text);
  if (!position) { return std::nullopt; }
  cursor.position = Position{*position};
  if (cursor.position >= cursor.baseline.position) { cursor.baseline = {}; }
  return cursor;
}

}  // namespace weir::broker
