#include "wire/hold_report_codec.hpp"

#include <cstring>
#include <vector>

#include "wire/flat.hpp"
#include "wire/raft_generated.h"
#include "wire/rules.hpp"

namespace weir::wire {

EncodedFrame encode_hold_report(const HoldReport& report) {
  std::vector<std::uint64_t> due_ms;
  std::vector<std::uint64_t> positions;
  due_ms.reserve(report.timers.size());
  positions.reserve(report.timers.size());
  for (const auto& [due, position] : report.timers) {
    due_ms.push_back(due);
    positions.push_back(position.value);
  }
  flatbuffers::FlatBufferBuilder builder;
  builder.FinishSizePrefixed(fbs::CreateHoldReportDirect(builder, &due_ms, &positions), kFrameIdentifier);
  return seal(FrameType::hold_report, finished(builder), {});
}

std::expected<HoldReport, Error> decode_hold_report(const Payload& payload) {
  const auto* table = verified_prefixed<fbs::HoldReport>(payload.table(), kFrameIdentifier, {.depth = 1, .tables = 1});
  if (table == nullptr) { return malformed("HoldReport: not a FlatBuffer of this schema"); }
  const std::uint32_t count = table->positions()->size();
  Rules rules("HoldReport");
  rules.that(count <= kHoldsPerReportMax, "positions: at most 4,096");
  rules.that(count == table->due_ms()->size(), "due_ms: one for each position");
  if (!rules.hold()) { return rules.error(); }
  // The verifier does not check that the elements of a vector are aligned.
  const auto element = [](const flatbuffers::Vector<std::uint64_t>& numbers, std::size_t index) {
    std::uint64_t number = 0;
    std::memcpy(&number, numbers.Data() + (index * sizeof number), sizeof number);
    return flatbuffers::EndianScalar(number);
  };
  HoldReport report;
  report.timers.reserve(count);
  for (std::size_t index = 0; index < count; ++index) {
    report.timers.emplace_back(element(*table->due_ms(), index), Position{element(*table->positions(), index)});
  }
  return report;
}

}  // namespace weir::wire
