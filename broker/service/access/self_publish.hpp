// The rules of the right `pub-self:` (docs/api/access.md#publishing-as-oneself). They apply to a caller's writes to
// those topics for which it has this right and not `pub:`. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "broker/service/access/rights.hpp"
#include "broker/service/failure.hpp"
#include "wire/dedup_entry.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// The value for Identity::own_source.
[[nodiscard]] std::string own_source_of(const Identity& identity);

/// False: the rules apply to none of the caller's writes.
[[nodiscard]] inline bool has_own_source(const Caller& caller) {
  return caller && !caller->own_source.empty();
}
/// Whether the rules apply to this topic.
[[nodiscard]] bool publishes_as_self(const Caller& caller, std::string_view topic);
/// The ordinals of the events to which the rules apply, rising.
[[nodiscard]] std::vector<std::uint32_t> self_events(const Caller& caller, const wire::PublishView& request);

/// Gives the caller's source to those of self_events() that name none, and scopes the key of their batch to it.
[[nodiscard]] std::expected<wire::PublishView, Failure> with_own_source(const Caller& caller,
                                                                        const wire::PublishView& request);

/// For an event that has passed with_own_source(). Whether its topic is compacted is not known here.
[[nodiscard]] Decision authorize_as_self(const Identity& self, const wire::EventView& event);
[[nodiscard]] Decision authorize_as_self(const Identity& self, const wire::IdClaim& claim);
/// The refusal of an event without a key in a compacted topic.
[[nodiscard]] Failure own_key_required(const Identity& self, std::string_view topic);

}  // namespace weir::broker
