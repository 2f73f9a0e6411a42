#include "clients/cpp/groups.hpp"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <tuple>
#include <utility>

#include "clients/cpp/arguments.hpp"
#include "clients/cpp/event_json.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/limits.hpp"
#include "clients/cpp/text.hpp"
#include "values/topic_names.hpp"

namespace weir::client {
namespace {

using std::chrono::milliseconds;

/// A claim waits in steps that end this much before the client would take the answer for lost.
constexpr milliseconds kAnswerMargin{1'000};

std::string target_of(std::string_view group, std::string_view verb = {}) {
  std::string target = "/v1/groups/" + percent_encode(group, Slash::escape);
  if (!verb.empty()) { target.append("/").append(verb); }
  return target;
}

Result<GroupAnswer> answer_of(Result<HttpResponse> response) {
  if (!response) { return std::unexpected(std::move(response.error())); }
  auto group = decode_group(response->body);
  if (!group) { return std::unexpected(std::move(group.error())); }
  const auto object = json_object(response->body);
  std::string expires = object ? text_or(*object, "expires") : std::string{};
  return GroupAnswer{.group = *std::move(group), .json = std::move(response->body), .expires = std::move(expires)};
}

std::string claim_target(std::string_view group, const ClaimOptions& options, milliseconds wait) {
  std::string target = target_of(group, "claim") + "?max=" + std::to_string(options.max) +
                       "&lease=" + std::to_string(options.lease.count()) + "ms";
  if (wait.count() > 0) { target += "&wait=" + std::to_string(wait.count()) + "ms"; }
  if (options.payload == Payload::exact) { target += "&data=base64"; }
  if (options.max_bytes != 0) { target += "&max_bytes=" + std::to_string(options.max_bytes); }
  return target;
}

std::string_view waiting_action_name(WaitingAction action) {
  if (action == WaitingAction::retry) { return "retry"; }
  return action == WaitingAction::skip ? "skip" : "dead-letter";
}

std::string creation_query(const ClaimOptions& options) {
  std::string query = options.from.empty() ? "" : "&from=" + percent_encode(options.from, Slash::escape);
  for (const auto& topic : options.topics) { query += "&topic=" + percent_encode(topic, Slash::escape); }
  if (options.order != Order::none) { query.append("&order=").append(order_name(options.order)); }
  if (options.lanes != 0) { query += "&lanes=" + std::to_string(options.lanes); }
  return query;
}

Result<GroupClaim> decode_claim(std::string_view body) {
  const auto object = json_object_without(body, "events");
  if (!object || text_or(*object, "lease").empty()) { return not_a("a claim", body); }
  auto events = decode_events(body);
  if (!events) { return std::unexpected(std::move(events.error())); }
  GroupClaim claim{.lease = text_or(*object, "lease"),
                   .generation = json_u64(*object, "generation").value_or(0),
                   .expires = text_or(*object, "expires"),
                   .events = *std::move(events),
                   .cursor = text_or(*object, "cursor"),
                   .gap = std::string(json_member(body, "gap").value_or("")),
                   .deliveries = json_u64(*object, "deliveries").value_or(0)};
  claim.patterns = texts_from(*object, "patterns");
  claim.gap_detail = text_or(object_from(*object, "gap"), "detail");
  return claim;
}

/// Makes a lease the client's own: its next claim is another one. If the group has got other topics than `named`, it
/// gives the lease back, and the next claim names its topics to the broker again.
Result<std::optional<GroupClaim>> take_claim(Client& client, std::string_view group, std::string_view body,
                                             const std::vector<std::string>& named) {
  client.group_memory().note_leased(group);
  auto claimed = decode_claim(body);
  if (!claimed) { return std::unexpected(std::move(claimed.error())); }
  const auto is_named = [&named](const std::string& pattern) {
    return std::ranges::any_of(named,
                               [&pattern](const std::string& one) { return values::pattern_covers(one, pattern); });
  };
  if (named.empty() || std::ranges::all_of(claimed->patterns, is_named)) { return *std::move(claimed); }
  // If the nack fails, the lease expires.
  std::ignore = nack_group(client, group, claimed->lease, {.count = false});
  client.group_memory().forget(group);
  return std::nullopt;
}

enum class Retry : std::uint8_t { safe = 1, unsafe = 2 };

Result<HttpResponse> send_retrying(Client& client, const HttpRequest& request, Retry retry) {
  return retry == Retry::safe ? client.ask_twice(request) : client.ask_leader(request);
}

/// Sends a request that commits, and asks for the next claim with it.
Result<HttpResponse> send_with_next(Client& client, std::string_view group, HttpRequest request, Retry retry,
                                    const NextClaim& next) {
  add_parameter(request.target, "next", std::to_string(next.max));
  add_parameter(request.target, "next_lease", std::to_string(next.lease.count()) + "ms");
  add_parameter(request.target, "claim_id", client.group_memory().claim_id(group));
  if (next.payload == Payload::exact) { add_parameter(request.target, "data", "base64"); }
  if (next.max_bytes != 0) { add_parameter(request.target, "max_bytes", std::to_string(next.max_bytes)); }
  return send_retrying(client, request, retry);
}

Result<std::optional<GroupClaim>> take_next(Client& client, std::string_view group, std::string_view body,
                                            const NextClaim& asked) {
  const std::string_view next = json_member(body, "next").value_or("null");
  if (next == "null") { return std::nullopt; }
  return take_claim(client, group, next, asked.topics);
}

HttpRequest commit_request(std::string_view group, std::string_view lease, std::string_view cursor) {
  boost::json::object body{{"cursor", cursor}};
  if (!lease.empty()) { body["lease"] = lease; }
  return json_request("POST", target_of(group, "commit"), boost::json::serialize(body));
}

Result<std::string> body_of(const Batch& batch) {
  std::string body = R"({"publish":[)";
  BatchSize size;
  for (const auto& [topic, event] : batch.publish) {
    if (auto fits = size.add(event); !fits) { return std::unexpected(std::move(fits.error())); }
    auto line = encode_line(event);
    if (!line) { return std::unexpected(std::move(line.error())); }
    if (line->ends_with('\n')) { line->pop_back(); }
    if (!body.ends_with('[')) { body += ','; }
    body += R"({"topic":)" + json_quoted(topic) + ',' + line->substr(1);
  }
  body += ']';
  if (batch.commit) {
    boost::json::object commit{{"group", batch.commit->group}, {"cursor", batch.commit->cursor}};
    if (!batch.commit->lease.empty()) { commit["lease"] = batch.commit->lease; }
    body += R"(,"commit":)" + boost::json::serialize(commit);
  }
  if (!batch.expect.empty()) {
    boost::json::object expect;
    for (const auto& [topic, next, partition] : batch.expect) {
      boost::json::object expected{{"next", next}};
      if (partition) { expected["partition"] = *partition; }
      expect[topic] = std::move(expected);
    }
    body += R"(,"expect":)" + boost::json::serialize(expect);
  }
  return body + '}';
}

Result<HttpRequest> batch_request(const Batch& batch) {
  if (auto valid = check_batch(batch); !valid) { return std::unexpected(std::move(valid.error())); }
  auto body = body_of(batch);
  if (!body) { return std::unexpected(std::move(body.error())); }
  HttpRequest request = json_request("POST", "/v1/batch", *std::move(body));
  if (!batch.key.empty()) { request.headers.emplace_back("Idempotency-Key", '"' + batch.key + '"'); }
  return request;
}

Retry retry_of(const Batch& batch) {
  const bool known_again =
      !batch.key.empty() || std::ranges::none_of(batch.publish, [](const auto& one) { return one.second.id.empty(); });
  return known_again ? Retry::safe : Retry::unsafe;
}

}  // namespace

Result<GroupAnswer> create_group(Client& client, std::string_view group, const std::vector<std::string>& patterns,
                                 std::string_view from, Order order, std::uint64_t lanes) {
  if (auto valid = check_lanes(order, lanes); !valid) { return std::unexpected(std::move(valid.error())); }
  boost::json::array names;
  for (const auto& pattern : patterns) { names.emplace_back(pattern); }
  boost::json::object body{{"patterns", std::move(names)}};
  if (!from.empty()) { body["cursor"] = from; }
  if (order != Order::none) { body["order"] = order_name(order); }
  if (lanes != 0) { body["lanes"] = lanes; }
  HttpRequest request = json_request("PUT", target_of(group), boost::json::serialize(body));
  request.headers.emplace_back("If-None-Match", "*");
  auto created = answer_of(client.ask_twice(request));
  if (created) { client.group_memory().note_joined(group, {.patterns = patterns, .order = order, .lanes = lanes}); }
  return created;
}

bool has_more_topics(const Error& error) {
  return error.problem && (error.problem->name() == "more-topics" || error.problem->reason == "more-topics");
}

Result<GroupAnswer> group_info(Client& client, std::string_view group) {
  return answer_of(client.get(target_of(group), "application/json"));
}

Result<GroupAnswer> seek_group(Client& client, std::string_view group, std::string_view cursor) {
  const boost::json::object body{{"cursor", cursor}};
  return answer_of(client.ask_leader(json_request("PUT", target_of(group), boost::json::serialize(body))));
}

Result<GroupAnswer> seek_group_to(Client& client, std::string_view group, std::uint64_t offset, std::string_view topic,
                                  std::optional<std::uint32_t> partition) {
  boost::json::object body{{"offset", offset}};
  if (partition) { body["partition"] = *partition; }
  if (!topic.empty()) { body["topic"] = topic; }
  return answer_of(client.ask_leader(json_request("PUT", target_of(group), boost::json::serialize(body))));
}

Result<GroupAnswer> resolve_waiting(Client& client, std::string_view group, std::string_view cursor,
                                    WaitingAction action) {
  const boost::json::object body{{"cursor", cursor}, {"action", waiting_action_name(action)}};
  return answer_of(client.ask_leader(json_request("POST", target_of(group, "waiting"), boost::json::serialize(body))));
}

Result<GroupAnswer> change_group(Client& client, std::string_view group, const GroupChange& change) {
  if (auto valid = check_lanes(change.order.value_or(Order::none), change.lanes); !valid) {
    return std::unexpected(std::move(valid.error()));
  }
  if (!change.dead_letters && !change.order && change.patterns.empty()) {
    return failure(errc::bad_argument, "the change names nothing");
  }
  boost::json::object body;
  if (const auto& dead = change.dead_letters) {
    body = {{"max_deliveries", nullptr}, {"dead_letter", nullptr}};
    if (dead->max_deliveries != 0 || !dead->topic.empty()) {
      body = {{"max_deliveries", dead->max_deliveries}, {"dead_letter", dead->topic}};
    }
  }
  if (change.order == Order::none) {
    body["order"] = nullptr;
  } else if (change.order) {
    body["order"] = order_name(*change.order);
  }
  if (change.lanes != 0) { body["lanes"] = change.lanes; }
  if (!change.patterns.empty()) {
    body["patterns"] = boost::json::array(change.patterns.begin(), change.patterns.end());
  }
  if (!change.from.empty()) { body["from"] = change.from; }
  if (change.skip) { body["skip"] = true; }
  auto changed = answer_of(client.ask_twice(json_request("PUT", target_of(group), boost::json::serialize(body))));
  if (changed && change.order) { client.group_memory().note_order(group, *change.order, change.lanes); }
  return changed;
}

Result<GroupAnswer> remove_group(Client& client, std::string_view group) {
  client.group_memory().forget(group);
  return answer_of(client.ask_leader(json_request("DELETE", target_of(group), {})));
}

Result<std::optional<GroupClaim>> claim(Client& client, std::string_view group, const ClaimOptions& options) {
  if (auto valid = check_claim(options); !valid) { return std::unexpected(std::move(valid.error())); }
  const GroupMemory::Shape shape{.patterns = options.topics, .order = options.order, .lanes = options.lanes};
  const auto patience = std::max(client.options().answer_timeout - kAnswerMargin, milliseconds(0));
  auto left = options.wait;
  while (true) {
    // A claim that may create the group does not wait: its retry would bring back a group that was removed meanwhile.
    const bool creates = !options.topics.empty() && !client.group_memory().has_joined(group, shape);
    const auto wait = creates ? milliseconds(0) : std::min(left, patience);
    const std::string target = claim_target(group, options, wait) + (creates ? creation_query(options) : "");
    const auto response =
        client.ask_twice(json_request("POST", target + "&claim_id=" + client.group_memory().claim_id(group), {}));
    if (!response) { return std::unexpected(response.error()); }
    if (creates) { client.group_memory().note_joined(group, shape); }
    if (response->status != 204) {
      auto taken = take_claim(client, group, response->body, options.topics);
      if (!taken || *taken || creates) { return taken; }
      continue;
    }
    left -= wait;
    if (left.count() <= 0) { return std::nullopt; }
  }
}

Result<GroupAnswer> commit_group(Client& client, std::string_view group, std::string_view lease,
                                 std::string_view cursor) {
  return answer_of(client.ask_twice(commit_request(group, lease, cursor)));
}

Result<std::optional<GroupClaim>> commit_and_claim(Client& client, std::string_view group, std::string_view lease,
                                                   std::string_view cursor, const NextClaim& next) {
  const auto response = send_with_next(client, group, commit_request(group, lease, cursor), Retry::safe, next);
  if (!response) { return std::unexpected(response.error()); }
  return take_next(client, group, response->body, next);
}

Result<GroupAnswer> renew_group(Client& client, std::string_view group, std::string_view lease, milliseconds span) {
  const boost::json::object body{{"lease", lease}, {"for", std::to_string(span.count()) + "ms"}};
  return answer_of(client.ask_twice(json_request("POST", target_of(group, "renew"), boost::json::serialize(body))));
}

Result<GroupAnswer> nack_group(Client& client, std::string_view group, std::string_view lease,
                               const NackOptions& options) {
  boost::json::object body{{"lease", lease}};
  if (options.delay.count() > 0) { body["delay"] = std::to_string(options.delay.count()) + "ms"; }
  if (!options.reason.empty()) { body["reason"] = options.reason; }
  if (!options.count) { body["count"] = false; }
  return answer_of(client.ask_twice(json_request("POST", target_of(group, "nack"), boost::json::serialize(body))));
}

Result<BatchPublished> publish_batch(Client& client, const Batch& batch) {
  const auto request = batch_request(batch);
  if (!request) { return std::unexpected(request.error()); }
  if (batch.publish.empty() && !batch.commit) { return BatchPublished{}; }
  const auto response = send_retrying(client, *request, retry_of(batch));
  if (!response) { return std::unexpected(response.error()); }
  return decode_batch(response->body, {}, batch.publish.size());
}

Result<BatchAndClaim> publish_and_claim(Client& client, const Batch& batch, const NextClaim& next) {
  if (!batch.commit) { return failure(errc::bad_argument, "a batch that claims must have a commit"); }
  const auto request = batch_request(batch);
  if (!request) { return std::unexpected(request.error()); }
  const auto response = send_with_next(client, batch.commit->group, *request, retry_of(batch), next);
  if (!response) { return std::unexpected(response.error()); }
  auto published = decode_batch(response->body, {}, batch.publish.size());
  if (!published) { return std::unexpected(std::move(published.error())); }
  auto claimed = take_next(client, batch.commit->group, response->body, next);
  if (!claimed) { return std::unexpected(std::move(claimed.error())); }
  return BatchAndClaim{.published = *std::move(published), .next = *std::move(claimed)};
}

}  // namespace weir::client
