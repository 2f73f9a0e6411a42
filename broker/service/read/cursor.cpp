#include "broker/service/read/cursor.hpp"

#include <algorithm>

#include "broker/runtime/decimal.hpp"

namespace weir::broker {
namespace {

/// A date is written in the letters from `a`, which is 0, to `z`.
constexpr std::uint64_t kDateBase = 26;
constexpr std::string_view kToldPrefix = "~r";

void append_known_losses(std::string& out, wire::KnownLosses known) {
  out += '~';
  out += std::to_string(known.to.value);
  const std::size_t date = out.size();
  for (std::uint64_t rest = known.as_of.value; rest > 0; rest /= kDateBase) {
    out.insert(date, 1, static_cast<char>('a' + (rest % kDateBase)));
  }
}

[[nodiscard]] std::optional<wire::KnownLosses> parse_known_losses(std::string_view text) {
  const std::string_view date = text.substr(std::min(text.find_first_not_of("0123456789"), text.size()));
  const auto to = parse_unsigned(text.substr(0, text.size() - date.size()));
  if (!to || date.starts_with('a')) { return std::nullopt; }
  std::uint64_t as_of = 0;
  for (const char letter : date) {
    if (letter < 'a' || letter > 'z') { return std::nullopt; }
    as_of = (as_of * kDateBase) + static_cast<std::uint64_t>(letter - 'a');
    if (as_of >= kNumberEnd) { return std::nullopt; }
  }
  return wire::KnownLosses{.to = Position{*to}, .as_of = raft::Index{as_of}};
}

}  // namespace

// An 'e' and up to 16 characters. Real epochs have 8 (docs/api.md), those in examples fewer.
bool is_epoch(std::string_view text) {
  return text.size() >= 2 && text.size() <= 17 && text.front() == 'e' &&
         std::ranges::all_of(text, [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); });
}

void append_cursor(std::string& out, std::string_view epoch, Position position, const CursorContext& context) {
  out += epoch;
  out += '.';
  // The baseline comes first, because the JavaScript client of 92a7117 replaces a cursor's last digits after a gap.
  if (const Baseline& baseline = context.baseline; position < baseline.position) {
    out += (baseline.is_state ? "s" : "") + std::to_string(baseline.position.value) + '_';
  }
  out += std::to_string(position.value);
  if (position < context.known_losses.to) { append_known_losses(out, context.known_losses); }
  if (context.has_told_at(position)) { out.append(kToldPrefix).append(std::to_string(context.told.number)); }
}

std::string format_cursor(std::string_view epoch, Position position, const CursorContext& context) {
  std::string text;
  append_cursor(text, epoch, position, context);
  return text;
}

std::string format_cursor(const Cursor& cursor) {
  std::string text = format_cursor(cursor.epoch, cursor.position, cursor.context);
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
    cursor.context.baseline = {.position = Position{*baseline}, .is_state = is_state};
    text = text.substr(line + 1);
  }
  if (const auto prefix = text.find(kToldPrefix); prefix != std::string_view::npos) {
    cursor.context.told.number = parse_unsigned(text.substr(prefix + kToldPrefix.size())).value_or(0);
    if (cursor.context.told.number == 0) { return std::nullopt; }
    text = text.substr(0, prefix);
  }
  if (const auto tilde = text.find('~'); tilde != std::string_view::npos) {
    const auto known = parse_known_losses(text.substr(tilde + 1));
    if (!known) { return std::nullopt; }
    cursor.context.known_losses = *known;
    text = text.substr(0, tilde);
  }
  const auto position = parse_unsigned(text);
  if (!position) { return std::nullopt; }
  cursor.position = Position{*position};
  if (cursor.context.told.number != 0) { cursor.context.told.at = cursor.position; }
  if (cursor.position >= cursor.context.baseline.position) { cursor.context.baseline = {}; }
  if (cursor.position >= cursor.context.known_losses.to) { cursor.context.known_losses = {}; }
  return cursor;
}

FromCursor from_cursor(const Cursor& cursor) {
  return {.epoch = cursor.epoch,
          .position = cursor.position,
          .known_losses = cursor.context.known_losses,
          .baseline = cursor.context.baseline,
          .told = cursor.context.told.number};
}

Cursor cursor_of(const FromCursor& from) {
  const RetractionMark told{.number = from.told, .at = from.position};
  return {.epoch = from.epoch,
          .position = from.position,
          .context = {.baseline = from.baseline, .known_losses = from.known_losses, .told = told}};
}

}  // namespace weir::broker
