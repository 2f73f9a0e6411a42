// An id as ForeverIds keeps it from Level::selected_removals on: as a digest, so that it cannot outlive its event
// (docs/design/publishing.md#ids-kept-forever). Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "broker/core/state/tables/ids/forever_ids.hpp"
#include "wire/level.hpp"

namespace weir::broker {

/// As an EventId, it has no id. Its source has the half of the hash that finds it, the digest, and the original's size.
class ConcealedId {
 public:
  ConcealedId(std::uint64_t hash, const EventId& id);

  /// Points into this object.
  [[nodiscard]] EventId view() const { return {.source = source_, .id = {}}; }
  /// What a new row keeps of `id` at this level. It may point into `owner`.
  [[nodiscard]] static EventId kept_at(wire::Level level, std::uint64_t hash, const EventId& id,
                                       std::optional<ConcealedId>& owner) {
    return level >= wire::Level::selected_removals ? owner.emplace(hash, id).view() : id;
  }

  // --- of a view
  [[nodiscard]] static bool is_one(const EventId& id);
  [[nodiscard]] static std::uint64_t hash_of(const EventId& concealed);
  /// Of the source and the id that it stands for.
  [[nodiscard]] static std::size_t size_of(const EventId& concealed);

 private:
  std::string source_;
};

}  // namespace weir::broker
