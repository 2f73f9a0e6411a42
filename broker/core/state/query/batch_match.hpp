// Chooses the stored batch that a request repeats, or whose key it reuses (docs/design/publishing.md#keys-of-batches).
// Any number of tenants may have used that key, so their batches are examined one at a time, and only the choice is
// kept. Values and pure functions: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/core/state/tables/ids/batch_key.hpp"
#include "wire/level.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// A batch whose key still holds, in the log or in a pack.
struct StoredBatch {
  BatchResults results;
  std::uint64_t time_ms = 0;
  const wire::PublishView* events = nullptr;  ///< of its entry; null if it is packed
  std::uint32_t request = 0;                  ///< its number in that entry
  wire::Hash128 packed_digest = {};           ///< its BatchDigest, if it is packed
};

/// It takes no more memory than the request does.
struct BatchMatch {
  bool shares_scope = false;  ///< a topic or a group; otherwise only the principal
  /// The request is another batch, whatever its digest. Nothing below is set then.
  bool differs = false;
  wire::Hash128 digest = {};  ///< from Level::packs on; below that, `differs` is the whole comparison
  std::uint64_t time_ms = 0;
  std::vector<BatchResults::Stored> events = {};
  /// The ordinal of its first event, if it is in the request's own entry. `events` has no places then.
  std::optional<std::uint32_t> first_in_entry = {};
};

class BatchChoice {
 public:
  /// `events` outlives it.
  BatchChoice(const wire::PublishView& events, std::uint32_t request) : events_(&events), request_(request) {}

  /// Requires the batches with the request's key, in log order.
  void examine(const StoredBatch& batch, wire::Level level);
  /// Empty: the key is new.
  [[nodiscard]] const std::optional<BatchMatch>& match() const { return match_; }

 private:
  [[nodiscard]] BatchMatch compare(const StoredBatch& batch, wire::Level level) const;

  const wire::PublishView* events_;
  std::uint32_t request_;
  std::optional<BatchScope> scope_;  ///< of the request, from the first batch on
  std::optional<BatchMatch> match_;
};

}  // namespace weir::broker
