// A client's write on its way from a net thread to the core.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "broker/core/ports/write_job.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

struct WriteOptions {
  std::uint32_t timeout_ms = 0;
  /// If watchers follow this write (docs/watching.md#traces): when all of it had arrived, on the steady clock.
  std::optional<std::uint64_t> traced_since_us = std::nullopt;
};

struct LaneWrite {
  using Done = std::move_only_function<void(wire::Outcome)>;

  WriteRequest request;
  WriteOptions options;
  Done done;
  SharedPipeline pipeline;
  std::vector<Done> bundled = {};  ///< of a bundle, in place of `done`: one for each event
};

}  // namespace weir::broker
