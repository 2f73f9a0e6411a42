// Parses one request, strictly. Boost.Beast splits the bytes. This class refuses what Beast tolerates: folded lines, a
// second field where only one is allowed, and every body framing that a proxy in front could read differently (FAULTS
// 90-92, 100). Pure: no thread rule.
//
// Publishing 100 bytes takes the broker 56,400 instructions (8 connections, callgrind). Reading that request takes
// 6,000 of them: Beast's parser 2,300, the checks and copies here the rest. A parser of our own could save 4 % at most.
#pragma once

#include <boost/beast/http/basic_parser.hpp>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "broker/http/message/request.hpp"
#include "broker/runtime/limit_log.hpp"

namespace weir::broker::http {

struct HeadLimits {
  std::size_t header_bytes_max = std::size_t{16} << 10U;
  std::size_t headers_max = 64;
  std::size_t request_line_bytes_max = std::size_t{4} << 10U;
};

/// With this byte every client begins a TLS connection, and none an HTTP request.
inline constexpr char kTlsFirstByte = '\x16';

/// The longest chunk header, with its extensions, and the longest trailer. Both are ignored.
inline constexpr std::size_t kChunkHeadBytesMax = 4096;

struct HeadError {
  unsigned status = 400;
  std::string text;
  std::optional<Limit> limit = std::nullopt;  ///< that has caused it
};

class RequestParser final : private boost::beast::http::basic_parser<true> {
 public:
  explicit RequestParser(const HeadLimits& limits);

  /// take_head() and take_body() consume what they can from the front of `bytes` and return how much that was. The rest
  /// belongs to the next request, or must be passed again when more bytes have arrived.
  [[nodiscard]] std::expected<std::size_t, HeadError> take_head(std::string_view bytes);
  [[nodiscard]] bool has_head() const { return has_head_; }
  /// Requires has_head(). Fails if the request announces a longer body.
  [[nodiscard]] std::expected<void, HeadError> limit_body(std::size_t bytes_max);
  [[nodiscard]] std::expected<std::size_t, HeadError> take_body(std::string_view bytes);
  [[nodiscard]] bool done() const { return is_done(); }

  /// take_body() appends to its body.
  [[nodiscard]] Request& request() { return request_; }

 private:
  using Code = boost::beast::error_code;
  using View = boost::beast::string_view;

  std::expected<void, HeadError> parse(std::string_view head);
  /// Describes why the parser refused the bytes.
  [[nodiscard]] HeadError explained(Code code, std::string_view head) const;
  void refuse(Code& code, HeadError error);

  void on_request_impl(boost::beast::http::verb verb, View method, View target, int version, Code& code) override;
  void on_response_impl(int /*status*/, View /*reason*/, int /*version*/, Code& /*code*/) override {}
  void on_field_impl(boost::beast::http::field field, View name, View value, Code& code) override;
  /// Newer releases of Beast need it. Older ones give trailers to on_field_impl(), so this cannot say `override`.
  void on_trailer_field_impl(boost::beast::http::field /*field*/, View /*name*/, View /*value*/, Code& /*code*/) {}
  void on_header_impl(Code& /*code*/) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>& /*length*/, Code& /*code*/) override {}
  std::size_t on_body_impl(View body, Code& code) override;
  void on_chunk_header_impl(std::uint64_t /*size*/, View /*extensions*/, Code& /*code*/) override {}
  std::size_t on_chunk_body_impl(std::uint64_t left, View body, Code& code) override;
  void on_finish_impl(Code& /*code*/) override {}

  [[nodiscard]] HeadError body_too_long() const;

  const HeadLimits limits_;
  std::size_t body_bytes_max_ = 0;
  Request request_;
  std::string_view target_;  ///< in the head, while parse() runs
  int empty_lines_ = 0;      ///< before the head
  bool has_head_ = false;
  std::optional<HeadError> refusal_;  ///< why a callback stopped the parser
};

}  // namespace weir::broker::http
