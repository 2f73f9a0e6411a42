// The wants that wait at one group, in order of arrival. No two have the same claim id.
// Runs on the core strand. A job that is taken out must be answered or handed on by the caller.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/core/ports/write_job.hpp"

namespace weir::broker {

struct WaitingWant {
  WriteJob job;
  std::uint64_t until_us = 0;  ///< how long it waits for events
  std::uint64_t number = 0;    ///< rises with each want that arrives

  [[nodiscard]] const wire::GroupChange& asked() const { return std::get<wire::GroupChange>(job.request); }
};

class WantQueue {
 public:
  [[nodiscard]] bool empty() const { return wants_.empty(); }
  [[nodiscard]] bool contains(std::uint64_t claim_id) const { return places_.contains(claim_id); }
  [[nodiscard]] const std::list<WaitingWant>& all() const { return wants_; }

  /// Both require a claim id that no other want has.
  void push_back(WaitingWant want) { insert(wants_.end(), std::move(want)); }
  void push_front(WaitingWant want) { insert(wants_.begin(), std::move(want)); }

  [[nodiscard]] std::optional<WaitingWant> take(std::uint64_t claim_id) {
    const auto place = places_.extract(claim_id);
    if (place.empty()) { return std::nullopt; }
    WaitingWant want = std::move(*place.mapped());
    wants_.erase(place.mapped());
    return want;
  }
  /// Looks at the first `count_max` wants.
  template <class Predicate>
  [[nodiscard]] std::vector<WaitingWant> take_if(const Predicate& ends, std::size_t count_max = SIZE_MAX) {
    std::vector<WaitingWant> taken;
    for (auto place = wants_.begin(); place != wants_.end() && count_max > 0; --count_max) {
      const WaitingWant& want = *place++;
      if (ends(want)) { taken.push_back(*take(want.asked().claim_id)); }
    }
    return taken;
  }

 private:
  void insert(std::list<WaitingWant>::iterator before, WaitingWant want) {
    const auto place = wants_.insert(before, std::move(want));
    places_.emplace(place->asked().claim_id, place);
  }

  std::list<WaitingWant> wants_;
  std::unordered_map<std::uint64_t, std::list<WaitingWant>::iterator> places_;
};

}  // namespace weir::broker
