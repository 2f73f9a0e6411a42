#include "clients/cpp/topics.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"
#include "values/quantity.hpp"

namespace weir::client {
namespace {

/// The status codes of HTTP.
constexpr std::uint64_t kStatusMin = 100;
constexpr std::uint64_t kStatusMax = 599;

void add(boost::json::object& object, const char* name, const std::string& value) {
  if (value == "default") {
    object[name] = nullptr;
  } else if (!value.empty()) {
    object[name] = value;
  }
}

boost::json::value quota_json(const Quota& quota) {
  boost::json::object limits;
  if (quota.bytes != 0) { limits["bytes"] = quota.bytes; }
  if (quota.topics != 0) { limits["topics"] = quota.topics; }
  if (quota.tenant != 0) { limits["tenant"] = quota.tenant; }
  if (limits.empty()) { return nullptr; }
  return limits;
}

std::string body_of(const TopicSettings& settings) {
  boost::json::object retention;
  add(retention, "age", settings.age);
  add(retention, "bytes", settings.bytes);
  add(retention, "count", settings.count);
  boost::json::object body;
  if (!retention.empty()) { body["retention"] = std::move(retention); }
  add(body, "dedup", settings.dedup);
  add(body, "lines", settings.lines);
  if (settings.id_from.size() == 1) {
    add(body, "id_from", settings.id_from.front());
  } else if (!settings.id_from.empty()) {
    body["id_from"] = boost::json::array(settings.id_from.begin(), settings.id_from.end());
  }
  add(body, "keep", settings.keep);
  add(body, "id_reuse", settings.id_reuse);
  add(body, "id_join", settings.id_join);
  add(body, "status", settings.status);
  add(body, "body", settings.body);
  add(body, "query", settings.query);
  add(body, "compact", settings.compact);
  add(body, "partitions", settings.partitions);
  add(body, "copied_ids", settings.copied_ids);
  add(body, "expire", settings.expire);
  if (settings.quota) { body["quota"] = quota_json(*settings.quota); }
  // These are no strings in JSON. Any other text is sent as it is, and the broker names the valid values.
  if (const auto status = values::parse_count(settings.status, kStatusMin, kStatusMax)) { body["status"] = *status; }
  if (settings.compact == "true" || settings.compact == "on") { body["compact"] = true; }
  if (settings.compact == "false" || settings.compact == "off") { body["compact"] = false; }
  return boost::json::serialize(body);
}

HttpRequest settings_request(std::string_view method, std::string_view name, std::string body = {}) {
  return json_request(std::string(method), "/v1/topics/" + percent_encode(name, Slash::keep), std::move(body));
}

HttpRequest creation_request(std::string_view name, const TopicSettings& settings) {
  HttpRequest request = settings_request("PUT", name, body_of(settings));
  request.headers.emplace_back("If-None-Match", "*");
  return request;
}

Result<HttpResponse> send_settings_request(Client& client, const HttpRequest& request) {
  return request.method == "GET" ? client.ask_twice(request) : client.ask_leader(request);
}

// Topics and defaults share their routes. Without the checks below, remove_defaults("a") would remove a topic.

Result<TopicAnswer> topic_answer(Client& client, std::string_view topic, const HttpRequest& request) {
  if (is_pattern(topic)) { return failure(errc::bad_argument, std::string(topic) + " is a pattern, not a topic"); }
  auto response = send_settings_request(client, request);
  if (!response) { return std::unexpected(std::move(response.error())); }
  auto view = decode_topic(response->body);
  if (!view) { return std::unexpected(std::move(view.error())); }
  return TopicAnswer{.topic = *std::move(view), .json = std::move(response->body)};
}

Result<DefaultsAnswer> defaults_answer(Client& client, std::string_view pattern, const HttpRequest& request) {
  if (!is_pattern(pattern)) { return failure(errc::bad_argument, std::string(pattern) + " has neither * nor **"); }
  auto response = send_settings_request(client, request);
  if (!response) { return std::unexpected(std::move(response.error())); }
  auto view = decode_defaults(response->body);
  if (!view) { return std::unexpected(std::move(view.error())); }
  return DefaultsAnswer{.defaults = *std::move(view), .json = std::move(response->body)};
}

DryRun::Loss loss_from(const boost::json::object& loss) {
  return {.topic = text_or(loss, "topic"),
          .events = json_u64(loss, "events").value_or(0),
          .of = json_u64(loss, "of").value_or(0),
          .is_removed = json_bool(loss, "removed") == true};
}

std::string effect_from(const boost::json::object& effect) {
  return text_or(effect, "detail");
}

Result<DryRun> dry_run(Client& client, HttpRequest request) {
  add_parameter(request.target, "dry_run", "true");
  const auto response = client.ask_twice(request);
  if (!response) { return std::unexpected(response.error()); }
  const auto all = json_object(response->body).value_or(boost::json::object());
  if (json_bool(all, "dry_run") != true) { return failure(errc::bad_answer, "the response is not that of a dry run"); }
  return DryRun{.topics = json_u64(all, "topics").value_or(0),
                .events = json_u64(all, "events").value_or(0),
                .losses = list_from(all, "losses", loss_from),
                .json = response->body,
                .not_counted = list_from(all, "not_counted", effect_from)};
}

}  // namespace

Result<TopicAnswer> create_topic(Client& client, std::string_view topic, const TopicSettings& settings) {
  return topic_answer(client, topic, creation_request(topic, settings));
}

Result<TopicAnswer> put_topic(Client& client, std::string_view topic, const TopicSettings& settings) {
  return topic_answer(client, topic, settings_request("PUT", topic, body_of(settings)));
}

Result<TopicAnswer> change_topic(Client& client, std::string_view topic, const TopicSettings& settings) {
  return topic_answer(client, topic, settings_request("PATCH", topic, body_of(settings)));
}

Result<TopicAnswer> topic_info(Client& client, std::string_view topic) {
  return topic_answer(client, topic, settings_request("GET", topic));
}

Result<TopicAnswer> remove_topic(Client& client, std::string_view topic) {
  return topic_answer(client, topic, settings_request("DELETE", topic));
}

Result<DefaultsAnswer> create_defaults(Client& client, std::string_view pattern, const TopicSettings& settings) {
  return defaults_answer(client, pattern, creation_request(pattern, settings));
}

Result<DefaultsAnswer> put_defaults(Client& client, std::string_view pattern, const TopicSettings& settings) {
  return defaults_answer(client, pattern, settings_request("PUT", pattern, body_of(settings)));
}

Result<DefaultsAnswer> change_defaults(Client& client, std::string_view pattern, const TopicSettings& settings) {
  return defaults_answer(client, pattern, settings_request("PATCH", pattern, body_of(settings)));
}

Result<DefaultsAnswer> defaults_info(Client& client, std::string_view pattern) {
  return defaults_answer(client, pattern, settings_request("GET", pattern));
}

Result<DefaultsAnswer> remove_defaults(Client& client, std::string_view pattern) {
  return defaults_answer(client, pattern, settings_request("DELETE", pattern));
}

Result<std::vector<DefaultsView>> list_defaults(Client& client) {
  const auto response = client.get("/v1/defaults", "application/json");
  if (!response) { return std::unexpected(response.error()); }
  return decode_defaults_list(response->body);
}

Result<std::uint64_t> remove_topics(Client& client, std::string_view pattern,
                                    const std::function<void(std::uint64_t)>& on_progress) {
  if (!is_pattern(pattern)) { return failure(errc::bad_argument, std::string(pattern) + " has neither * nor **"); }
  std::uint64_t total = 0;
  bool has_lost_response = false;
  std::string after;
  do {
    HttpRequest request{.method = "DELETE", .target = "/v1/topics"};
    add_parameter(request.target, "match", pattern);
    add_parameter(request.target, "after", after);
    const auto response = client.ask_twice(request);
    if (!response) { return std::unexpected(response.error()); }
    const auto step = json_object(response->body).value_or(boost::json::object());
    const auto removed = json_u64(step, "removed");
    if (!removed) { return failure(errc::bad_answer, "the response does not say how many topics were removed"); }
    total += *removed;
    has_lost_response = has_lost_response || response->is_after_lost_answer;
    after = text_or(step, "next");
    if (on_progress) { on_progress(total); }
  } while (!after.empty());
  if (has_lost_response) {
    return failure(errc::outcome_unknown, "the topics are removed, but a response with their count was lost");
  }
  return total;
}

Result<DryRun> dry_run_change(Client& client, std::string_view name, const TopicSettings& settings) {
  return dry_run(client, settings_request("PATCH", name, body_of(settings)));
}

Result<DryRun> dry_run_remove(Client& client, std::string_view name) {
  return dry_run(client, settings_request("DELETE", name));
}

Result<DryRun> dry_run_remove_topics(Client& client, std::string_view pattern) {
  if (!is_pattern(pattern)) { return failure(errc::bad_argument, std::string(pattern) + " has neither * nor **"); }
  HttpRequest request{.method = "DELETE", .target = "/v1/topics"};
  add_parameter(request.target, "match", pattern);
  return dry_run(client, std::move(request));
}

Result<UsageView> quota_usage(Client& client, std::string_view pattern, const UsageOptions& options) {
  std::string target = "/v1/usage/" + percent_encode(pattern, Slash::keep);
  add_parameter(target, "tenant", options.tenant);
  add_parameter(target, "from", options.from);
  if (options.limit != 0) { add_parameter(target, "limit", std::to_string(options.limit)); }
  const auto response = client.get(target, "application/json");
  if (!response) { return std::unexpected(response.error()); }
  return decode_usage(response->body);
}

}  // namespace weir::client
