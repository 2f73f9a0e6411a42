// Members of release 0.4.0 send no reason with a refusal. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <string_view>

#include "values/reason.hpp"

namespace weir::wire {

/// The reason that was `sent`, or else one that changes what a member does, by the words of that release. It looks for
/// these words too, so they must stay until it can no longer be a member.
[[nodiscard]] inline values::Reason received_reason(std::uint8_t sent, std::string_view text) {
  using enum values::Reason;
  if (sent != 0) { return static_cast<values::Reason>(sent); }
  if (text.contains("' remembers no ids (its dedup is off)")) { return dedup_off; }
  if (text.contains("' is or was compacted, and keeps the latest event of a key")) { return latest_of_key; }
  if (text.contains(" keys have a ttl, and there is no room for more")) { return ttl_table_full; }
  return text.contains("' comes with another data folder than the member of that name") ? other_incarnation : none;
}

}  // namespace weir::wire
