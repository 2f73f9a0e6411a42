#include "broker/http/routes/member_figures.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/http/routes/member_request.hpp"
#include "broker/http/text/json_text.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

/// A running member responds from memory. The client waits this long for one that hangs.
constexpr std::chrono::seconds kFiguresTimeout{1};

/// The value of a member as it is written; "null" if `object` has none, or is no object.
std::string_view figure_of(std::string_view object, std::string_view name) {
  if (json_kind(object) != JsonKind::object) { return "null"; }
  const std::vector<JsonMember> members = json_members(object);
  const auto found = std::ranges::find(members, name, &JsonMember::name);
  return found == members.end() ? "null" : found->value;
}

/// What the node `reporter` says of the member `node`; both are JSON strings. "null" if it says nothing.
std::string_view report_on(const std::vector<std::string>& bodies, std::string_view reporter, std::string_view node) {
  for (const std::string& body : bodies) {
    if (figure_of(body, "node") != reporter) { continue; }
    const std::string_view members = figure_of(body, "members");
    if (json_kind(members) != JsonKind::array) { continue; }
    for (const std::string_view member : json_elements(members)) {
      if (figure_of(member, "node") == node) { return member; }
    }
  }
  return "null";
}

/// What `node` says of itself under this name. "null" if it says nothing, or has not responded.
std::string_view own_figure(std::string_view node, std::string_view name, const std::string& own,
                            const std::vector<std::string>& others) {
  const auto body = std::ranges::find(others, node, [](const std::string& other) { return figure_of(other, "node"); });
  if (body != others.end()) { return figure_of(*body, name); }
  return figure_of(own, "node") == node ? figure_of(own, name) : "null";
}

std::string completed_members(const std::string& own, const std::vector<std::string>& others) {
  const std::string_view leader = figure_of(own, "leader");
  std::string json;
  JsonArray elements(json);
  for (const std::string_view member : json_elements(figure_of(own, "members"))) {
    const std::string_view node = figure_of(member, "node");
    const std::string_view by_itself = report_on(others, node, node);
    const std::string_view by_leader = report_on(others, leader, node);
    JsonObject object(elements.next());
    for (const JsonMember& figure : json_members(member)) {
      std::string_view value = figure.value;
      if (value == "null") { value = figure_of(by_itself, figure.name); }
      if (value == "null") { value = figure_of(by_leader, figure.name); }
      object.raw(figure.name, value);
    }
    for (const std::string_view name : {"phase", "bucket"}) {
      if (const std::string_view value = own_figure(node, name, own, others); value != "null") {
        object.raw(name, value);
      }
    }
    object.end();
  }
  elements.end();
  return json;
}

}  // namespace

asio::awaitable<std::vector<std::string>> ask_members(std::shared_ptr<NetThread> thread, NodeStatus status,
                                                      std::vector<Field> credentials) {
  const MemberRequest request{"GET", "/v1/cluster", std::move(credentials), kFiguresTimeout};
  std::vector<MemberResponse> responses = co_await request_members(thread, status, request);
  std::vector<std::string> bodies;
  for (MemberResponse& response : responses) {
    if (response.is_object()) { bodies.push_back(std::move(response.body)); }
  }
  co_return bodies;
}

std::string with_member_figures(const std::string& own, const std::vector<std::string>& others) {
  std::string json;
  JsonObject object(json);
  for (const JsonMember& part : json_members(own)) {
    if (part.name == "members") {
      object.raw(part.name, completed_members(own, others));
    } else {
      object.raw(part.name, part.value);
    }
  }
  object.end();
  return json + '\n';
}

}  // namespace weir::broker::http
