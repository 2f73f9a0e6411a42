// Topics: lists, shows, creates, changes and removes them (docs/design/state.md#topics).
#include <algorithm>
#include <span>
#include <utility>

#include "broker/core/features/admin/admin.hpp"
#include "broker/core/names/topic.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/topic_defaults.hpp"
#include "broker/http/api/topic_kafka_configs.hpp"
#include "broker/http/api/topic_level.hpp"
#include "broker/http/api/topic_settings.hpp"
#include "broker/http/connection/body_writer.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/consistency.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/routes/topic_dry_run.hpp"
#include "broker/http/routes/topic_json.hpp"
#include "broker/http/routes/topic_write.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/access/visible_topics.hpp"
#include "broker/service/metrics/topic_counts.hpp"
#include "broker/service/read/read_plan.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker::http {

namespace {

namespace asio = boost::asio;

/// The highest `limit` of one answer.
constexpr std::uint64_t kTopicsLimitMax = 10'000;
/// The entries of a level wait in memory until its totals are known, so a level always has a limit.
constexpr std::uint64_t kLevelLimitDefault = 1000;

constexpr auto kTopicsPrefix = in::text("prefix", "orders/", "Only topics whose names begin with this.");
constexpr auto kTopicsLimit = in::page_size(kTopicsLimitMax);
constexpr auto kTopicsAfter = in::text("after", "invoices", "`next_after` of the page before.");
constexpr auto kDelimiter =
    in::choice("delimiter", "/", "List one level: topics further down are summed up in `branches`.");
constexpr auto kTopicCopy =
    in::flag("copy", "For standbys, with an admin's token: create the topic whatever quotas say.")
        .like("false")
        .otherwise(false);
constexpr auto kTopicDryRun = in::kDryRun.about("Change nothing, and respond with a DryRun: what would be deleted.");

/// Builds the text of a list of topics, page by page.
class TopicsText {
 public:
  explicit TopicsText(const NetThread& thread) : thread_(thread) {}
  void append(const std::vector<TopicInfo>& topics) {
    for (const TopicInfo& topic : topics) {
      text_ += std::exchange(separator_, ",");
      text_ += topic_json(topic, thread_, TopicDetail::row);
    }
  }
  /// `next_after`: the name after which the next page begins; empty: there is none.
  void end(const std::string& next_after, const TopicLevel* level = nullptr) {
    text_ += ']';
    if (level != nullptr) { level->append_totals(text_); }
    if (!next_after.empty()) {
      text_ += R"(,"next_after":)";
      append_json_string(text_, next_after);
    }
    text_ += "}\n";
  }
  /// Takes the text that was added since the last call.
  [[nodiscard]] std::string take() { return std::exchange(text_, {}); }

