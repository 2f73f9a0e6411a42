// Data for the micro benchmarks: requests, entries and delivered events, all made by bench::EventMaker. Anything that
// fails ends the program (WEIR_CHECK), because a benchmark that did no work must not print a figure. Values only: no
// thread rule.
#pragma once

#include <benchmark/benchmark.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "bench/events.hpp"
#include "broker/core/ports/reading.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "raft/check.hpp"
#include "raft/entry.hpp"
#include "wire/publish_entry.hpp"

namespace weir::bench::micro {

inline constexpr const char* kTopic = "sensors/kitchen/temperature";
inline constexpr std::size_t kPayloadBytes = 128;
inline constexpr std::uint64_t kTimeMs = 1'790'000'000'000;

[[nodiscard]] EventMaker maker_of(Ids ids);

/// Returns what a client sends: PublishBuilder's bytes.
[[nodiscard]] raft::Bytes request_of(std::span<const BenchEvent> events);
[[nodiscard]] wire::PublishView view_of(raft::Bytes request);
/// Returns a PUBLISH entry with one request.
[[nodiscard]] raft::Entry entry_of(raft::Index index, std::span<const BenchEvent> events);
[[nodiscard]] broker::DecodedEntryPtr decoded_entry_of(raft::Index index, std::span<const BenchEvent> events);
/// Returns all events of one entry, as a subscriber of their topic reads them.
[[nodiscard]] std::vector<broker::ReadEvent> read_events_of(std::size_t count);

/// Call at the end. States how many events one iteration handled, and how many bytes it wrote or read; 0 if that number
/// means nothing.
void report(benchmark::State& state, std::size_t events, std::size_t bytes);

}  // namespace weir::bench::micro
