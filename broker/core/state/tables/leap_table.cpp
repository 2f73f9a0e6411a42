#include "broker/core/state/tables/leap_table.hpp"

#include <algorithm>
#include <ranges>

#include "broker/core/state/saving/schema_row.hpp"

namespace weir::broker {
namespace {

constexpr std::uint64_t kLagKey = 1;
constexpr std::uint64_t kAheadKey = 2;

[[nodiscard]] auto without_markers(const LeapTable::Rows& rows) {
  return std::ranges::subrange(rows.upper_bound(kAheadKey), rows.end());
}

}  // namespace

void LeapRow::compared(ImageWriter& image, std::uint64_t to_ms) const {
  for (const std::uint64_t each : {to_ms, ms, doubted_until_ms}) { image.number(each); }
}

void LeapRow::save(ImageWriter& image, std::uint64_t to_ms) const {
  RowWriter writer;
  writer.finish(schema::CreateLeap(writer.builder(), to_ms, ms, doubted_until_ms), image);
}

std::uint64_t LeapRow::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::Leap>(image);
  if (row == nullptr) { return 0; }
  *this = {.ms = row->ms(), .doubted_until_ms = row->doubted_until_ms()};
  return row->to_ms();
}

/// No leap reaches back before the last entry, so what has aged out stays gone.
void LeapTable::apply(const wire::TimeNote& note, std::uint64_t from_ms, std::uint64_t to_ms) {
  if (note.settles) { settle(note.lead_ms); }
  const std::uint64_t leap_ms = std::min(note.leap_ms, to_ms - from_ms);
  const std::uint64_t doubt_ms = std::min(note.doubt_ms, to_ms - from_ms - leap_ms);
  add(to_ms - leap_ms, {.ms = doubt_ms, .doubted_until_ms = note.doubted_until_ms});
  add(to_ms, {.ms = leap_ms});
  const bool states_lag = note.leap_ms == 0 && note.doubt_ms == 0 && !note.settles;
  set_marker(kLagKey, states_lag ? note.lead_ms : lag_ms() - std::min(lag_ms(), leap_ms));
  if (!note.settles) { set_marker(kAheadKey, note.is_ahead ? ahead_since_ms().value_or(to_ms) : 0); }
}

void LeapTable::set_marker(std::uint64_t key, std::uint64_t ms) {
  if (find(key) != nullptr) { erase(key); }
  add(key, {.ms = ms});
}

std::optional<std::uint64_t> LeapTable::ahead_since_ms() const {
  const LeapRow* const row = find(kAheadKey);
  return row == nullptr ? std::nullopt : std::optional(row->ms);
}

/// At half speed, the clocks catch up with a leap once they are as far beyond its end as it is long.
std::uint64_t LeapTable::recent_ms(std::uint64_t clocks_ms) const {
  std::uint64_t sum_ms = 0;
  for (const auto& [to_ms, row] : without_markers(rows())) { sum_ms += to_ms + row.ms > clocks_ms ? row.ms : 0; }
  return sum_ms;
}

std::uint64_t LeapTable::lag_ms() const {
  const LeapRow* const row = find(kLagKey);
  return row == nullptr ? 0 : row->ms;
}

void LeapTable::add(std::uint64_t to_ms, LeapRow row) {
  if (row.ms == 0) { return; }
  put(to_ms, row);
  if (rows().size() <= kLeapsMax) { return; }
  const std::uint64_t smallest =
      std::ranges::min_element(rows(), {}, [](const auto& each) { return each.second.ms; })->first;
  erase(smallest);
}

void LeapTable::settle(std::uint64_t lead_ms) {
  const Rows before = rows();
  for (const auto& [to_ms, row] : std::views::reverse(before)) {
    if (row.doubted_until_ms == 0) { continue; }
    const std::uint64_t leap_ms = std::min(row.ms, lead_ms);
    lead_ms -= leap_ms;
    erase(to_ms);
    add(to_ms, {.ms = leap_ms});
  }
}

std::vector<TimeLeap> LeapTable::as_of(std::uint64_t now_ms) const {
  std::vector<TimeLeap> leaps;
  leaps.reserve(rows().size());
  std::uint64_t later_ms = 0;
  for (const auto& [to_ms, row] : std::views::reverse(without_markers(rows()))) {
    leaps.push_back({.ms = row.ms, .ago_ms = now_ms - std::min(now_ms, to_ms + later_ms)});
    later_ms += row.ms;
  }
  return leaps;
}

/// Log time that is ahead runs at half speed, so a lead shrinks by as much as log time advances. Once it is
/// noted as ahead, it may run faster, and the lead may hardly shrink.
std::uint64_t LeapTable::lead_ms(std::uint64_t now_ms) const {
  now_ms = std::min(now_ms, ahead_since_ms().value_or(now_ms));
  std::uint64_t lead_ms = 0;
  std::uint64_t at_ms = 0;
  for (const auto& [to_ms, row] : without_markers(rows())) {
    lead_ms -= std::min(lead_ms, to_ms - row.ms - at_ms);
    lead_ms += row.ms;
    at_ms = to_ms;
  }
  return lead_ms - std::min(lead_ms, now_ms - std::min(now_ms, at_ms));
}

std::optional<std::uint64_t> LeapTable::doubted_until_ms() const {
  std::uint64_t until_ms = 0;
  for (const auto& [to_ms, row] : rows()) { until_ms = std::max(until_ms, row.doubted_until_ms); }
  return until_ms == 0 ? std::nullopt : std::optional(until_ms);
}

}  // namespace weir::broker