 private:
  const NetThread& thread_;
  std::string text_ = R"({"topics":[)";
  std::string_view separator_;
};

/// What a client asks to see, and how far the answer has come.
struct Listing {
  VisibleTopics visible;
  std::string after;
  std::optional<std::uint64_t> limit;  ///< none: all of them
  std::optional<TopicLevel> level;     ///< with `delimiter`
};

Listing listing_of(const Request& request) {
  const std::string prefix(request.inputs[kTopicsPrefix].value_or(""));
  Listing listing{.visible = VisibleTopics(request.caller, prefix),
                  .after = std::string(request.inputs[kTopicsAfter].value_or("")),
                  .limit = request.inputs[kTopicsLimit],
                  .level = std::nullopt};
  if (request.inputs.has(kDelimiter)) {
    // The totals cover the pages before this one too, so the listing itself starts at the beginning.
    listing.level.emplace(prefix.size(), std::exchange(listing.after, {}), listing.limit.value_or(kLevelLimitDefault));
  }
  return listing;
}

/// The prefixes of visible names, without those whose names all come before `after`.
std::span<const std::string> prefixes_after(const VisibleTopics& visible, const std::string& after) {
  const std::span<const std::string> all(visible.prefixes());
  const auto first = std::ranges::find_if(
      all, [&after](const std::string& prefix) { return after < prefix || after.starts_with(prefix); });
  return all.subspan(static_cast<std::size_t>(first - all.begin()));
}

/// Appends what the caller may see.
void add_visible(std::vector<TopicInfo>& topics, std::vector<TopicInfo> found, const VisibleTopics& visible) {
  for (TopicInfo& topic : found) {
    if (visible.are_all() || visible.contain(topic.name)) { topics.push_back(std::move(topic)); }
  }
}

/// Reads until there is a topic to show, or there are no more. `listing` then asks for what follows.
asio::awaitable<TopicPage> next_page(std::shared_ptr<NetThread> thread, std::shared_ptr<Listing> listing,
                                     std::size_t count_max) {
  TopicPage page;
  auto prefixes = prefixes_after(listing->visible, listing->after);
  while (!prefixes.empty() && page.topics.size() < count_max) {
    TopicQuery query{.prefix = prefixes.front(), .after = listing->after};
    // If many names are left out, small pages would take many turns.
    if (listing->visible.are_all()) { query.count_max = std::min(query.count_max, count_max); }
    TopicPage found = co_await thread->gateway().call(&Node::topics, std::move(query));
    add_visible(page.topics, std::move(found.topics), listing->visible);
    listing->after = std::move(found.next_after);
    if (listing->after.empty()) {
      prefixes = prefixes.subspan(1);
    } else if (!page.topics.empty()) {
      break;
    }
  }
  if (page.topics.size() > count_max) {
    page.topics.resize(count_max);
    listing->after = page.topics.back().name;
  } else if (listing->after.empty() && !prefixes.empty()) {
    listing->after = page.topics.back().name;
  }
  page.next_after = listing->after;
  co_return page;
}

/// Returns at most `limit` topics, in one answer.
Answer limited(std::shared_ptr<NetThread> thread, std::shared_ptr<Listing> listing) {
  const std::size_t limit = *listing->limit;
  TopicPage page = co_await next_page(thread, listing, limit);
  TopicsText text(*thread);
  std::size_t count = 0;
  while (true) {
    text.append(page.topics);
    count += page.topics.size();
    if (page.next_after.empty() || count == limit) { break; }
    page = co_await next_page(thread, listing, limit - count);
  }
  text.end(page.next_after);
  co_return http::json_response(text.take());
}

/// Returns one level. Its totals take a look at every visible topic below it, one page in each turn of the core.
Answer one_level(std::shared_ptr<NetThread> thread, std::shared_ptr<Listing> listing) {
  TopicPage page = co_await next_page(thread, listing, kNoLimit);
  TopicLevel& level = *listing->level;
  while (true) {
    for (TopicInfo& topic : page.topics) { level.add(std::move(topic)); }
    if (page.next_after.empty()) { break; }
    page = co_await next_page(thread, listing, kNoLimit);
  }
  TopicsText text(*thread);
  text.append(level.topics());
  text.end(level.next_after(), &level);
  co_return http::json_response(text.take());
}

/// Writes all topics, page by page. Each page is read when the client has taken the one before it.
asio::awaitable<void> write_topics(std::shared_ptr<Connection> connection, std::shared_ptr<const Request> request,
                                   std::shared_ptr<Listing> listing, TopicPage page) {
  const BodyWriter writer(connection, request);
  TopicsText text(connection->thread());
  std::string out = writer.head(http::json_response({}));
  bool goes_on = request->method != Method::head;
  if (!goes_on) {
    out += writer.end();
    co_await connection->write(std::exchange(out, {}));
  }
  while (goes_on) {
    const bool at_end = page.next_after.empty();
    text.append(page.topics);
    if (at_end) { text.end({}); }
    out += writer.piece(text.take());
    if (at_end) { out += writer.end(); }
    const bool written = co_await connection->write(std::exchange(out, {}));
    goes_on = written && !at_end && connection->visitor().is_admitted();
    if (goes_on) { page = co_await next_page(connection->thread_ptr(), listing, kNoLimit); }
  }
}

/// `known`: the topic on this node. The outcome lacks its delayed events, and the offsets of later partitions.
Response topic_response(const wire::TopicChange& asked, const wire::Outcome& outcome,
                        const std::optional<TopicInfo>& known, const NetThread& thread) {
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
    return to_response(failure_of(*refused, Retry::unsafe).about(asked.topic));
  }
  const auto* changed = std::get_if<wire::TopicChanged>(&outcome);
  if (changed == nullptr) {
    return to_response(Failure{.detail = "the node returned an unexpected answer to a change of a topic"});
  }
  Response response = json_response({});
  response.status = changed->what == wire::TopicWhat::created ? 201 : 200;
  if (asked.is_of_pattern() && changed->what == wire::TopicWhat::removed) {
    JsonObject(response.body)
        .text("pattern", asked.topic)
        .text("removed", "defaults")
        .number("topics_removed", 0)
        .end();
  } else if (asked.is_of_pattern()) {
    const wire::Quota quota = asked.quota.value_or(quota_of(thread.senders().defaults, asked.topic));
    response.body = defaults_json(asked.topic, changed->settings, changed->senders, quota);
  } else if (changed->what == wire::TopicWhat::removed) {
    JsonObject object(response.body);
    object.text("topic", asked.topic).raw("removed", "true").number("next_offset", changed->next_offset.value).end();
  } else {
    std::vector<PartitionInfo> partitions = known ? known->partitions : std::vector<PartitionInfo>();
    partitions.resize(changed->partitions > 1 ? changed->partitions : 0);
    if (!partitions.empty()) {
      partitions.front().first_offset = changed->first_offset;
      partitions.front().next_offset = changed->next_offset;
    }
    response.body = topic_json({.name = asked.topic,
                                .first_offset = changed->first_offset,
                                .next_offset = changed->next_offset,
                                .last_time_ms = changed->last_time_ms,
                                .settings = changed->settings,
                                .bytes = changed->bytes,
                                .partitions = std::move(partitions),
                                .is_closed = changed->is_closed,
                                .delayed = known ? known->delayed : 0},
                               changed->senders, thread, TopicDetail::whole);
  }
  response.body += '\n';
  return response;
}

