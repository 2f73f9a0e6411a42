// The leaps of log time that leaders have noted in the log, from Level::guarded_rows on
// (docs/design/deletions.md#by-age). Runs on the core strand. Deterministic.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/core/state/entries/time_leaps.hpp"
#include "broker/core/state/saving/saved_table.hpp"
#include "wire/retain_entry.hpp"

namespace weir::broker {

/// Its key is the log time at which it ends.
struct LeapRow {
  std::uint64_t ms = 0;
  std::uint64_t doubted_until_ms = 0;  ///< not 0: the time may have passed, and no leader settles that before then

  void compared(ImageWriter& image, std::uint64_t to_ms) const;
  void save(ImageWriter& image, std::uint64_t to_ms) const;
  std::uint64_t restore(ImageReader& image);
};

/// Holds at most kLeapsMax rows, which do not overlap. The lag, and the beginning of a lead, are rows that end
/// before any log.
class LeapTable : public SavedTable<std::uint64_t, LeapRow> {
 public:
  /// The entry with this note has moved log time from `from_ms` to `to_ms`.
  void apply(const wire::TimeNote& note, std::uint64_t from_ms, std::uint64_t to_ms);

  /// For age_in_log_time(). Doubted leaps count.
  [[nodiscard]] std::vector<TimeLeap> as_of(std::uint64_t now_ms) const;
  /// The most by which log time can be ahead of right clocks.
  [[nodiscard]] std::uint64_t lead_ms(std::uint64_t now_ms) const;
  /// By how much a leader has last found log time behind its clock. So much of the next gap is a leap.
  [[nodiscard]] std::uint64_t lag_ms() const;
  /// The log time since which leaders have found it ahead of the clocks; empty if they have not.
  [[nodiscard]] std::optional<std::uint64_t> ahead_since_ms() const;
  /// The sum of the leaps that log time may still lead by, when the clocks show this.
  [[nodiscard]] std::uint64_t recent_ms(std::uint64_t clocks_ms) const;
  /// When the doubts can be settled; empty if there are none.
  [[nodiscard]] std::optional<std::uint64_t> doubted_until_ms() const;

 private:
  void add(std::uint64_t to_ms, LeapRow row);
  void set_marker(std::uint64_t key, std::uint64_t ms);
  void settle(std::uint64_t lead_ms);
};

}  // namespace weir::broker
