// Cursors as clients see them: `<epoch>.<position>` (docs/api.md). A cursor can carry more than a position:
// `<epoch>.<baseline>_<position>~<known losses>~r<removals told>-<events left>`. Pure: no thread rule.
//
// Released clients take cursors apart, which limits what can be added (docs/design/reading.md#losses-in-a-cursor).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/ports/reading.hpp"
#include "raft/types.hpp"

namespace weir::broker {

/// What a cursor remembers of its read. Each part is left out once the position has reached it.
struct CursorContext {
  Baseline baseline = {};               ///< `9_`, or `s9_` for a read of the state
  wire::KnownLosses known_losses = {};  ///< `~8cd`: the position, then the entry in base 26, unless they are undated
  RetractionMark told = {};             ///< `~r7`: its number, until the position has passed it

  [[nodiscard]] bool has_told_at(Position position) const { return told.number != 0 && position <= told.at; }
  /// Whether a cursor at this position has any of it.
  [[nodiscard]] bool matters_at(Position position) const {
    return position < baseline.position || position < known_losses.to || has_told_at(position);
  }
  friend bool operator==(const CursorContext&, const CursorContext&) = default;
};

struct Cursor {
  std::string epoch;
  Position position;
  CursorContext context = {};
  std::optional<std::uint64_t> left = std::nullopt;  ///< `-7`: events that a bounded stream still has to send
  friend bool operator==(const Cursor&, const Cursor&) = default;
};

void append_cursor(std::string& out, std::string_view epoch, Position position, const CursorContext& context = {});
[[nodiscard]] std::string format_cursor(std::string_view epoch, Position position, const CursorContext& context = {});
[[nodiscard]] std::string format_cursor(const Cursor& cursor);
[[nodiscard]] std::optional<Cursor> parse_cursor(std::string_view text);
/// The start of a read that continues at this cursor.
[[nodiscard]] FromCursor from_cursor(const Cursor& cursor);
[[nodiscard]] Cursor cursor_of(const FromCursor& from);

/// True for text that has the form of an epoch.
[[nodiscard]] bool is_epoch(std::string_view text);

}  // namespace weir::broker
