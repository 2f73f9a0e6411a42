#include "broker/http/routes/route_parts.hpp"

#include <utility>

#include "broker/http/api/publish_request.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/runtime/hop.hpp"

namespace weir::broker::http {

Response json_response(std::string body) {
  return {.content_type = "application/json", .body = std::move(body)};
}

std::uint32_t early_timeout_ms(const Request& request, const NetThread& thread) {
  return timeout_ms_of(request.read_url({in::kTimeout}, Unknown::ignored).value_or(Inputs()), thread.limits());
}

boost::asio::awaitable<Written> write_for(Connection& connection, WriteContent content, std::uint32_t timeout_ms) {
  return result_of(*connection.session(), &ClientSession::write, std::move(content),
                   WriteOptions{.timeout_ms = timeout_ms});
}

}  // namespace weir::broker::http
