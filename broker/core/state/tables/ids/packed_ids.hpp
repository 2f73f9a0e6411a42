// Ids that have moved into packs, as apply sees them. A row answers exactly as the entry would that it was made from,
// because other members may still look at that entry (docs/design/packs.md#ids).
// Values and pure functions: no thread rule.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/state/tables/ids/batch_key.hpp"
#include "broker/core/state/tables/ids/forever_ids.hpp"
#include "storage/packs/rows.hpp"
#include "values/partition_name.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// An id to look for in packs. The key of a batch has no topic and no source.
struct PackedName {
  storage::IdHash hash;
  std::string topic;
  std::string source;
  std::string id;
  friend auto operator<=>(const PackedName&, const PackedName&) = default;
};

/// A row of a pack's ids (storage::packs::Id), with its own texts.
struct PackedId {
  PackedName name;
  storage::packs::IdKind kind = storage::packs::IdKind::event;
  ForeverRow row;  ///< a claim has only index and time; a batch also has its BatchDigest as content
  std::uint64_t request_number = 0;
  std::string detail;  ///< a claim's owner, or encode(BatchResults)
};

/// The rows that were found, by hash. Those of one id are in log order.
using PackedIds = std::map<storage::IdHash, std::vector<PackedId>>;

}  // namespace weir::broker
