#include "broker/kafka/protocol/frame.hpp"

#include <algorithm>

#include "broker/kafka/protocol/connection_messages.hpp"

namespace weir::broker::kafka {

std::optional<RequestHeader> take_header(std::string_view& frame) {
  ByteReader in(frame);
  RequestHeader header;
  header.key = in.number<std::int16_t>();
  header.version.number = in.number<std::int16_t>();
  header.version.api_key = header.key;
  header.correlation = in.number<std::int32_t>();
  header.client_id = in.take(static_cast<std::uint64_t>(std::max<int>(0, in.number<std::int16_t>())));
  if (!in.intact()) { return std::nullopt; }
  frame = in.rest();
  return header;
}

/// A client must read the response to ApiVersions before it knows any version, so its header is never flexible.
std::string begin_response(const RequestHeader& request) {
  std::string frame(kSizeBytes, '\0');
  append_number(frame, request.correlation);
  if (request.key != ApiVersionsRequest::kApi.key) { Fields(request.version, frame).tags(); }
  return frame;
}

std::size_t size_of(const std::vector<std::string>& pieces) {
  std::size_t size = 0;
  for (const std::string& piece : pieces) { size += piece.size(); }
  return size;
}

}  // namespace weir::broker::kafka
