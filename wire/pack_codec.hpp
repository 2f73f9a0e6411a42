// The messages about packs as frames of types 7 to 10. Private to wire/*.cpp.
#pragma once

#include <expected>

#include "wire/frame.hpp"

namespace weir::wire {

[[nodiscard]] EncodedFrame encode_pack_message(const PackReport& report);
[[nodiscard]] EncodedFrame encode_pack_message(const PackPoll& poll);
[[nodiscard]] EncodedFrame encode_pack_message(const PackRequest& request);
[[nodiscard]] EncodedFrame encode_pack_message(const PackPiece& piece);
[[nodiscard]] EncodedFrame encode_pack_message(const PackDigest& digest);
[[nodiscard]] EncodedFrame encode_pack_message(const CopyMessage& message);
[[nodiscard]] EncodedFrame encode_pack_message(const BacklogReport& report);
[[nodiscard]] EncodedFrame encode_pack_message(const Resync& resync);

[[nodiscard]] std::expected<PackReport, Error> decode_pack_report(const Payload& payload);
[[nodiscard]] std::expected<PackPoll, Error> decode_pack_poll(const Payload& payload);
[[nodiscard]] std::expected<PackRequest, Error> decode_pack_request(const Payload& payload);
[[nodiscard]] std::expected<PackPiece, Error> decode_pack_piece(Payload& payload);
[[nodiscard]] std::expected<PackDigest, Error> decode_pack_digest(const Payload& payload);
[[nodiscard]] std::expected<CopyMessage, Error> decode_copy_message(Payload& payload);
[[nodiscard]] std::expected<BacklogReport, Error> decode_backlog_report(const Payload& payload);
[[nodiscard]] std::expected<Resync, Error> decode_resync(const Payload& payload);

}  // namespace weir::wire
