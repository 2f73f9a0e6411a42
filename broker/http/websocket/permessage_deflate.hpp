// permessage-deflate (RFC 7692): the handshake, and the client's messages. Deflater compresses the broker's.
//
// Beast's own support is not used: it cannot read a message with a final block, and answers an offer of 8 window bits
// with 9. Neither side takes context over, so an idle connection holds no memory for compression. No thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "broker/http/websocket/ws_frame.hpp"
#include "values/compression/decompressor.hpp"

namespace weir::broker::http {

struct DeflateAgreement {
  std::string response;             ///< for Sec-WebSocket-Extensions
  Packing packing = Packing::none;  ///< of the broker's messages: none if the client's window is too small for Deflater
};
/// Accepts the first valid offer in the client's Sec-WebSocket-Extensions. nullopt: there is none.
[[nodiscard]] std::optional<DeflateAgreement> negotiate_deflate(std::string_view offers);

/// Decompresses the payload of a whole message.
[[nodiscard]] std::expected<std::string, values::DecompressError> inflate_message(std::string_view payload,
                                                                                  std::size_t bytes_max,
                                                                                  const values::ReserveOutput& reserve);

}  // namespace weir::broker::http
