// What several routes need. Runs on the connection's net thread.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>

#include "broker/http/api/problem.hpp"
#include "broker/http/connection/connection.hpp"
#include "broker/http/inputs/shared_inputs.hpp"
#include "broker/http/message/request.hpp"
#include "broker/http/message/response.hpp"

namespace weir::broker::http {

/// A 200 with this JSON as its body.
[[nodiscard]] Response json_response(std::string body);
/// The request's `timeout`, or else the configured one.
[[nodiscard]] inline std::uint32_t timeout_ms_of(const Request& request, const NetThread& thread) {
  return timeout_ms_of(request.inputs, thread.limits());
}
/// The same before the inputs are read. An invalid one is refused then.
[[nodiscard]] std::uint32_t early_timeout_ms(const Request& request, const NetThread& thread);

/// ClientSession::write() for the client of this connection.
[[nodiscard]] boost::asio::awaitable<Written> write_for(Connection& connection, WriteContent content,
                                                        std::uint32_t timeout_ms);

}  // namespace weir::broker::http
