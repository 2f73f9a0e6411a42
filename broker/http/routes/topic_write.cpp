#include "broker/http/routes/topic_write.hpp"

#include <variant>

namespace weir::broker::http {

boost::asio::awaitable<Written> write_topic_change(std::shared_ptr<Connection> connection, wire::TopicChange asked,
                                                   std::uint32_t timeout_ms) {
  Written written = co_await write_for(*connection, asked, timeout_ms);
  const auto* const refused = written ? std::get_if<wire::Refused>(&*written) : nullptr;
  if (refused == nullptr || refused->kind != wire::RefusalKind::level_too_low ||
      asked.settings.dedup_ms.kind != wire::Setting::Kind::retained) {
    co_return written;
  }
  asked.settings.dedup_ms = {};
  const auto topic = co_await connection->thread().gateway().topic(asked.topic);
  const Defaults& defaults = connection->thread().senders().defaults;
  const Defaults::Row* const pattern = defaults.find(asked.topic);
  wire::TopicSettings before = topic ? topic->settings : wire::TopicSettings{};
  if (pattern != nullptr) { before = pattern->settings; }
  if (defaults.in_force(asked.topic, asked.applied_to(before)).compact != true) {
    written = co_await write_for(*connection, asked, timeout_ms);
  }
  co_return written;
}

}  // namespace weir::broker::http
