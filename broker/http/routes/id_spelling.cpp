#include "broker/http/routes/id_spelling.hpp"

#include <utility>

#include "broker/service/read/subscription.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker::http {

bool has_plus_in_id(const Request& request) {
  return request.peek("id") != request.peek("id", Plus::itself) ||
         request.peek("source") != request.peek("source", Plus::itself);
}

boost::asio::awaitable<std::expected<Plus, Failure>> plus_in_id(std::shared_ptr<NetThread> thread,
                                                                SharedRequest request, std::string topic) {
  if (!has_plus_in_id(*request)) { co_return Plus::blank; }
  wire::IdClaim as_sent{.topic = std::move(topic),
                        .source = std::string(request->peek("source", Plus::itself).value_or("")),
                        .id = std::string(request->peek("id", Plus::itself).value_or(""))};
  const auto is_current = co_await await_first_catch_up(thread, thread->limits().publish_timeout_ms);
  if (!is_current) { co_return std::unexpected(is_current.error()); }
  const auto kept = co_await thread->gateway().call(&Node::is_spelt_with_plus, std::move(as_sent));
  if (!kept) { co_return std::unexpected(failure_of(kept.error())); }
  co_return *kept ? Plus::itself : Plus::blank;
}

}  // namespace weir::broker::http
