#include "broker/http/connection/http_subscription.hpp"

#include "broker/service/read/cursor.hpp"

namespace weir::broker::http {

boost::asio::awaitable<std::expected<std::shared_ptr<HttpSubscription>, Failure>> HttpSubscription::open(
    std::shared_ptr<ClientSession> session, ReadQuery query) {
  Rendering rendering = query;
  ReadPlan plan = std::move(query);
  auto opened = co_await open_read(std::move(session), std::move(plan));
  if (!opened) { co_return std::unexpected(std::move(opened.error())); }
  rendering.baseline = opened->start.state.baseline;
  co_return std::make_shared<HttpSubscription>(*std::move(opened), rendering);
}

std::string HttpSubscription::event_id() const {
  const auto position = delivery().position();
  if (!position) { return {}; }
  const auto left = delivery().finished() ? std::optional<std::uint64_t>(0) : delivery().left();
  return format_cursor({epoch(), *position, {}, left, delivery().baseline()});
}

}  // namespace weir::broker::http
