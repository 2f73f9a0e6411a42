// Puts ids into the order in which a pack has them. Pure: no thread rule.
#pragma once

#include <vector>

#include "storage/packs/rows.hpp"

namespace weir::storage::packs {

/// Sorts by sort_key(). Ids with the same key keep their order.
void sort_ids(std::vector<const Id*>& ids);

}  // namespace weir::storage::packs
