// The headers that a mirror adds to its copies (docs/guides/mirror.md). They take no room from an event's own, so that
// every event can be copied. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <string_view>

namespace weir::values {

/// When the event was first stored. An event with its producer's time does not need it.
inline constexpr std::string_view kMirrorCreatedHeader = "created";
/// The epochs of the clusters that the event has passed, oldest first, separated by commas.
inline constexpr std::string_view kMirrorRouteHeader = "weir-mirrored-from";
/// Of a standby's copy: the epoch and the position of the event at its source, by which a removal finds it.
inline constexpr std::string_view kMirrorOriginHeader = "weir-mirrored-at";
/// Of a standby's copy: the event's `ttl`, which a promotion starts again.
inline constexpr std::string_view kMirrorTtlHeader = "weir-mirrored-ttl";

/// A route through a hundred clusters. A longer value counts like that of any other header.
inline constexpr std::size_t kMirrorHeaderBytesMax = 1024;

}  // namespace weir::values
