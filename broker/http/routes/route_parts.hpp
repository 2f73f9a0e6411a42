// What several routes need. Runs on the connection's net thread.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>

#include "broker/http/api/problem.hpp"
#include "broker/http/connection/connection.hpp"
#include "broker/http/message/request.hpp"
#include "broker/http/message/response.hpp"

namespace weir::broker::http {

/// A 200 with this JSON as its body.
[[nodiscard]] Response json_response(std::string body);
/// Parses `timeout=`, the only parameter of these routes. Without it, the configured timeout applies.
[[nodiscard]] std::expected<std::uint32_t, Failure> timeout_of(const Request& request, const NetThread& thread);
/// For routes without parameters: the problem if the request has any.
[[nodiscard]] std::optional<Failure> refuse_parameters(const Request& request);

/// The first parameter that begins with `prefix`, as it was sent; empty if there is none.
[[nodiscard]] std::string_view query_part(std::string_view query, std::string_view prefix);
/// `timeout=`, whatever else the query has; the route will check it.
[[nodiscard]] std::uint32_t timeout_in(std::string_view query, std::uint32_t default_ms);

/// ClientSession::write() for the client of this connection.
[[nodiscard]] boost::asio::awaitable<Written> write_for(Connection& connection, WriteContent content,
                                                        std::uint32_t timeout_ms);

}  // namespace weir::broker::http
