// The checksum of snappy's framing and of Kafka's record batches (RFC 3720 §B.4). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <string_view>

namespace weir::values {

[[nodiscard]] std::uint32_t crc32c(std::string_view bytes);

}  // namespace weir::values
