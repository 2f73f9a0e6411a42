// Decides if a '+' in `id=` and `source=` is a space or a plus sign, by asking Node::is_spelt_with_plus().
#pragma once

#include <boost/asio/awaitable.hpp>
#include <expected>
#include <memory>
#include <string>

#include "broker/http/api/problem.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/route.hpp"
#include "broker/service/thread/net_thread.hpp"

namespace weir::broker::http {

[[nodiscard]] bool has_plus_in_id(const Request& request);
/// For a request about an id in `topic`. Runs on the net thread.
[[nodiscard]] boost::asio::awaitable<std::expected<Plus, Failure>> plus_in_id(std::shared_ptr<NetThread> thread,
                                                                              SharedRequest request, std::string topic);

}  // namespace weir::broker::http
