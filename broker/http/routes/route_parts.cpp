#include "broker/http/routes/route_parts.hpp"

#include <utility>

#include "broker/http/api/publish_request.hpp"
#include "broker/http/message/query.hpp"
#include "broker/runtime/hop.hpp"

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

std::string_view query_part(std::string_view query, std::string_view prefix) {
  while (!query.empty()) {
    const std::size_t end = std::min(query.find('&'), query.size());
    if (query.starts_with(prefix)) { return query.substr(0, end); }
    query.remove_prefix(std::min(end + 1, query.size()));
  }
  return {};
}

std::uint32_t timeout_in(std::string_view query, std::uint32_t default_ms) {
  constexpr std::string_view kName = "timeout=";
  const std::string_view part = query_part(query, kName);
  return part.empty() ? default_ms : parse_timeout(part.substr(kName.size()), default_ms).value_or(default_ms);
}

boost::asio::awaitable<Written> write_for(Connection& connection, WriteContent content, std::uint32_t timeout_ms) {
  return result_of(*connection.session(), &ClientSession::write, std::move(content),
                   WriteOptions{.timeout_ms = timeout_ms});
}

}  // namespace weir::broker::http
