// What stands before the fields of a request or a response. Each is sent behind its size, an int32.
// Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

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

template <class Response>
[[nodiscard]] std::string encode_response(const RequestHeader& request, Response& response, std::size_t bytes = 0) {
  std::string frame = begin_response(request);
  frame.reserve(bytes);
  Fields(request.version, frame).message(response);
  store_number(frame, 0, static_cast<std::int32_t>(frame.size() - kSizeBytes));
  return frame;
}

}  // namespace weir::broker::kafka
