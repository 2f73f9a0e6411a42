#include "broker/http/routes/id_spelling.hpp"

#include <utility>

#include "broker/service/read/subscription.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker::http {

boost::asio::awaitable<std::expected<Plus, Failure>> plus_in_id(std::shared_ptr<NetThread> thread, std::string query,
                                                                std::string topic) {
  // The caller parses the query again and reports its errors.
  const auto parsed = Query::parse(
      query, {"id", "source", "key", "expect", "ack", "timeout", "owner", "lease", "trace", "lines", "id_from", "keep"},
      {"id_from"});
  if (!parsed || (!parsed->has_plus("id") && !parsed->has_plus("source"))) { co_return Plus::blank; }
  wire::IdClaim as_sent{.topic = std::move(topic),
                        .source = std::string(parsed->get("source").value_or("")),
                        .id = std::string(parsed->get("id").value_or(""))};
  const auto is_current = co_await await_first_catch_up(thread, thread->limits().publish_timeout_ms);
  if (!is_current) { co_return std::unexpected(is_current.error()); }
  const auto kept = co_await thread->gateway().call(&Node::is_spelt_with_plus, std::move(as_sent));
  if (!kept) { co_return std::unexpected(failure_of(kept.error())); }
  co_return *kept ? Plus::itself : Plus::blank;
}

}  // namespace weir::broker::http
