// MemberCheck as a frame of type 15. Private to wire/*.cpp.
#pragma once

#include <expected>

#include "wire/frame.hpp"

namespace weir::wire {

[[nodiscard]] EncodedFrame encode_member_check(const MemberCheck& check);
[[nodiscard]] std::expected<MemberCheck, Error> decode_member_check(const Payload& payload);

}  // namespace weir::wire
