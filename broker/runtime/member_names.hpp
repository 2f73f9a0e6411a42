// Resolves the names of members. No lookup waits for that of another name, as it would in Asio's resolver, and none
// holds up a stop. Callers of one name share the lookup in flight. Any executor.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <expected>
#include <functional>
#include <string>
#include <vector>

#include "broker/runtime/endpoint.hpp"

namespace weir::broker {

using MemberEndpoints = std::vector<boost::asio::ip::tcp::endpoint>;

/// Ends early, with an error, once `is_wanted` returns false.
[[nodiscard]] boost::asio::awaitable<std::expected<MemberEndpoints, std::string>> resolve_member(
    Endpoint member, std::function<bool()> is_wanted);

}  // namespace weir::broker
