// Walks along the events of a pack, for tests that compare or copy them.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "storage/packs/pack_reader.hpp"

namespace weir::sim {

/// Requires a whole pack without damage.
inline void for_each_event(const storage::packs::PackReader& pack,
                           const std::function<void(const storage::packs::Event&)>& take) {
  const auto directory = pack.directory().value();
  std::optional<storage::packs::BlockHandle> taken;
  for (std::size_t number = 0; number < directory.block_count(); ++number) {
    const auto slices = directory.block(number).value();
    for (const storage::packs::Slice& slice : slices.rows) {
      if (std::exchange(taken, slice.block) == slice.block) { continue; }
      storage::packs::EventRows events = pack.event_block(slice).value();
      std::ranges::for_each(events.read_all().value(), take);
    }
  }
}

}  // namespace weir::sim
