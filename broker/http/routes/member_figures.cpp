#include "broker/http/routes/member_figures.hpp"

#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <chrono>
#include <exception>
#include <utility>

#include "broker/http/routes/member_call.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/runtime/signal.hpp"
#include "broker/service/write/json_check.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;
namespace beast = boost::beast;

namespace {

/// A running member responds from memory. The client waits this long for one that hangs.
constexpr std::chrono::seconds kFiguresTimeout{1};
/// Far more than the response has.
constexpr std::size_t kFiguresDepthMax = 16;

/// The calls of one request.
struct FiguresRound {
  explicit FiguresRound(asio::io_context& net) : finished(net.get_executor()) {}
  std::vector<std::string> bodies;
  std::size_t in_flight = 0;
  Signal finished;
};

asio::awaitable<void> ask_for_figures(std::shared_ptr<NetThread> thread, WebAddress address,
                                      std::vector<Field> credentials, std::shared_ptr<FiguresRound> round) {
  const auto call = std::make_shared<MemberCall>(thread->net());
  const auto unreached = co_await MemberCall::connect(call, address, thread);
  if (unreached) { co_return; }
  call->end_after(kFiguresTimeout);
  beast::http::request<beast::http::empty_body> request(beast::http::verb::get, "/v1/cluster", 11);
  request.set("host", address.endpoint.text());
  request.set("connection", "close");
  for (const Field& field : credentials) { request.set(field.name, field.value); }
  const auto [unsent, sent] =
      co_await beast::http::async_write(call->stream(), request, asio::as_tuple(asio::use_awaitable));
  if (unsent) { co_return; }
  beast::flat_buffer buffer;
  beast::http::response<beast::http::string_body> response;
  const auto [cut, received] =
      co_await beast::http::async_read(call->stream(), buffer, response, asio::as_tuple(asio::use_awaitable));
  if (cut || response.result_int() != 200) { co_return; }
  std::string& body = response.body();
  if (body.starts_with('{') && check_json(body, kFiguresDepthMax)) { round->bodies.push_back(std::move(body)); }
}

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

/// What `node` says of its bucket. "null" if it has none, or has not responded.
std::string_view bucket_of(std::string_view node, const std::string& own, const std::vector<std::string>& others) {
  const auto body = std::ranges::find(others, node, [](const std::string& other) { return figure_of(other, "node"); });
  if (body != others.end()) { return figure_of(*body, "bucket"); }
  return figure_of(own, "node") == node ? figure_of(own, "bucket") : "null";
}

std::string completed_members(const std::string& own, const std::vector<std::string>& others) {
  const std::string_view leader = figure_of(own, "leader");
  std::string json = "[";
  for (const std::string_view member : json_elements(figure_of(own, "members"))) {
    if (json.size() > 1) { json += ','; }
    const std::string_view node = figure_of(member, "node");
    const std::string_view by_itself = report_on(others, node, node);
    const std::string_view by_leader = report_on(others, leader, node);
    JsonObject object(json);
    for (const JsonMember& figure : json_members(member)) {
      std::string_view value = figure.value;
      if (value == "null") { value = figure_of(by_itself, figure.name); }
      if (value == "null") { value = figure_of(by_leader, figure.name); }
      object.raw(figure.name, value);
    }
    if (const std::string_view bucket = bucket_of(node, own, others); bucket != "null") {
      object.raw("bucket", bucket);
    }
    object.end();
  }
  return json + ']';
}

}  // namespace

asio::awaitable<std::vector<std::string>> ask_members(std::shared_ptr<NetThread> thread, NodeStatus status,
                                                      std::vector<Field> credentials) {
  const auto round = std::make_shared<FiguresRound>(thread->net());
  const auto count_down = [round](const std::exception_ptr& failure) {
    // As in a session, only failed allocations throw.
    if (failure) { std::rethrow_exception(failure); }
    --round->in_flight;
    round->finished.notify();
  };
  for (const MemberStatus& member : status.members) {
    const auto address = member_address(status, member, own_scheme(*thread));
    if (member.node == status.node || member.connected == false || member.is_foreign || !address) { continue; }
    ++round->in_flight;
    asio::co_spawn(thread->net(), ask_for_figures(thread, *address, credentials, round), count_down);
  }
  while (round->in_flight > 0) { co_await round->finished.wait(); }
  co_return std::move(round->bodies);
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
