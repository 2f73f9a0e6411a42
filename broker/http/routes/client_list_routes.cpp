// Lists the connections of clients, and closes one (docs/api/cluster.md#who-is-connected).
#include <algorithm>
#include <array>
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/leader_route.hpp"
#include "broker/http/routes/member_call.hpp"
#include "broker/http/routes/member_request.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/service/session/offload.hpp"
#include "broker/service/thread/connection_list.hpp"
#include "values/partition_name.hpp"
#include "values/principal.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

constexpr std::uint64_t kListedConnectionsMax = 1000;
/// A row lists no more subscriptions, those that are most behind first. A Kafka client may fetch thousands of
/// partitions.
constexpr std::size_t kListedSubscriptionsMax = 64;
/// A page ends early once it has this size, which stays below what a member takes from another.
constexpr std::size_t kConnectionPageBytes = std::size_t{2} << 20U;
/// A member with a million subscriptions needs about a second.
constexpr std::chrono::seconds kConnectionsTimeout{5};

constexpr std::array<std::pair<std::string_view, ConnectionOrder>, 8> kConnectionOrders{
    {{"id", ConnectionOrder::id},
     {"events", ConnectionOrder::events},
     {"events_in", ConnectionOrder::events_in},
     {"events_out", ConnectionOrder::events_out},
     {"bytes", ConnectionOrder::bytes},
     {"bytes_in", ConnectionOrder::bytes_in},
     {"bytes_out", ConnectionOrder::bytes_out},
     {"behind", ConnectionOrder::behind}}};

constexpr auto kPrincipal =
    in::text("principal", "jwt:ann", "A token's name or source, or a user's name: `jwt:` and the subject.");
constexpr auto kReceivedTopic = in::text("topic", "orders", "Only those that would get this topic's events.");
constexpr auto kConnectionsSort = in::choice("sort", "id events events_in events_out bytes bytes_in bytes_out behind",
                                             "By id, or the greatest first.")
                                      .like("behind");
constexpr auto kConnectionsLimit = in::page_size(kListedConnectionsMax).otherwise(100);
constexpr auto kConnectionsAfter = in::page_start("after", "0.n1-1798761600000042");
constexpr auto kOfAllMembers = in::flag("all", "Ask every member.").otherwise(false);

struct ConnectionsAsked {
  ConnectionQuery query;
  bool is_of_all = false;
};

/// Rows as JSON, of one member or of several.
struct ListedConnections {
  std::vector<std::pair<ConnectionRank, std::string>> rows;
  std::uint64_t total = 0;
  std::uint64_t overhead = 0;
  std::optional<ConnectionRank> whole_to;  ///< if there are more: no row up to here is missing
  std::vector<std::string> unreachable;
};

std::string rank_text(const ConnectionRank& rank) {
  return std::to_string(rank.weight) + '.' + rank.id;
}

std::optional<ConnectionRank> parse_rank(std::string_view text) {
  const std::size_t dot = text.find('.');
  const auto weight = dot == std::string_view::npos ? std::nullopt : parse_unsigned(text.substr(0, dot));
  if (!weight) { return std::nullopt; }
  return ConnectionRank{.weight = *weight, .id = std::string(text.substr(dot + 1))};
}

std::expected<ConnectionsAsked, Failure> parse_connections(const Request& request) {
  const Inputs& given = request.inputs;
  ConnectionsAsked asked;
  if (const auto principal = given[kPrincipal]) {
    asked.query.principal = principal->starts_with(values::kUserPrefix)
                                ? values::user_name(values::subject_of(*principal))
                                : std::string(values::bare_token_name(*principal));
  }
  if (const auto topic = given[kReceivedTopic]) {
    if (const auto checked = check_topic(*topic); !checked) { return refuse("topic: " + checked.error()); }
    asked.query.topic = *topic;
  }
  const auto* const order = std::ranges::find(kConnectionOrders, given[kConnectionsSort].value_or("id"),
                                              &std::pair<std::string_view, ConnectionOrder>::first);
  asked.query.order = order->second;
  asked.query.count_max = given[kConnectionsLimit];
  if (const auto after = given[kConnectionsAfter]) {
    asked.query.after = parse_rank(*after);
    if (!asked.query.after) { return invalid_value("after", "the `cursor` of a row, or the `next` of a page"); }
  }
  asked.is_of_all = given[kOfAllMembers] && !request.field(kForwardedBy);
  return asked;
}

std::string subscriptions_json(std::vector<SubscriptionInfo> subscriptions) {
  std::ranges::stable_sort(subscriptions, std::greater{}, &SubscriptionInfo::behind);
  subscriptions.resize(std::min(subscriptions.size(), kListedSubscriptionsMax));
  std::string json;
  JsonArray rows(json);
  for (const SubscriptionInfo& each : subscriptions) {
    JsonObject object(rows.next());
    JsonArray topics = object.array("topics");
    if (each.selector) {
      for (const Pattern& pattern : each.selector->patterns) { topics.text(values::whole_topic(pattern.text())); }
    } else {
      topics.text(values::whole_topic(each.partition));
    }
    topics.end();
    if (!each.selector) { object.number("partition", values::split_partition(each.partition).number); }
    object.number("behind", each.behind).end();
  }
  rows.end();
  return json;
}

