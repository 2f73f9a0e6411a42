// Single events that travel together, each a request of its own (docs/design/publishing.md#merging-single-events). One
// WriteJob stands for them all while they fare alike. Where they might not, it is split, and each event goes on like
// any other write. Runs on the core strand.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "broker/core/ports/write_job.hpp"

namespace weir::broker {

struct Bundle {
  /// As in WriteJob.
  struct Event {
    Repeatable repeatable = Repeatable::no;
    std::uint64_t log_number = 0;
  };

  std::vector<Event> events;
  /// Responds to one event. If that is used, it is used for all, and the job's own `done` gets no results.
  EventDone done;

  /// Sets the log numbers, which follow from the forwarder's number for the bundle.
  void set_numbers(std::uint64_t boot_nonce, std::uint64_t number);
  /// Passes on to each event its part of what the job's own `done` got.
  void respond(const wire::Outcome& outcome) const;
};

/// Whether these are several requests, each of one event and nothing else.
[[nodiscard]] bool is_bundle(const wire::PublishView& events);

/// A forwarder gives the events of a bundle the numbers after the bundle's own.
[[nodiscard]] inline std::uint64_t event_number(std::uint64_t bundle_number, std::uint32_t ordinal) {
  return bundle_number + 1 + ordinal;
}

/// Ends the job of a bundle, and returns one for each of its events, in order.
[[nodiscard]] std::vector<WriteJob> split_bundle(WriteJob job);

}  // namespace weir::broker
