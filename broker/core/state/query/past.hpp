// What earlier entries and packs know of the ids and batch keys of one entry. IdPrefetch fills it, and IdSearch decides
// by it. It refers to that entry, and to no other. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string_view>
#include <vector>

#include "broker/core/state/query/batch_match.hpp"
#include "broker/core/state/query/id_candidate.hpp"
#include "broker/core/state/query/sibling_ids.hpp"
#include "broker/core/state/tables/ids/packed_ids.hpp"

namespace weir::broker {

/// The uses of one id that may still count, in log order.
struct IdHistory {
  storage::IdHash hash;
  std::string_view topic;  ///< empty for the key of a batch
  EventId id;
  std::vector<PackedId> packed = {};
  std::vector<IdCandidate> logged = {};

  [[nodiscard]] bool is(storage::IdHash other_hash, std::string_view other_topic, const EventId& other) const {
    return hash == other_hash && id.id == other.id && id.source == other.source && topic == other_topic;
  }
};

// Both take null for an id without a history.
[[nodiscard]] inline std::span<const PackedId> packed_of(const IdHistory* history) {
  return history == nullptr ? std::span<const PackedId>() : history->packed;
}
[[nodiscard]] inline std::span<const IdCandidate> logged_of(const IdHistory* history) {
  return history == nullptr ? std::span<const IdCandidate>() : history->logged;
}

struct Past {
  /// Null if nothing is known of this id.
  [[nodiscard]] const IdHistory* find(storage::IdHash hash, std::string_view topic, const EventId& id) const {
    if (ids.empty()) { return nullptr; }
    const auto number = numbers.find(hash.low, [&](std::uint32_t each) { return ids[each].is(hash, topic, id); });
    return number ? &ids[*number] : nullptr;
  }

  DecodedEntryPtr entry = nullptr;  ///< null for a reader
  std::vector<IdHistory> ids = {};
  SiblingIds numbers = {};                            ///< of `ids`
  std::map<std::uint32_t, BatchChoice> batches = {};  ///< by the number of the request
};

}  // namespace weir::broker
