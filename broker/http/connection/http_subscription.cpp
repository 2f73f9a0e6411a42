#include "broker/http/connection/http_subscription.hpp"

#include "broker/http/api/record_fields.hpp"
#include "broker/service/read/cursor.hpp"
#include "values/partition_name.hpp"

namespace weir::broker::http {

namespace {

bool lacks_partition(const OpenedRead& opened) {
  const auto name = opened.plan.single_topic();
  return name && values::split_partition(*name).number >= opened.start.partitions;
}

}  // namespace

boost::asio::awaitable<std::expected<std::shared_ptr<HttpSubscription>, Failure>> HttpSubscription::open(
    std::shared_ptr<ClientSession> session, ReadQuery query, HasLeft has_left) {
  Rendering rendering = query;
  ReadPlan plan = std::move(query);
  auto opened = co_await open_read(std::move(session), std::move(plan), std::move(has_left));
  if (!opened) { co_return std::unexpected(std::move(opened.error())); }
  // Nobody waits for a partition, as for a topic.
  if (lacks_partition(*opened)) { co_return std::unexpected(no_partition(*opened->plan.single_topic())); }
  // Without one sequence of offsets, a reader can only resume by cursor.
  const bool spans = opened->start.partitions > 1 && !opened->plan.selector->patterns.front().is_partition();
  if (spans && rendering.format != Format::sse) { rendering.cursor = ShowCursor::yes; }
  co_return std::make_shared<HttpSubscription>(*std::move(opened), rendering);
}

std::optional<std::uint16_t> HttpSubscription::partition() const {
  const Pattern& pattern = delivery().plan().selector->patterns.front();
  if (start().partitions == 1 || !pattern.is_partition()) { return std::nullopt; }
  return values::split_partition(pattern.text()).number;
}

std::string HttpSubscription::event_id() const {
  const auto position = delivery().position();
  if (!position) { return delivery().finished() ? std::string(kNoMoreId) : std::string(); }
  const auto left = delivery().finished() ? std::optional<std::uint64_t>(0) : delivery().left();
  return format_cursor({epoch(), *position, delivery().context(), left});
}

}  // namespace weir::broker::http
