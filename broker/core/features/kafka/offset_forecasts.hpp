// A staged batch is told the offset that its first record is expected to get. That is right only for a partition's
// only writer, which this finds out (docs/design/kafka.md#staging). Members do not compare it.
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "broker/core/state/query/state_view.hpp"
#include "wire/kafka.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

class OffsetForecasts {
 public:
  /// A partition stays shared for this long after another writer's last event. Log time.
  static constexpr std::uint64_t kSharedForMs = 60'000;

  /// Sets Published::has_other_writer if `request` has staged a batch.
  void review(const StateView& state, const wire::PublishView& request, wire::Outcome& outcome);

 private:
  struct Batch {
    const wire::PublishView& envelope;
    std::string_view partition;
    wire::ProducerBatch producer;
    Offset forecast;
  };
  struct Writer {
    std::uint64_t producer = 0;
    std::uint64_t shared_until_ms = 0;
    Offset end;  ///< behind its last batch, as forecast
  };

  /// Whether the partition has, or lately had, another writer.
  [[nodiscard]] bool is_shared(const StateView& state, const Batch& batch);

  std::map<std::string, Writer, std::less<>> writers_;  ///< the last one of each partition
};

}  // namespace weir::broker
