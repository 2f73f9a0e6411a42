#include "broker/http/routes/route_parts.hpp"

#include <utility>

#include "broker/http/api/publish_request.hpp"
#include "broker/http/message/query.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker::http {

Response json_response(std::string body) {
  return {.content_type = "application/json", .body = std::move(body)};
}

std::expected<std::uint32_t, Failure> timeout_of(const Request& request, const NetThread& thread) {
  const auto query = Query::parse(request.query, {"timeout"});
  if (!query && !request.query.empty()) { return std::unexpected(bad_request(query.error())); }
  return parse_timeout(query ? query->get("timeout") : std::nullopt, thread.limits().publish_timeout_ms);
}

std::optional<Failure> refuse_parameters(const Request& request) {
  const auto query = Query::parse(request.query, {});
  if (query || request.query.empty()) { return std::nullopt; }
  return bad_request("this route takes no parameters");
}

std::uint32_t timeout_in(std::string_view query, std::uint32_t default_ms) {
  constexpr std::string_view kName = "timeout=";
  while (!query.empty()) {
    const std::size_t end = std::min(query.find('&'), query.size());
    const std::string_view part = query.substr(0, end);
    if (part.starts_with(kName)) { return parse_timeout(part.substr(kName.size()), default_ms).value_or(default_ms); }
    query.remove_prefix(std::min(end + 1, query.size()));
  }
  return default_ms;
}

boost::asio::awaitable<std::optional<Response>> await_tables(std::shared_ptr<Connection> connection) {
  const std::uint32_t timeout_ms = connection->thread().limits().publish_timeout_ms;
  const auto caught_up = co_await await_first_catch_up(connection->thread_ptr(), timeout_ms);
  if (!caught_up) { co_return to_response(caught_up.error()); }
  // The rest of the log may have had the first token, or the end of this one.
  if (!connection->visitor().is_admitted()) { co_return to_response(connection->visitor().refusal()); }
  co_return std::nullopt;
}

boost::asio::awaitable<Written> write_for(Connection& connection, WriteContent content, std::uint32_t timeout_ms) {
  return result_of(*connection.session(), &ClientSession::write, std::move(content),
                   WriteOptions{.timeout_ms = timeout_ms});
}

}  // namespace weir::broker::http
