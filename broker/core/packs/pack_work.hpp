// Work on packs runs off the core strand, with copies of all that it needs. This is how it gets there, and how it
// fails.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "broker/core/ports.hpp"
#include "broker/core/state/packs/shelf.hpp"

namespace weir::broker {

struct PackError {
  storage::Error error;
  storage::PackFilePtr file = nullptr;  ///< the pack that could not be read; null if something else has failed
};
template <class Value>
using PackResult = std::expected<Value, PackError>;

/// Runs on the core strand when packs could not be read.
using PackTrouble = std::function<void(const PackError&)>;

[[nodiscard]] inline std::unexpected<PackError> failed_in(const storage::PackFilePtr& file, storage::Error error) {
  return std::unexpected(PackError{.error = std::move(error), .file = file});
}

/// Calls `step(store)` in the lane until it returns a result, and then `done(result)` on the core strand. The error is
/// `gone` if the disk was stopped before.
template <class Value, class Step, class Done>
void in_lane(Disk& disk, Lane lane, Step step, Done done) {
  auto result = std::make_shared<std::optional<PackResult<Value>>>();
  disk.work(
      lane,
      [result, step = std::move(step)](const storage::LogStore& store) mutable {
        *result = step(store);
        return result->has_value();
      },
      [result, done = std::move(done)]() mutable {
        if (!*result) { *result = failed_in(nullptr, {storage::Errc::gone, "this node is stopping"}); }
        done(std::move(**result));
      });
}

/// Destroys something large off the core strand.
template <class Value>
void let_go(Disk& disk, Value value) {
  disk.work(
      Lane::reads,
      [held = std::make_unique<Value>(std::move(value))](const storage::LogStore&) mutable {
        held.reset();
        return true;
      },
      [] {});
}

}  // namespace weir::broker
