// Builds the record batches of one partition for a fetch, uncompressed. An object belongs to one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "broker/kafka/records/record_event.hpp"
#include "values/number.hpp"

namespace weir::broker::kafka {

class BatchWriter {
 public:
  /// Appends to `out`, which outlives this object.
  explicit BatchWriter(std::string& out) : out_(out) {}

  /// Offsets must rise. False, and nothing is added, if `out` would grow beyond `bytes_max`.
  [[nodiscard]] bool add(Offset offset, const Record& record, std::size_t bytes_max);
  /// Lets a client pass the compacted offsets from `first` to `last`. If `out` is empty, it must have asked for
  /// `first`. Behind a finished batch nothing is added, and the client's next fetch meets the hole again.
  void add_hole(Offset first, Offset last);
  /// Adds the marker of a committed transaction. Clients show no record for it, and commit the offset behind it.
  void add_marker(Offset offset);
  /// Call this before `out` is used.
  void finish();

 private:
  struct Open {
    std::size_t at = 0;
    Offset first;
    Offset last;
    std::int64_t base_time_ms = 0;
    std::int64_t latest_time_ms = 0;
    std::int32_t count = 0;
    bool has_append_time = false;
    bool is_marker = false;

    [[nodiscard]] bool takes(Offset offset, const Record& record) const;
  };
  void begin(Offset first, std::int64_t time_ms);

  std::string& out_;
  std::optional<Open> open_;
};

}  // namespace weir::broker::kafka