/// Only an admin could also raise the quotas.
Decision mark_as_copy(wire::TopicChange& asked, const Caller& caller) {
  if (asked.action != wire::TopicAction::put) { return refuse("copy needs a body, and no If-None-Match"); }
  asked.action = wire::TopicAction::copy;
  return authorize(caller, wire::Verb::admin, {});
}

Answer change(std::shared_ptr<Connection> connection, SharedRequest request, wire::TopicChange asked) {
  const auto& thread = connection->thread_ptr();
  auto name = parse_topic_or_pattern(asked.topic);
  if (!name) { co_return to_response(name.error()); }
  asked.topic = *std::move(name);
  const ChangeOptions options = change_options(*request, *thread);
  const Decision marked =
      request->inputs[kTopicCopy] ? mark_as_copy(asked, connection->session()->caller()) : Decision{};
  if (!marked) { co_return to_response(marked.error()); }
  const Decision conditioned = co_await add_condition(thread, *request, asked, options.timeout_ms);
  if (!conditioned) { co_return to_response(conditioned.error()); }
  const auto added = co_await add_kafka_configs(thread, request->body, asked, options.timeout_ms);
  if (!added) { co_return to_response(added.error()); }
  const Decision guarded = co_await guard_omissions(thread, request->body, asked, options);
  if (!guarded) { co_return to_response(guarded.error()); }
  const auto settled = co_await settle_quota(connection, asked, options.timeout_ms);
  if (!settled) { co_return to_response(settled.error()); }
  const auto assumed = parse_assumed(request->body);
  if (!assumed) { co_return to_response(assumed.error()); }
  if (options.is_dry_run) { co_return co_await dry_run_change(thread, asked, *assumed, options.timeout_ms); }
  if (!assumed->empty()) { co_return to_response(bad_request("assuming goes with dry_run=true")); }
  const Written written = co_await write_for(*connection, asked, options.timeout_ms);
  if (!written) { co_return to_response(written.error()); }
  const wire::Outcome& outcome = *written;
  if (!std::holds_alternative<wire::Refused>(outcome)) {
    // The next request to this node then sees the change, which is committed even if the barrier times out.
    static_cast<void>(co_await pass_barrier(thread, options.timeout_ms));
  }
  const auto known = co_await thread->gateway().call(&Node::topic, asked.topic);
  const auto status = co_await thread->status();
  Response response = topic_response(asked, outcome, known, *thread);
  add_write_headers(response, *status);
  co_return response;
}

