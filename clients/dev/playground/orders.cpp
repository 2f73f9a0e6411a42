#include "clients/dev/playground/orders.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "clients/cpp/json_fields.hpp"

namespace weir::cli {
namespace {

using boost::json::object;
using client::json_at;
using client::json_text;
using client::json_u64;
using Nodes = std::vector<std::string>;
using NodeNames = std::expected<Nodes, std::string>;
using Parsed = std::expected<Order, std::string>;

/// Far above every timeout of the nodes. A longer delay looks like a link that was cut.
constexpr std::uint64_t kDelayMsMax = 10'000;
/// A day: more than the playground needs, and events with wrong times may outlive it with --dir.
constexpr std::int64_t kSkewMsMax = 86'400'000;

constexpr std::array<std::pair<std::string_view, NodeOrder::What>, 4> kNodeWords = {
    {{"stop", NodeOrder::What::stop},
     {"start", NodeOrder::What::start},
     {"freeze", NodeOrder::What::freeze},
     {"thaw", NodeOrder::What::thaw}}};
constexpr std::array<std::pair<std::string_view, LinkOrder::What>, 3> kLinkWords = {
    {{"cut", LinkOrder::What::cut}, {"heal", LinkOrder::What::heal}, {"delay", LinkOrder::What::delay}}};

std::unexpected<std::string> no_such_node(const std::string& name, const Nodes& nodes) {
  std::string known;
  for (const std::string& node : nodes) { known += (known.empty() ? "" : ", ") + node; }
  return std::unexpected("there is no node '" + name + "'; the nodes are " + known);
}

bool is_node(const std::string& name, const Nodes& nodes) {
  return std::ranges::find(nodes, name) != nodes.end();
}

/// The node that the member `name` of the order stands for.
std::expected<std::string, std::string> one_node(const object& order, std::string_view name, const Nodes& nodes) {
  std::string node = json_text(order, name).value_or("");
  if (!is_node(node, nodes)) { return no_such_node(node, nodes); }
  return node;
}

NodeNames some_nodes(const object& order, std::string_view name, const Nodes& nodes) {
  const auto* list = json_at(order, name);
  if (list == nullptr || !list->is_array() || list->get_array().empty()) {
    return std::unexpected("'" + std::string(name) + "' must be a list of nodes, such as [\"" + nodes.front() + "\"]");
  }
  Nodes some;
  for (const auto& one : list->get_array()) {
    const std::string node = one.is_string() ? std::string(one.get_string().data(), one.get_string().size()) : "";
    if (!is_node(node, nodes)) { return no_such_node(node, nodes); }
    some.push_back(node);
  }
  return some;
}

std::vector<LinkName> links_where(const Nodes& nodes, const std::function<bool(const LinkName&)>& holds) {
  std::vector<LinkName> links;
  for (const std::string& from : nodes) {
    for (const std::string& to : nodes) {
      LinkName link{.from = from, .to = to};
      if (from != to && holds(link)) { links.push_back(std::move(link)); }
    }
  }
  return links;
}

/// `from` and `to`: one direction. `around`: both directions between these nodes and all others. `among`: all links
/// between these nodes. None of them: all links.
std::expected<std::vector<LinkName>, std::string> find_links(const object& order, const Nodes& nodes) {
  if (order.contains("from") || order.contains("to")) {
    const auto from = one_node(order, "from", nodes);
    const auto to = one_node(order, "to", nodes);
    if (!from || !to) { return std::unexpected(from ? to.error() : from.error()); }
    if (*from == *to) { return std::unexpected("a link leads from one node to another, not from " + *from + " to it"); }
    return std::vector<LinkName>{{.from = *from, .to = *to}};
  }
  const bool is_around = order.contains("around");
  if (!is_around && !order.contains("among")) {
    return links_where(nodes, [](const LinkName&) { return true; });
  }
  const auto some = some_nodes(order, is_around ? "around" : "among", nodes);
  if (!some) { return std::unexpected(some.error()); }
  return links_where(nodes, [&](const LinkName& link) {
    const bool from_some = is_node(link.from, *some);
    const bool to_some = is_node(link.to, *some);
    return is_around ? from_some != to_some : from_some && to_some;
  });
}

Parsed parse_link_order(LinkOrder::What what, const object& order, const Nodes& nodes) {
  auto links = find_links(order, nodes);
  if (!links) { return std::unexpected(std::move(links.error())); }
  LinkOrder parsed{.what = what, .links = *std::move(links)};
  if (what != LinkOrder::What::delay) { return parsed; }
  const auto ms = json_u64(order, "ms");
  if (!ms || *ms > kDelayMsMax) {
    return std::unexpected("'ms' must be a whole number up to " + std::to_string(kDelayMsMax));
  }
  parsed.delay = std::chrono::milliseconds(*ms);
  return parsed;
}

Parsed parse_skew(const object& order, const Nodes& nodes) {
  auto node = one_node(order, "node", nodes);
  if (!node) { return std::unexpected(std::move(node.error())); }
  const auto* found = json_at(order, "ms");
  const std::int64_t* ms = found == nullptr ? nullptr : found->if_int64();
  if (ms == nullptr || *ms < -kSkewMsMax || *ms > kSkewMsMax) {
    return std::unexpected("'ms' must be a whole number from " + std::to_string(-kSkewMsMax) + " to " +
                           std::to_string(kSkewMsMax));
  }
  return ClockOrder{.node = *std::move(node), .ahead = std::chrono::milliseconds(*ms)};
}

Parsed parse_publish(const object& order, const Nodes& nodes) {
  auto node = one_node(order, "node", nodes);
  if (!node) { return std::unexpected(std::move(node.error())); }
  PublishOrder parsed{.node = *std::move(node),
                      .topic = json_text(order, "topic").value_or(""),
                      .id = json_text(order, "id").value_or(""),
                      .data = json_text(order, "data").value_or("")};
  if (parsed.topic.empty() || parsed.id.empty()) { return std::unexpected("an event needs a 'topic' and an 'id'"); }
  return parsed;
}

}  // namespace

LinkFault LinkOrder::applied_to(LinkFault fault) const {
  switch (what) {
    case What::cut:
      fault.is_cut = true;
      break;
    case What::heal:
      fault = {};
      break;
    case What::delay:
      fault.delay = delay;
      break;
  }
  return fault;
}

Parsed parse_order(std::string_view json, const Nodes& nodes) {
  const auto order = client::json_object(json);
  const std::string word = order ? json_text(*order, "do").value_or("") : "";
  for (const auto& [name, what] : kNodeWords) {
    if (name != word) { continue; }
    auto node = one_node(*order, "node", nodes);
    if (!node) { return std::unexpected(std::move(node.error())); }
    return NodeOrder{.what = what, .node = *std::move(node)};
  }
  for (const auto& [name, what] : kLinkWords) {
    if (name == word) { return parse_link_order(what, *order, nodes); }
  }
  if (word == "skew") { return parse_skew(*order, nodes); }
  if (word == "mend") { return MendOrder{}; }
  if (word == "publish") { return parse_publish(*order, nodes); }
  if (word == "log") {
    auto node = one_node(*order, "node", nodes);
    if (!node) { return std::unexpected(std::move(node.error())); }
    return LogOrder{.node = *std::move(node), .from = json_u64(*order, "from").value_or(0)};
  }
  return std::unexpected(
      "'do' must be stop, start, freeze, thaw, skew, cut, heal, delay, mend, publish or log, as in "
      "{\"do\":\"stop\",\"node\":\"" +
      nodes.front() + "\"}, not '" + word + "'");
}

}  // namespace weir::cli
