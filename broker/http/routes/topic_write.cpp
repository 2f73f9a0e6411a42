#include "broker/http/routes/topic_write.hpp"

#include <utility>
#include <variant>
#include <vector>

#include "broker/core/state/query/omitted_settings.hpp"
#include "broker/http/api/expectation.hpp"
#include "broker/http/api/topic_defaults.hpp"
#include "broker/http/api/topic_kafka_configs.hpp"
#include "broker/http/api/topic_settings.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker::http {
namespace {

/// Without the pattern's window, ids last as each topic's own retention or compaction has it.
boost::asio::awaitable<Decision> check_matching_topics(std::shared_ptr<NetThread> thread, wire::TopicChange asked) {
  const Defaults defaults = thread->senders().defaults;
  const Defaults::Row* const row = defaults.find(asked.topic);
  if (row == nullptr || row->settings.dedup_ms == wire::Setting{} || asked.settings.dedup_ms != wire::Setting{}) {
    co_return Decision{};
  }
  TopicQuery query{.prefix = std::string(row->pattern.prefix())};
  do {
    TopicPage page = co_await thread->gateway().call(&Node::topics, query);
    for (const TopicInfo& topic : page.topics) {
      if (topic.settings == wire::TopicSettings{} || !row->pattern.matches(topic.name)) { continue; }
      if (const auto refused = check_omissions(asked, defaults, topic)) {
        co_return std::unexpected(failure_of(*refused, Retry::safe));
      }
    }
    query.after = std::move(page.next_after);
  } while (!query.after.empty());
  co_return Decision{};
}

}  // namespace

boost::asio::awaitable<Decision> add_condition(std::shared_ptr<NetThread> thread, const Request& request,
                                               wire::TopicChange& asked, std::uint32_t timeout_ms) {
  const std::optional<std::string> tags = request.list("if-match");
  const bool needs_topic = asked.action == wire::TopicAction::remove || asked.action == wire::TopicAction::change;
  if (!tags || (*tags == "*" && needs_topic)) { co_return Decision{}; }
  if (asked.is_of_pattern()) { co_return refuse("If-Match is for a topic; the defaults of a pattern have no tag"); }
  asked.must_exist = *tags == "*";
  if (asked.must_exist) { co_return Decision{}; }
  // A node that has just started may not know the epoch yet.
  const auto passed = co_await pass_barrier(thread, timeout_ms);
  if (!passed) { co_return passed; }
  const auto status = co_await thread->status();
  const ParsedEnd end = end_of_tags(*tags, status->epoch);
  if (!end) { co_return std::unexpected(end.error()); }
  asked.expected = *end;
  co_return Decision{};
}

boost::asio::awaitable<std::expected<void, Failure>> add_kafka_configs(std::shared_ptr<NetThread> thread,
                                                                       std::string_view body, wire::TopicChange& asked,
                                                                       std::uint32_t timeout_ms) {
  const auto named = parse_kafka_configs(body);
  if (!named) { co_return std::unexpected(named.error()); }
  if (!*named) { co_return std::expected<void, Failure>(); }
  const KafkaConfigs configs = named->value();
  std::vector<wire::NamedBytes> stored;
  if (!asked.is_of_pattern()) {
    const auto passed = co_await pass_barrier(thread, timeout_ms);
    if (!passed) { co_return passed; }
    auto topic = co_await thread->gateway().call(&Node::topic, asked.topic);
    if (topic) { stored = std::move(topic->kafka_configs); }
  }
  if (configs == KafkaConfigs::of(stored)) { co_return std::expected<void, Failure>(); }
  if (asked.is_of_pattern()) { co_return std::unexpected(bad_request("only a topic has kafka_configs, no pattern")); }
  asked.kafka_configs = replace_kafka_configs(std::move(stored), configs);
  co_return std::expected<void, Failure>();
}

boost::asio::awaitable<Decision> guard_omissions(std::shared_ptr<NetThread> thread, std::string_view body,
                                                 wire::TopicChange& asked, ChangeOptions options) {
  const bool replaces = asked.action == wire::TopicAction::put;
  const std::uint8_t slots = replaces ? omitted_slots(body) : 0;
  if (slots == 0) { co_return Decision{}; }
  const RetentionLimits broker = thread->limits().retention;
  asked.omitted = {
      .slots = slots, .broker_age_ms = broker.age_ms, .broker_bytes = broker.bytes, .broker_count = broker.count};
  if (!options.is_dry_run && !asked.is_of_pattern()) { co_return Decision{}; }
  const auto passed = co_await pass_barrier(thread, options.timeout_ms);
  if (!passed) { co_return passed; }
  const auto topic = co_await thread->gateway().call(&Node::topic, asked.topic);
  if (const auto refused = check_omissions(asked, thread->senders().defaults, topic)) {
    co_return std::unexpected(failure_of(*refused, Retry::safe));
  }
  co_return co_await check_matching_topics(thread, asked);
}

boost::asio::awaitable<Decision> settle_quota(std::shared_ptr<Connection> connection, wire::TopicChange& asked,
                                              std::uint32_t timeout_ms) {
  const wire::Quota wanted = asked.quota.value_or(wire::Quota{});
  if (!asked.is_of_pattern()) {
    if (wanted.is_set()) { co_return refuse("only a pattern has a quota; limit one topic with retention.bytes"); }
    asked.quota.reset();
    co_return Decision{};
  }
  if (!asked.quota && asked.action != wire::TopicAction::remove) { co_return Decision{}; }
  const auto passed = co_await pass_barrier(connection->thread_ptr(), timeout_ms);
  if (!passed) { co_return passed; }
  if (wanted == quota_of(connection->thread().senders().defaults, asked.topic)) {
    asked.quota.reset();
    co_return Decision{};
  }
  Decision allowed = authorize(connection->session()->caller(), wire::Verb::admin, {});
  if (!allowed) { allowed.error().detail += ", which changing or removing a quota needs"; }
  co_return allowed;
}

}  // namespace weir::broker::http
