#include "broker/s3/response.hpp"

#include <utility>

namespace weir::broker::s3 {
namespace {

/// A page of a list has 1000 keys of at most 1 KiB, and some 400 bytes for each.
constexpr std::size_t kDocumentBytesMax = std::size_t{4} << 20U;

ResponseHead head_of(const outgoing::Head& head) {
  return {.status = head.status,
          .content_length = head.content_length,
          .content_range = outgoing::header_in(head.headers, "content-range"),
          .date = outgoing::header_in(head.headers, "date"),
          .bucket_region = outgoing::header_in(head.headers, "x-amz-bucket-region"),
          .location = outgoing::header_in(head.headers, "location"),
          .version_id = outgoing::header_in(head.headers, "x-amz-version-id")};
}

}  // namespace

Response::Response(outgoing::Response& received, const Signed& sent)
    : head(head_of(received.head())), body(received), request(sent) {}

Attempted<std::size_t> Response::read_body(std::span<char> room) const {
  const auto bytes = body.read(room);
  if (!bytes) { return std::unexpected(failure_of(bytes.error())); }
  return *bytes;
}

Attempted<std::string> Response::read_document() const {
  auto text = body.read_all(kDocumentBytesMax);
  if (!text) { return std::unexpected(failure_of(text.error())); }
  return *std::move(text);
}

Failure failure_of(const outgoing::Error& error) {
  switch (error.fault) {
    case outgoing::Fault::tls:
      return {Cause::unreachable, error.text + "; check bucket.url and bucket.ca"};
    case outgoing::Fault::proxy:
      return {Cause::unreachable, error.text + "; see bucket.proxy"};
    case outgoing::Fault::too_long:
      return {Cause::refused, "the response is too long for an S3 document; check bucket.url"};
    case outgoing::Fault::connect:
    case outgoing::Fault::exchange:
      break;
  }
  return {Cause::network, error.text};
}

}  // namespace weir::broker::s3
