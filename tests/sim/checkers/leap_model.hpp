// The model's leaps of log time, as the log notes them. One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <ranges>
#include <vector>

#include "wire/retain_entry.hpp"

namespace weir::sim {

class LeapModel {
 public:
  /// The entry with this note has moved log time from `from_ms` to `to_ms`.
  void apply(const wire::TimeNote& note, std::uint64_t from_ms, std::uint64_t to_ms) {
    if (note.settles) { settle(note.lead_ms); }
    const std::uint64_t leap_from_ms = to_ms - std::min(note.leap_ms, to_ms - from_ms);
    const std::uint64_t doubt_from_ms = leap_from_ms - std::min(note.doubt_ms, leap_from_ms - from_ms);
    spans_.push_back({.from_ms = doubt_from_ms, .to_ms = leap_from_ms, .is_doubted = true});
    spans_.push_back({.from_ms = leap_from_ms, .to_ms = to_ms, .is_doubted = false});
    std::erase_if(spans_, [](const Span& span) { return span.from_ms == span.to_ms; });
  }

  /// The log time that was `age_ms` before `now_ms`, if leaps take no time.
  [[nodiscard]] std::uint64_t before(std::uint64_t now_ms, std::uint64_t age_ms) const {
    for (const Span& span : std::views::reverse(spans_)) {
      if (now_ms - span.to_ms >= age_ms) { break; }
      age_ms -= now_ms - span.to_ms;
      now_ms = span.from_ms;
    }
    return now_ms - std::min(now_ms, age_ms);
  }

  [[nodiscard]] bool skips(std::uint64_t time_ms) const {
    return std::ranges::any_of(spans_,
                               [time_ms](const Span& span) { return span.from_ms < time_ms && time_ms <= span.to_ms; });
  }

 private:
  struct Span {
    std::uint64_t from_ms = 0;
    std::uint64_t to_ms = 0;
    bool is_doubted = false;
  };

  void settle(std::uint64_t lead_ms) {
    for (Span& span : std::views::reverse(spans_)) {
      if (!span.is_doubted) { continue; }
      span = {.from_ms = span.to_ms - std::min(lead_ms, span.to_ms - span.from_ms), .to_ms = span.to_ms};
      lead_ms -= span.to_ms - span.from_ms;
    }
  }

  std::vector<Span> spans_;  ///< ascending
};

}  // namespace weir::sim
