// Turns one PUBLISH or BATCH entry into what a pack has of it. One thread, never the core strand.
#pragma once

#include <span>

#include "broker/core/history/packer/log_stretch.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"

namespace weir::broker {

/// `row` and `ids` are what apply made of the entry; without a row, it stored nothing. False: the entry does not fit
/// them, or one of its frames cannot be decompressed.
[[nodiscard]] bool add_entry_events(const DecodedEntry& entry, const EntryRow* row, std::span<const DedupIndex::Id> ids,
                                    Grouping grouping, PackContent& content);

}  // namespace weir::broker
