#include "broker/http/connection/request_reader.hpp"

#include <chrono>
#include <string>
#include <utility>

#include "broker/http/message/content_coding.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;
using std::chrono::milliseconds;

namespace {

using Read = std::expected<void, HeadError>;

HeadError ended(ReadEnd end, const char* what, Limit timeout) {
  if (end == ReadEnd::timed_out) { return {408, std::string(what) + " did not arrive in time", timeout}; }
  return {kNobody, "closed"};
}

HeadError no_memory() {
  return {503, "too many request bodies are in progress; try again in a moment"};
}

/// Decompresses the body, so that the rest of the broker sees the original. Both count against the memory budget.
Read decompress_body(BudgetShare& share, Request& request, std::size_t bytes_max) {
  const auto compression = content_coding(request).value_or(std::nullopt);
  if (!compression) { return {}; }
  bool is_over_budget = false;
  auto body = values::decompress(*compression, request.body, bytes_max, [&](std::size_t bytes) {
    is_over_budget = !share.hold(request.body.size() + bytes);
    return !is_over_budget;
  });
  if (is_over_budget) { return std::unexpected(no_memory()); }
  if (!body && body.error() == values::DecompressError::too_long) {
    return std::unexpected(HeadError{413, "the body expands to more than " + std::to_string(bytes_max) + " bytes"});
  }
  if (!body) {
    const bool is_too_large =
        body.error() == values::DecompressError::window_too_large || body.error() == values::DecompressError::no_memory;
    return std::unexpected(
        HeadError{is_too_large ? 413U : 400U, "Content-Encoding is " + std::string(values::name_of(*compression)) +
                                                  ", but the body " + std::string(values::describe(body.error()))});
  }
  request.body = *std::move(body);
  request.fields.erase("content-encoding");
  return {};
}

/// nullopt: more of the body has to arrive.
std::optional<Read> take_arrived(Connection& connection, RequestParser& parser, std::size_t bytes_max) {
  const auto taken = parser.take_body(connection.input());
  if (!taken) { return std::unexpected(taken.error()); }
  connection.consume(*taken);
  if (!parser.done()) { return std::nullopt; }
  return decompress_body(connection.share(), parser.request(), bytes_max);
}

}  // namespace

asio::awaitable<Read> read_request_head(std::shared_ptr<Connection> connection, std::shared_ptr<RequestParser> parser,
                                        Turn turn) {
  const HttpLimits& limits = connection->thread().limits();
  bool begun = turn == Turn::first || !connection->input().empty();
  connection->set_deadline(milliseconds(begun ? connection->fair().header_timeout_ms() : limits.idle_timeout_ms));
  while (true) {
    const auto taken = parser->take_head(connection->input());
    if (!taken) { co_return std::unexpected(taken.error()); }
    connection->consume(*taken);
    if (parser->has_head()) { co_return Read{}; }
    const bool empty = connection->input().empty();
    connection->set_idle(empty);
    const ReadEnd read = co_await connection->read();
    connection->set_idle(false);
    if (read != ReadEnd::more) {
      if (!empty) { co_return std::unexpected(ended(read, "the header", Limit::header_timeout)); }
      if (read == ReadEnd::timed_out) { connection->session()->report(Limit::idle_timeout); }
      co_return std::unexpected(HeadError{kNobody, "silent"});
    }
    // The deadline covers the time from a request's first byte to its last header, however slowly bytes arrive.
    if (!begun) { connection->set_deadline(milliseconds(limits.header_timeout_ms)); }
    begun = true;
  }
}

std::optional<Read> begin_request_body(Connection& connection, RequestParser& parser, std::size_t bytes_max) {
  if (parser.done()) { return Read{}; }
  const bool is_compressed = content_coding(parser.request()).value_or(std::nullopt).has_value();
  auto limited = parser.limit_body(is_compressed ? compressed_bytes_max(bytes_max) : bytes_max);
  if (!limited) { return std::unexpected(std::move(limited.error())); }
  return take_arrived(connection, parser, bytes_max);
}

asio::awaitable<Read> read_rest_of_body(std::shared_ptr<Connection> connection, std::shared_ptr<RequestParser> parser,
                                        std::size_t bytes_max) {
  const bool is_awaited = parser->request().body.empty() && connection->input().empty();
  if (is_awaited && parser->request().field("expect")) {
    std::string go_on = "HTTP/1.1 100 Continue\r\n\r\n";
    const bool sent = co_await connection->write(std::move(go_on));
    if (!sent) { co_return std::unexpected(HeadError{kNobody, "gone"}); }
  }
  connection->set_deadline(milliseconds(connection->thread().limits().body_timeout_ms));
  while (true) {
    if (!connection->share().hold(parser->request().body.size())) { co_return std::unexpected(no_memory()); }
    const ReadEnd end = co_await connection->read();
    if (end != ReadEnd::more) { co_return std::unexpected(ended(end, "the body", Limit::body_timeout)); }
    if (auto read = take_arrived(*connection, *parser, bytes_max)) { co_return *std::move(read); }
  }
}

}  // namespace weir::broker::http
