// Tells an id that a program has copied, with all other headers, from one that it has set itself
// (docs/design/kafka.md#copied-ids). An object belongs to one thread at a time.
#pragma once

#include <array>
#include <cstdint>

#include "broker/kafka/records/record_event.hpp"

namespace weir::broker::kafka {

/// The value of the header `weir-copy`: a hash of a record's id and source, in hexadecimal digits. Records of any age
/// and from other clusters come back with it, so it must never change.
class CopyMark {
 public:
  /// Adds the header if the record has an id. It points into this object, until the next call.
  void add_to(Record& record);
  /// Whether the record has an id, and the mark that a fetch has added to it.
  [[nodiscard]] static bool is_on(const Record& record);

 private:
  /// False if the record has no id.
  [[nodiscard]] bool compute(const Record& record);
  [[nodiscard]] RecordHeader header() const;

  std::array<char, 2 * sizeof(std::uint64_t)> digits_{};
};

}  // namespace weir::broker::kafka
