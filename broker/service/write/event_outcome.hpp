// The outcomes of events that succeed or fail one by one. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <vector>

#include "broker/service/failure.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// Whether one refused event refuses its whole request.
enum class Atomic : std::uint8_t { yes = 1, no = 2 };

using EventOutcome = std::expected<wire::EventResult, Failure>;
using EventOutcomes = std::vector<EventOutcome>;

/// An event that the protocol could not decode.
struct InvalidEvent {
  std::size_t number = 0;  ///< among all events of its request, from 0
  Failure failure;
};
/// By ascending number.
using InvalidEvents = std::vector<InvalidEvent>;

}  // namespace weir::broker