std::string connection_json(const ConnectionRank& rank, const ConnectionInfo& connection, const std::string& node) {
  std::string json;
  JsonObject object(json);
  const Traffic& traffic = connection.traffic;
  object.text("id", rank.id).text("node", node).text("protocol", connection.protocol);
  if (!connection.agent.empty()) { object.text("agent", connection.agent); }
  object.text("address", address_text(connection.address));
  object.text_or_null("principal", connection.principal ? connection.principal->name : "");
  object.text("since", format_time(connection.since_ms));
  object.number("events_in", traffic.events_in).number("events_out", traffic.events_out);
  object.number("bytes_in", traffic.bytes_in).number("bytes_out", traffic.bytes_out);
  object.number("queued_bytes", connection.queued_bytes).number("behind", events_behind(connection));
  object.number("subscription_count", connection.subscriptions.size());
  object.raw("subscriptions", subscriptions_json(connection.subscriptions)).text("cursor", rank_text(rank)).end();
  return json;
}

std::string_view member_named(const std::vector<JsonMember>& members, std::string_view name) {
  const auto found = std::ranges::find(members, name, &JsonMember::name);
  return found == members.end() ? "null" : found->value;
}

std::optional<ConnectionRank> rank_in(std::string_view value) {
  return json_kind(value) == JsonKind::string ? parse_rank(json_unquoted(value)) : std::nullopt;
}

void add_of_member(ListedConnections& listed, const MemberResponse& response) {
  const std::vector<JsonMember> page = response.is_object() ? json_members(response.body) : std::vector<JsonMember>();
  const std::string_view rows = member_named(page, "connections");
  if (json_kind(rows) != JsonKind::array) { return listed.unreachable.push_back(response.node); }
  listed.total += json_unsigned(member_named(page, "total")).value_or(0);
  listed.overhead += json_unsigned(member_named(page, "overhead")).value_or(0);
  for (const std::string_view row : json_elements(rows)) {
    const auto rank =
        json_kind(row) == JsonKind::object ? rank_in(member_named(json_members(row), "cursor")) : std::nullopt;
    if (rank) { listed.rows.emplace_back(*rank, row); }
  }
  const auto next = rank_in(member_named(page, "next"));
  if (next && (!listed.whole_to || *next < *listed.whole_to)) { listed.whole_to = next; }
}

std::string connections_json(ListedConnections listed, std::size_t count_max, bool is_of_all) {
  std::ranges::sort(listed.rows, [](const auto& one, const auto& other) { return one.first < other.first; });
  std::string json;
  JsonObject object(json);
  JsonArray rows = object.array("connections");
  std::size_t count = 0;
  for (; count < std::min(listed.rows.size(), count_max) && json.size() < kConnectionPageBytes; ++count) {
    if (listed.whole_to && *listed.whole_to < listed.rows[count].first) { break; }
    rows.raw(listed.rows[count].second);
  }
  rows.end();
  object.number("total", listed.total);
  if (listed.overhead > 0) { object.number("overhead", listed.overhead); }
  if (count > 0 && (count < listed.rows.size() || listed.whole_to)) {
    object.text("next", rank_text(listed.rows[count - 1].first));
  }
  if (is_of_all) { object.texts("unreachable", listed.unreachable); }
  object.end();
  return json + '\n';
}

Answer connections_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  auto asked = parse_connections(*request);
  if (!asked) { co_return to_response(asked.error()); }
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  ConnectionQuery query = asked->query;
  query.node = status.name;
  ++query.count_max;  // tells whether there is another page
  const ConnectionPage own = co_await list_connections(thread, query);
  std::vector<MemberResponse> others;
  if (asked->is_of_all) {
    const MemberRequest same{"GET", request->target(), credentials_of(*request), kConnectionsTimeout};
    others = co_await request_members(thread, status, same);
  }
  auto write = [&] {
    ListedConnections listed{
        .rows = {}, .total = own.total, .overhead = own.overhead, .whole_to = {}, .unreachable = {}};
    for (const auto& [rank, each] : own.rows) {
      listed.rows.emplace_back(rank, connection_json(rank, each, status.name));
    }
    for (const MemberResponse& response : others) { add_of_member(listed, response); }
    return connections_json(std::move(listed), asked->query.count_max, asked->is_of_all);
  };
  std::string json = co_await offload<std::string>(*thread, std::move(write));
  co_return json_response(std::move(json));
}

Answer connection_close_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string id) {
  const auto& thread = connection->thread_ptr();
  const std::size_t dash = id.rfind('-');
  const auto number = dash == std::string::npos || dash == 0 ? std::nullopt : parse_unsigned(id.substr(dash + 1));
  if (!number) { co_return to_response(bad_request("a connection's id is like n1-1798761600000042; list them first")); }
  const std::string node = id.substr(0, dash);
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  bool has_closed = false;
  if (node == status.name) {
    has_closed = co_await close_connection(thread, *number);
  } else if (!request->field(kForwardedBy)) {
    const MemberRequest same{"DELETE", request->path, credentials_of(*request), kConnectionsTimeout, node};
    const std::vector<MemberResponse> told = co_await request_members(thread, status, same);
    if (!told.empty() && told.front().status != 204 && told.front().status != 404) {
      co_return to_response(unfit("the member " + node + " has not confirmed it; send the request to that member"));
    }
    has_closed = !told.empty() && told.front().status == 204;
  }
  if (!has_closed) { co_return to_response(not_found("there is no such connection; it may have ended")); }
  co_return Response{.status = 204};
}

}  // namespace

constexpr Operation kConnectionsOperation{
    .handle = connections_route,
    .inputs = {kPrincipal, kReceivedTopic, kConnectionsSort, kConnectionsLimit, kConnectionsAfter, kOfAllMembers},
    .description = R"json({
  "summary": "List the connections of clients, in all protocols",
  "responses": {"200": {"description": "One page.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Connections"}}}}}
})json",
};

constexpr Operation kConnectionCloseOperation{
    .handle = connection_close_route,
    .description = R"json({
  "summary": "Close a connection, on whichever member",
  "responses": {"204": {"description": "Closed. Its client may connect again."}},
  "problems": [404]
})json",
};

}  // namespace weir::broker::http