/// A PUT without a body names no settings: it creates a missing topic, and leaves an existing one as it is.
Answer make_sure_of(std::shared_ptr<Connection> connection, SharedRequest request, std::string topic) {
  const wire::TopicChange nothing{.topic = topic, .action = wire::TopicAction::change, .settings = wire::kAllKept};
  const wire::TopicChange creation{.topic = topic, .action = wire::TopicAction::create, .settings = {}};
  Response response = co_await change(connection, request, nothing);
  if (response.status != 404) { co_return response; }
  response = co_await change(connection, request, creation);
  // Somebody else has created the topic meanwhile, with settings.
  if (response.status == 409) { response = co_await change(connection, request, nothing); }
  co_return response;
}

Answer topics_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  const auto thread = connection->thread_ptr();
  const auto asked = std::make_shared<Listing>(listing_of(*request));
  if (asked->level || asked->limit) {
    auto listed = asked->level ? one_level(thread, asked) : limited(thread, asked);
    co_return co_await std::move(listed);
  }
  TopicPage page = co_await next_page(thread, asked, kNoLimit);
  if (page.next_after.empty()) {
    TopicsText text(*thread);
    text.append(page.topics);
    text.end({});
    co_return json_response(text.take());
  }
  co_await write_topics(connection, request, asked, std::move(page));
  co_return already_sent();
}

/// Those of one pattern, or all if it is empty.
Answer defaults_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string pattern) {
  const auto& thread = connection->thread_ptr();
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  if (pattern.empty()) {
    const bool creates_topics = co_await thread->gateway().call(&Admin::creates_topics);
    std::string json = all_defaults_json(thread->senders().defaults, request->caller) + '\n';
    if (!creates_topics) { add_last_member(json, "auto_create", "false"); }
    co_return json_response(std::move(json));
  }
  const Defaults& defaults = thread->senders().defaults;
  const Defaults::Row* const row = defaults.find(pattern);
  if (row == nullptr) { co_return to_response(not_found("the pattern '" + pattern + "' has no defaults")); }
  co_return json_response(defaults_json(pattern, row->settings, row->senders, row->quota) + '\n');
}

Answer topic_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string name) {
  const auto& thread = connection->thread_ptr();
  const auto parsed = parse_topic_or_pattern(name);
  if (!parsed) { co_return to_response(parsed.error()); }
  const std::string& topic = *parsed;
  if (const auto decision = authorize_topic(request->caller, topic); !decision) {
    co_return to_response(decision.error());
  }
  if (topic.contains('*')) { co_return co_await defaults_route(connection, request, topic); }
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  const auto found = co_await thread->gateway().call(&Node::topic, topic);
  if (!found) {
    co_return to_response(not_found("topic '" + topic + "' not found; create it with PUT /v1/topics/" + topic));
  }
  co_return json_response(topic_json(*found, *thread, TopicDetail::whole) + '\n');
}

Answer topic_put_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string topic) {
  const auto settings = parse_settings(request->body, {});
  if (!settings) { co_return to_response(settings.error()); }
  const auto none_match = request->field("if-none-match");
  if (none_match && *none_match != "*") { co_return to_response(bad_request("the only supported If-None-Match is *")); }
  const bool is_blank = request->body.find_first_not_of(" \t\r\n") == std::string::npos;
  if (!none_match && is_blank) { co_return co_await make_sure_of(connection, std::move(request), std::move(topic)); }
  const auto action = none_match ? wire::TopicAction::create : wire::TopicAction::put;
  wire::TopicChange asked = change_of(*settings, std::move(topic), action);
  co_return co_await change(connection, std::move(request), std::move(asked));
}

