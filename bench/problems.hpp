// What a bench makes of a publish that was not acknowledged, by the name of its problem (docs/api/errors.md), or by
// the status if a proxy has responded. Pure: no thread rule.
#pragma once

#include <string_view>

namespace weir::bench {

/// The events may have been stored.
[[nodiscard]] inline bool leaves_outcome_open(std::string_view problem) {
  return problem == "outcome-unknown" || problem == "HTTP 502" || problem == "HTTP 504";
}

/// Another node may serve.
[[nodiscard]] inline bool calls_for_another_node(std::string_view problem) {
  return problem == "draining" || problem == "unfit" || problem == "no-leader" || problem == "HTTP 502" ||
         problem == "HTTP 503";
}

/// What the user must change, if no request of this run can succeed. Empty for backpressure and quotas, which are
/// measured.
[[nodiscard]] inline std::string_view remedy_for(std::string_view problem) {
  if (problem == "too-large" || problem == "HTTP 413") { return "lower --payload or --batch, or raise the limit"; }
  if (problem == "unauthenticated") { return "the token must allow publishing to --topic"; }
  if (problem == "forbidden") { return "the token does not allow pub:TOPIC for the topics of --topic"; }
  if (problem == "bad-request" || problem == "not-found" || problem == "topic-closed") {
    return "--topic must be a valid name of an open topic, or of one that may be created";
  }
  return {};
}

}  // namespace weir::bench
