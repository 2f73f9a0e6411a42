// The outcomes of events that succeed or fail one by one. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <utility>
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

/// A reason may quote the request or a setting, so reasons for all events could be far larger than the request.
inline void add_invalid(InvalidEvents& invalid, std::size_t number, Failure failure) {
  constexpr std::size_t kReasonsMax = 1000;
  if (invalid.size() >= kReasonsMax) { std::string("see the first 1000 refusals").swap(failure.detail); }
  invalid.push_back({.number = number, .failure = std::move(failure)});
}

}  // namespace weir::broker
