#include "broker/s3/connection.hpp"

#include <algorithm>
#include <boost/beast/http/read.hpp>

#include "tls/tls_error.hpp"

namespace weir::broker::s3 {
namespace {

namespace beast_http = boost::beast::http;

/// Proxies add long headers.
constexpr std::uint32_t kHeadBytesMax = 32U << 10U;
/// Beast reads as much as its buffer has room for, up to this.
constexpr std::size_t kReadBytes = std::size_t{64} << 10U;
/// A page of a list has 1000 keys of at most 1 KiB, and some 400 bytes for each.
constexpr std::size_t kDocumentBytesMax = std::size_t{4} << 20U;
/// Responses with the status 1xx before the real one.
constexpr int kInterimResponsesMax = 4;

std::unexpected<Failure> network_failure(const std::string& step, const TimedStream::Code& code) {
  return std::unexpected(Failure{Cause::network, step + ": " + code.message()});
}

std::string head_text(const Request& request) {
  std::string text = std::string(request.method) + ' ' + target_of(request) + " HTTP/1.1\r\nuser-agent: weir\r\n";
  for (const auto& [name, value] : request.headers) { text.append(name).append(": ").append(value).append("\r\n"); }
  if (request.method == "PUT") { text += "content-length: " + std::to_string(request.body.size()) + "\r\n"; }
  return text + "\r\n";
}

}  // namespace

Attempted<void> Connection::open(const Addresses& addresses, const tls::Context* trust, const std::string& host,
                                 CallTimer& timer) {
  buffer_.max_size(2 * kReadBytes);
  buffer_.reserve(kReadBytes);
  stream_.use(timer);
  if (const auto code = stream_.connect(addresses)) { return network_failure("cannot connect", code); }
  if (trust == nullptr) { return {}; }
  const auto code = stream_.encrypt(*trust, host);
  if (!code) { return {}; }
  if (!tls::is_refusal(code)) { return network_failure("TLS", code); }
  return std::unexpected(Failure{Cause::unreachable, "TLS: " + code.message() + "; check bucket.url and bucket.ca"});
}

Attempted<ResponseHead> Connection::exchange(const Request& request, CallTimer& timer) {
  stream_.use(timer);
  is_intact_ = false;
  auto unsent = stream_.write(head_text(request));
  if (!unsent) { unsent = stream_.write(request.body); }
  // A server that refuses an upload may respond and close before it has taken the body.
  const auto unread = read_head(request);
  if (unsent && (unread || parser_->get().result_int() < 300)) { return network_failure("cannot send", unsent); }
  if (unread) { return network_failure("no response", unread); }
  is_intact_ = !unsent;

  const auto& response = parser_->get();
  ResponseHead head{.status = response.result_int(),
                    .content_range = std::string(response["content-range"]),
                    .date = std::string(response["date"]),
                    .bucket_region = std::string(response["x-amz-bucket-region"]),
                    .location = std::string(response["location"])};
  if (const auto length = parser_->content_length()) { head.content_length = *length; }
  body_left_ = parser_->is_done() ? 0 : head.content_length;
  return head;
}

TimedStream::Code Connection::read_head(const Request& request) {
  for (int interim = 0; interim <= kInterimResponsesMax; ++interim) {
    parser_.emplace();
    parser_->header_limit(kHeadBytesMax);
    parser_->body_limit(UINT64_MAX);
    parser_->skip(request.method == "HEAD");
    TimedStream::Code code;
    beast_http::read_header(stream_, buffer_, *parser_, code);
    if (code || parser_->get().result_int() >= 200) { return code; }
  }
  return beast_http::error::bad_status;
}

Attempted<std::size_t> Connection::read_body(std::span<char> room) {
  auto bytes = body_left_ ? read_counted(room) : read_parsed(room);
  is_intact_ = is_intact_ && bytes.has_value();
  return bytes;
}

Attempted<std::size_t> Connection::read_counted(std::span<char> room) {
  const boost::asio::mutable_buffer wanted(room.data(), std::min<std::uint64_t>(room.size(), *body_left_));
  std::size_t filled = boost::asio::buffer_copy(wanted, buffer_.data());
  buffer_.consume(filled);
  while (filled < wanted.size()) {
    TimedStream::Code code;
    filled += stream_.read_into(wanted + filled, code);
    if (code) { return network_failure("the response is incomplete", code); }
  }
  *body_left_ -= filled;
  return filled;
}

Attempted<std::size_t> Connection::read_parsed(std::span<char> room) {
  auto& body = parser_->get().body();
  body.data = room.data();
  body.size = room.size();
  TimedStream::Code code;
  if (!parser_->is_done()) { beast_http::read(stream_, buffer_, *parser_, code); }
  if (code && code != beast_http::error::need_buffer) { return network_failure("the response is incomplete", code); }
  return room.size() - body.size;
}

Attempted<std::string> Connection::read_document() {
  std::string text;
  while (text.size() < kDocumentBytesMax) {
    const std::size_t before = text.size();
    text.resize(before + kReadBytes);
    const auto bytes = read_body(std::span(text).subspan(before));
    if (!bytes) { return std::unexpected(bytes.error()); }
    text.resize(before + *bytes);
    if (*bytes < kReadBytes) { return text; }
  }
  return std::unexpected(Failure{Cause::refused, "the response is too long for an S3 document; check bucket.url"});
}

bool Connection::is_reusable() const {
  if (!is_intact_ || buffer_.size() > 0 || !parser_->keep_alive()) { return false; }
  return body_left_ ? *body_left_ == 0 : parser_->is_done();
}

}  // namespace weir::broker::s3
