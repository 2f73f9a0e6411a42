// The key of a batch belongs to the principal that has sent it (docs/api/publishing.md#ids-and-deduplication).
// Pure: no thread rule.
#pragma once

#include "broker/service/access/rights.hpp"
#include "broker/service/failure.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// Writes the caller into a request that has a key, in place of whatever a client of weir.bin.v1 has put there.
[[nodiscard]] Decision set_principal(const Caller& caller, wire::PublishView& request);

}  // namespace weir::broker
