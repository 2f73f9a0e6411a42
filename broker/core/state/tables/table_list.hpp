// Saves, restores and digests all tables, by the one list of them in tables.inc. state_image.hpp specifies the
// bytes. Runs on the core strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>

#include "broker/core/state/tables/built_history.hpp"
#include "broker/core/state/tables/tables.hpp"

namespace weir::broker {

/// The version that the tables are saved in. A cluster that holds level 9 can go back to a release that knows only
/// that.
[[nodiscard]] std::uint16_t saved_version(const Tables& tables);

/// Saves at once.
void save_tables(const Tables& tables, const BuiltHistory& built, ImageWriter& image);

/// Saves in steps. The result is that of save_tables() at the beginning, whatever changes before the last step. Tables
/// can have only one at a time.
class TablesSaving {
 public:
  /// What is left to write of one row of the list.
  struct Part {
    std::size_t bytes = 0;  ///< about how much it writes
    std::move_only_function<bool(Tables&, std::size_t& looks, ImageWriter&)> go_on;
  };

  TablesSaving(Tables& tables, const BuiltHistory& built);

  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// True = all is written.
  [[nodiscard]] bool go_on(Tables& tables, std::size_t looks, ImageWriter& image);

 private:
  std::deque<Part> parts_;
  std::size_t bytes_ = 0;
};

/// Requires empty tables. `last_position` is that of the saved state. False = what was saved makes no sense.
[[nodiscard]] bool restore_tables(ImageReader& image, Position last_position, Tables& tables, BuiltHistory& built);

/// Appends the numbers that members compare. A table without content adds none.
void digest_tables(const Tables& tables, std::string& numbers);

}  // namespace weir::broker
