// What apply keeps of an earlier event or claim with the same id: its place, and a digest of its content. The entry
// that has it may be a million times as large. Values and pure functions: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/query/same_content.hpp"
#include "broker/core/state/tables/ids/forever_ids.hpp"
#include "broker/core/state/tables/ids/replaced_ids.hpp"
#include "storage/ids/id_run.hpp"
#include "storage/packs/rows.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

struct IdCandidate {
  /// Empty if that place has another id with the same hash, or nothing. The result refers to `entry`.
  [[nodiscard]] static std::optional<IdCandidate> at(const DecodedEntry& entry, std::uint32_t ordinal,
                                                     std::string_view topic, const EventId& id);
  /// From now on it refers to `retry`, an event with its id, and no longer to its own entry. Without an event, it
  /// forgets its content.
  void detach(EventRef retry, wire::Level level);

  // --- Both require an event that has not forgotten its content.
  [[nodiscard]] bool has_content_of(EventRef event, wire::Level level) const;
  /// For a refusal, like difference().
  [[nodiscard]] std::string difference_from(const wire::EventView& event) const;

  storage::IdPlace place;
  storage::packs::IdKind kind = storage::packs::IdKind::event;
  /// A claim has only its time, and an event of the entry that is being applied only its partition.
  wire::EventResult original = {};
  std::string text = {};  ///< a claim's owner; or how an event differs from `twin`, if that is known
  /// Has the same bytes, unless there are digests. Nearly every retry does, and so needs none.
  EventRef twin = {};
  std::optional<ContentDigests> digests = {};
  std::optional<ReplacedEvent> replaced = {};  ///< with IdKind::replaced
};

}  // namespace weir::broker
