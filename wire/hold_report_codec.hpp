// HoldReport as a frame of type 16. Private to wire/*.cpp.
#pragma once

#include <expected>

#include "wire/frame.hpp"

namespace weir::wire {

[[nodiscard]] EncodedFrame encode_hold_report(const HoldReport& report);
[[nodiscard]] std::expected<HoldReport, Error> decode_hold_report(const Payload& payload);

}  // namespace weir::wire
