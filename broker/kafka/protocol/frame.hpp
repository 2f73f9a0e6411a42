// What stands before the fields of a request or a response. Each is sent behind its size, an int32.
// Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/kafka/protocol/fields.hpp"

namespace weir::broker::kafka {

inline constexpr std::size_t kSizeBytes = 4;

struct RequestHeader {
  std::int16_t key = 0;
  Version version;
  std::int32_t correlation = 0;
  std::string client_id;
};

/// Takes the header off a frame, up to its tagged fields. Whether it has those depends on the API: that is left open.
[[nodiscard]] std::optional<RequestHeader> take_header(std::string_view& frame);

/// Room for the size, and the header.
[[nodiscard]] std::string begin_response(const RequestHeader& request);

[[nodiscard]] std::size_t size_of(const std::vector<std::string>& pieces);

template <class Response>
[[nodiscard]] std::string encode_response(const RequestHeader& request, Response& response) {
  std::string frame = begin_response(request);
  Fields(request.version, frame).message(response);
  store_number(frame, 0, static_cast<std::int32_t>(frame.size() - kSizeBytes));
  return frame;
}

/// The same bytes in pieces, none of them empty. Large Blobs are moved out of the response.
/// `copied_bytes`: about the size of all but those.
template <class Response>
[[nodiscard]] std::vector<std::string> encode_in_pieces(const RequestHeader& request, Response& response,
                                                        std::size_t copied_bytes) {
  std::vector<std::string> pieces;
  std::string rest = begin_response(request);
  rest.reserve(copied_bytes);
  Fields(request.version, rest, pieces).message(response);
  if (!pieces.empty()) { rest.shrink_to_fit(); }
  if (!rest.empty()) { pieces.push_back(std::move(rest)); }
  store_number(pieces.front(), 0, static_cast<std::int32_t>(size_of(pieces) - kSizeBytes));
  return pieces;
}

}  // namespace weir::broker::kafka
