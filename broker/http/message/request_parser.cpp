#include "broker/http/message/request_parser.hpp"

#include <algorithm>
#include <array>
#include <boost/beast/http/error.hpp>
#include <utility>

namespace weir::broker::http {

namespace {

namespace beast_http = boost::beast::http;
using Judged = std::expected<void, HeadError>;

std::unexpected<HeadError> refused(unsigned status, std::string text) {
  return std::unexpected(HeadError{status, std::move(text)});
}

std::unexpected<HeadError> head_too_long(unsigned status, const char* what, std::size_t bytes_max) {
  return std::unexpected(HeadError{
      status, std::string(what) + " is longer than " + std::to_string(bytes_max) + " bytes", Limit::request_head});
}

/// True for fields that must be unique, as it would be unclear which of two applies.
bool must_be_single(std::string_view name) {
  static constexpr auto kSingle = std::to_array<std::string_view>(
      {"authorization", "content-encoding", "content-length", "content-type", "expect", "host", "idempotency-key",
       "last-event-id", "origin", "sec-websocket-key", "sec-websocket-version", "traceparent", "transfer-encoding"});
  const bool is_own = name.starts_with("weir-") && !name.starts_with("weir-h-");
  return is_own || name.starts_with("ce-") || std::ranges::find(kSingle, name) != kSingle.end();
}

/// The size of the last chunk: `0` and two line ends.
constexpr std::size_t kLastChunkBytes = 5;

/// Most clients send no more fields than this.
constexpr std::size_t kFieldsUsual = 8;

/// How many empty lines may precede a request. Some clients end a body with an extra one (RFC 9112 §2.2).
constexpr int kEmptyLinesMax = 4;

/// True if a header line continues on the next line (RFC 9112 §5.2). The parser would join them.
bool has_folded_line(std::string_view head) {
  for (auto end = head.find("\r\n"); end != std::string_view::npos; end = head.find("\r\n", end + 2)) {
    if (end + 2 < head.size() && (head[end + 2] == ' ' || head[end + 2] == '\t')) { return true; }
  }
  return false;
}

bool is_host(std::string_view host) {
  constexpr std::string_view kRefused = "/\\@?#\"<>,;";
  return std::ranges::all_of(host, [kRefused](char c) {
    const bool is_usual = (c >= '0' && c <= ':') || (c >= 'a' && c <= 'z') || c == '.';  // spares the search
    return is_usual || (c > 0x20 && c < 0x7f && !kRefused.contains(c));
  });
}

/// Splits off the authority of a target in absolute form, which overrides Host (RFC 9112 §3.2.2).
std::string_view without_authority(std::string_view target, Request& request) {
  const auto slashes = target.find("://");
  const std::string_view scheme = target.substr(0, slashes);
  if (!equal_ignoring_case(scheme, "http") && !equal_ignoring_case(scheme, "https")) { return target; }
  target.remove_prefix(slashes + 3);
  const auto end = std::min(target.find_first_of("/?"), target.size());
  request.fields.set("host", std::string(target.substr(0, end)));
  return target.substr(end);
}

Judged take_target(std::string_view target, Request& request) {
  if (std::ranges::any_of(target, [](char c) { return static_cast<unsigned char>(c) > 0x7e; })) {
    return refused(400, "the request target has a character that must be percent-encoded");
  }
  if (target.contains('#')) { return refused(400, "the request target has a '#'; write %23, or ** in a pattern"); }
  const bool absolute = !target.starts_with('/');
  if (absolute) { target = without_authority(target, request); }
  const bool asterisk = target == "*" && request.method == Method::options;
  const bool root = absolute && (target.empty() || target.starts_with('?'));
  if (!asterisk && !root && !target.starts_with('/')) { return refused(400, "the request target must begin with '/'"); }
  const auto question = target.find('?');
  request.path = root ? "/" : target.substr(0, question);
  if (question == std::string_view::npos) { return {}; }
  const std::string_view query = target.substr(question + 1);
  if (parameter_count(query) > kParametersMax) {
    return std::unexpected(
        HeadError{400, "more than " + std::to_string(kParametersMax) + " parameters", Limit::request_field});
  }
  request.query = split_query(query);
  return {};
}

/// Beast treats an unknown transfer coding as no framing at all, and accepts lists where one value is required.
Judged take_framing(Request& request) {
  if (const auto coding = request.field("transfer-encoding")) {
    if (!equal_ignoring_case(*coding, "chunked")) { return refused(400, "Transfer-Encoding can only be 'chunked'"); }
    if (request.version == Version::http_1_0) { return refused(400, "HTTP/1.0 has no Transfer-Encoding"); }
    request.framing = BodyCoding::chunked;
  }
  const auto length = request.field("content-length");
  if (length && length->find_first_not_of("0123456789") != std::string_view::npos) {
    return refused(400, "Content-Length is not a number");
  }
  return {};
}

Judged judge_fields(Request& request) {
  const auto host = request.field("host");
  if (!host && request.version == Version::http_1_1) { return refused(400, "no Host header"); }
  if (host && !is_host(*host)) { return refused(400, "the Host header is not host[:port]"); }
  // RFC 9110 §10.1.1: Expect is ignored in HTTP/1.0.
  if (request.version == Version::http_1_0) { request.fields.erase("expect"); }
  const auto expect = request.field("expect");
  if (expect && !equal_ignoring_case(*expect, "100-continue")) {
    return refused(417, "Expect can only be 100-continue");
  }
  return {};
}

/// An EventSource can send its token only in the URL. The limit of the whole head still counts it.
std::size_t size_without_token(std::string_view line) {
  constexpr std::string_view kName = "access_token=";
  const std::size_t name = line.find(kName, line.find('?'));
  if (name == std::string_view::npos) { return line.size(); }
  const std::string_view rest = line.substr(name + kName.size());
  return line.size() - rest.substr(0, rest.find_first_of("& ")).size();
}

/// Explains a request line that the parser refused although the whole head has arrived.
HeadError wrong_request_line(std::string_view head) {
  const std::string_view line = head.substr(0, head.find("\r\n"));
  const std::string_view version = line.substr(line.rfind(' ') + 1);
  if (version == "HTTP/1.1" || version == "HTTP/1.0") {
    return {400, "the request target has a space or another character that must be percent-encoded"};
  }
  return {version.starts_with("HTTP/") ? 505U : 400U, "this port speaks HTTP/1.1"};
}

}  // namespace

RequestParser::RequestParser(const HeadLimits& limits) : limits_(limits) {
  header_limit(static_cast<std::uint32_t>(limits.header_bytes_max + 4));
  body_limit(boost::none);  // limit_body() sets it when the route is known
}

std::expected<std::size_t, HeadError> RequestParser::take_head(std::string_view bytes) {
  std::size_t skipped = 0;
  for (; bytes.substr(skipped).starts_with("\r\n"); skipped += 2) {
    if (++empty_lines_ > kEmptyLinesMax) {
      return std::unexpected(HeadError{400, "there are too many empty lines before the request", Limit::request_field});
    }
  }
  bytes.remove_prefix(skipped);
  if (bytes.empty() || bytes == "\r") { return skipped; }
  // The first byte reveals a TLS hello or another protocol. Waiting for a line end would only hold the connection.
  if (bytes.front() == kTlsFirstByte) {
    return refused(400, "this port speaks plain HTTP/1.1; use http://, not https://");
  }
  if (bytes.front() < 'A' || bytes.front() > 'Z') { return refused(400, "this port speaks plain HTTP/1.1"); }
  if (const auto feed = bytes.find('\n'); feed != std::string_view::npos && bytes[feed - 1] != '\r') {
    return refused(400, "lines end in CR LF");
  }
  const std::string_view line = bytes.substr(0, bytes.find("\r\n"));
  if (line.size() > limits_.request_line_bytes_max && size_without_token(line) > limits_.request_line_bytes_max) {
    return head_too_long(414, "the request line", limits_.request_line_bytes_max);
  }
  const auto end = bytes.find("\r\n\r\n");
  if (std::min(end, bytes.size()) > limits_.header_bytes_max) {
    return head_too_long(431, "the header", limits_.header_bytes_max);
  }
  if (end == std::string_view::npos) { return skipped; }
  if (auto parsed = parse(bytes.substr(0, end + 4)); !parsed) { return std::unexpected(std::move(parsed.error())); }
  has_head_ = true;
  return skipped + end + 4;
}

std::expected<void, HeadError> RequestParser::parse(std::string_view head) {
  if (has_folded_line(head)) { return refused(400, "folded header lines are not accepted"); }
  Code code;
  put({head.data(), head.size()}, code);
  if (code) { return std::unexpected(explained(code, head)); }
  if (auto taken = take_framing(request_); !taken) { return taken; }
  if (const auto length = content_length(); length && *length > 0) {
    request_.framing = BodyCoding::length;
    request_.content_length = *length;
  }
  if (auto taken = take_target(target_, request_); !taken) { return taken; }
  return judge_fields(request_);
}

std::expected<void, HeadError> RequestParser::limit_body(std::size_t bytes_max) {
  body_bytes_max_ = bytes_max;
  body_limit(bytes_max);             // for chunks
  header_limit(kChunkHeadBytesMax);  // for trailers, which newer releases of Beast take line by line
  if (request_.content_length > bytes_max) { return std::unexpected(body_too_long()); }
  return {};
}

std::expected<std::size_t, HeadError> RequestParser::take_body(std::string_view bytes) {
  std::size_t taken = 0;
  while (taken < bytes.size() && !done()) {
    // The parser asserts that it gets a last chunk in one piece if there is no other chunk.
    const bool may_be_last = request_.framing == BodyCoding::chunked && bytes[taken] == '0';
    if (may_be_last && bytes.size() - taken < kLastChunkBytes) { break; }
    const std::size_t body_size = request_.body.size();
    Code code;
    // put() takes one chunk, or one line between chunks.
    const std::size_t step = put({bytes.data() + taken, bytes.size() - taken}, code);
    const bool waits = code == beast_http::error::need_more;
    if (code && !waits) { return std::unexpected(explained(code, {})); }
    taken += step;
    const std::size_t no_payload = waits ? bytes.size() - taken : step - (request_.body.size() - body_size);
    if (no_payload > kChunkHeadBytesMax) {
      return std::unexpected(HeadError{400, "a chunk line or trailer is too long", Limit::request_field});
    }
    if (waits) { break; }
  }
  return taken;
}

HeadError RequestParser::explained(Code code, std::string_view head) const {
  if (refusal_) { return *refusal_; }
  using enum beast_http::error;
  if (code == bad_method) { return {400, "the method is not a token"}; }
  if (code == bad_target || code == bad_version || code == need_more) { return wrong_request_line(head); }
  if (code == bad_field) { return {400, "a header line is not of the form 'name: value' (no space before the colon)"}; }
  if (code == bad_value) { return {400, "a header value has a control character, or Connection is not a list"}; }
  if (code == bad_line_ending) { return {400, "lines end in CR LF"}; }
  if (code == bad_content_length) { return {400, "Content-Length is not a number, or comes with Transfer-Encoding"}; }
  if (code == multiple_content_length) { return {400, "two 'content-length' headers"}; }
  if (code == bad_transfer_encoding) { return {400, "Transfer-Encoding occurs twice, or with Content-Length"}; }
  if (code == beast_http::error::body_limit) { return body_too_long(); }
  return {400, "the chunks of the body are malformed"};
}

HeadError RequestParser::body_too_long() const {
  return {413, "the body is longer than " + std::to_string(body_bytes_max_) + " bytes"};
}

void RequestParser::refuse(Code& code, HeadError error) {
  refusal_ = std::move(error);
  code = beast_http::error::bad_field;
}

void RequestParser::on_request_impl(beast_http::verb /*verb*/, View method, View target, int version, Code& /*code*/) {
  request_.method_text = method;
  request_.method = http::parse_method(request_.method_text);
  request_.version = version == 11 ? Version::http_1_1 : Version::http_1_0;
  request_.fields.reserve(kFieldsUsual);
  target_ = {target.data(), target.size()};
}

void RequestParser::on_field_impl(beast_http::field /*field*/, View name, View value, Code& code) {
  if (has_head_) {
    return;  // a trailer
  }
  if (request_.fields.size() == limits_.headers_max) {
    return refuse(code, {431, "more than " + std::to_string(limits_.headers_max) + " headers", Limit::request_head});
  }
  std::string lower = to_lower(name);
  if (request_.field(lower) && must_be_single(lower)) { return refuse(code, {400, "two '" + lower + "' headers"}); }
  request_.fields.push_back({std::move(lower), std::string(value)});
}

std::size_t RequestParser::on_body_impl(View body, Code& /*code*/) {
  request_.body.append(body.data(), body.size());
  return body.size();
}

std::size_t RequestParser::on_chunk_body_impl(std::uint64_t /*left*/, View body, Code& /*code*/) {
  request_.body.append(body.data(), body.size());
  return body.size();
}

}  // namespace weir::broker::http
