#include "broker/http/connection/response_coding.hpp"

#include <atomic>
#include <cstddef>
#include <string_view>

#include "broker/http/message/content_coding.hpp"
#include "broker/service/session/offload.hpp"

namespace weir::broker::http {

namespace {

/// Bounds the compressors' memory, and the work that a large publish can find ahead of it on the offload thread: one
/// slice of each. Net threads that look at the same moment may each add one.
constexpr std::size_t kResponseCodingsMax = 16;

std::atomic<std::size_t>& open_codings() {
  static std::atomic<std::size_t> count;
  return count;
}

}  // namespace

std::unique_ptr<ResponseCoding> ResponseCoding::begin(const Request& request, Response& head) {
  const auto compression = accepted_coding(request);
  if (!compression || open_codings() >= kResponseCodingsMax) { return nullptr; }
  head.add_header("Content-Encoding", values::name_of(*compression)).add_header("Vary", "Accept-Encoding");
  return std::make_unique<ResponseCoding>(*compression);
}

ResponseCoding::ResponseCoding(values::Compression compression) : compressor_(values::Compressor::of(compression)) {
  ++open_codings();
}

ResponseCoding::~ResponseCoding() {
  --open_codings();
}

boost::asio::awaitable<std::string> ResponseCoding::encode(std::shared_ptr<Connection> connection, std::string text,
                                                           Rest rest) {
  const QueuedText held(connection->queued(), text.size());
  std::string encoded;
  std::string_view left = text;
  // An empty text is a slice too, as it may end the body.
  for (bool is_last = false; !is_last;) {
    const std::string_view slice = left.substr(0, kLongTextBytes);
    left.remove_prefix(slice.size());
    is_last = left.empty();
    auto compress = [&] { return compressor_->compress(slice, is_last ? rest : Rest::follows); };
    const std::string compressed = co_await offload<std::string>(connection->thread(), compress);
    encoded += compressed;
  }
  co_return encoded;
}

}  // namespace weir::broker::http
