// Why something was refused, where the kind of an error does not say enough. Code decides by this value, and never by
// an error's text. Values only: no thread rule.
#pragma once

#include <cstdint>

namespace weir::values {

/// Numbers are on the wire: never re-used. broker/http/api/problem.cpp names those that clients receive.
enum class Reason : std::uint8_t {
  none = 0,
  field_limit = 1,  ///< a field is too long, too deep or occurs too often
  unknown_route = 2,
  unknown_op = 3,
  unknown_parameter = 4,
  unknown_member = 5,
  dedup_off = 6,
  latest_of_key = 7,
  ttl_table_full = 8,
  other_incarnation = 9,  ///< CONFIG names another data directory for the calling member
  system_failure = 10,    ///< the input may be correct, but the disk or the kernel has failed to provide it
  stale_member = 11,
  passes_events = 12,
  more_topics = 13,  ///< a group differs only in that it reads more than was named
  needs_partition = 14,
  needs_http_1_1 = 15,
};

}  // namespace weir::values