Answer topic_change_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string topic) {
  const auto settings = parse_settings(request->body, wire::kKept);
  if (!settings) { co_return to_response(settings.error()); }
  wire::TopicChange asked = change_of(*settings, std::move(topic), wire::TopicAction::change);
  co_return co_await change(connection, std::move(request), std::move(asked));
}

Answer topic_remove_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string topic) {
  wire::TopicChange asked{.topic = std::move(topic), .action = wire::TopicAction::remove, .settings = {}};
  co_return co_await change(connection, std::move(request), std::move(asked));
}

}  // namespace

constexpr Operation kTopicsOperation{
    .handle = topics_route,
    .inputs = {kTopicsPrefix, kTopicsLimit, kTopicsAfter, kDelimiter, in::kConsistency, in::kTimeout},
    .description = R"json({
  "summary": "List topics",
  "responses": {"200": {"description": "The topics that the caller may see, by name.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Topics"}}}}}
})json",
};

constexpr Operation kDefaultsOperation{
    .handle = defaults_route,
    .inputs = {in::kConsistency, in::kTimeout},
    .description = R"json({
  "summary": "List the defaults of patterns",
  "responses": {"200": {"description": "Those that the caller may see, the most specific first.", "content": {"application/json": {"schema": {"type": "object", "required": ["defaults"], "properties": {"defaults": {"type": "array", "items": {"$ref": "#/components/schemas/Defaults"}}, "auto_create": {"const": false, "description": "Only if publishing creates no topic."}}}}}}}
})json",
};

constexpr Operation kTopicOperation{
    .handle = topic_route,
    .inputs = {in::kConsistency, in::kTimeout},
    .description = R"json({
  "summary": "Show a topic",
  "responses": {"200": {"description": "Its size and settings.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/TopicOrDefaults"}}}}},
  "problems": [404]
})json",
};

constexpr Operation kTopicPutOperation{
    .handle = topic_put_route,
    .inputs = {in::kTimeout, kTopicDryRun, kTopicCopy},
    .description = R"json({
  "summary": "Create a topic, or replace its settings",
  "description": "With a pattern in place of the name, this and the other methods refer to the defaults of all topics that match. If leaving a setting out would keep events or ids for less long, the response is 409; `null` resets it.",
  "requestBody": {"content": {"application/json": {"schema": {"$ref": "#/components/schemas/TopicSettings"}, "example": {"retention": {"age": "7d"}}}}},
  "headers": ["Weir-Durability"],
  "responses": {
    "200": {"description": "The topic existed.", "content": {"application/json": {"schema": {"anyOf": [{"$ref": "#/components/schemas/TopicOrDefaults"}, {"$ref": "#/components/schemas/DryRun"}]}}}},
    "201": {"description": "Created.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/TopicOrDefaults"}}}}
  },
  "problems": [409, 504, 507]
})json",
};

constexpr Operation kTopicChangeOperation{
    .handle = topic_change_route,
    .inputs = {in::kTimeout, kTopicDryRun},
    .description = R"json({
  "summary": "Change some settings of a topic",
  "requestBody": {"required": true, "content": {"application/json": {"schema": {"$ref": "#/components/schemas/TopicSettings"}, "example": {"dedup": "12h"}}}},
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "Changed.", "content": {"application/json": {"schema": {"anyOf": [{"$ref": "#/components/schemas/TopicOrDefaults"}, {"$ref": "#/components/schemas/DryRun"}]}}}}},
  "problems": [404, 409, 504, 507]
})json",
};

constexpr Operation kTopicRemoveOperation{
    .handle = topic_remove_route,
    .inputs = {in::kTimeout, kTopicDryRun},
    .description = R"json({
  "summary": "Remove a topic with its events and ids; of a pattern, only the defaults",
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "Removed.", "content": {"application/json": {"schema": {"anyOf": [{"$ref": "#/components/schemas/TopicRemoved"}, {"$ref": "#/components/schemas/DryRun"}]}}}}},
  "problems": [404, 409, 504, 507]
})json",
};

}  // namespace weir::broker::http
