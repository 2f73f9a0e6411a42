#include "broker/http/routes/leader_route.hpp"

#include <algorithm>
#include <array>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <chrono>
#include <string>
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/routes/member_call.hpp"
#include "broker/runtime/web_address.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;
namespace beast = boost::beast;

namespace {

/// A little longer than any request may wait there.
constexpr std::chrono::milliseconds kAnswerTimeout{kTimeoutMsMax + 5'000};

using Asked = beast::http::request<beast::http::string_body>;
using Told = beast::http::response<beast::http::string_body>;

std::string leader_address(const NodeStatus& status) {
  const auto leader = std::ranges::find_if(
      status.members, [&status](const MemberStatus& member) { return member.name == status.leader; });
  return leader == status.members.end() ? std::string{} : leader->http_address;
}

Response redirect_to(const std::string& address, const Request& request, const NodeStatus& status) {
  Response response{.status = 307};
  response.add_header("Location", web_url(address) + request.target()).add_header("Weir-Node", node_header(status));
  return response;
}

/// Copies the request without headers that belong to its own connection, and without Origin and Cookie, which were
/// checked here.
Asked handed_on(const Request& request, const std::string& address, const std::string& node) {
  constexpr std::array<std::string_view, 9> kOwn = {"host",   "connection", "content-length", "transfer-encoding",
                                                    "expect", "upgrade",    "keep-alive",     "origin",
                                                    "cookie"};
  Asked asked;
  asked.method_string(request.method_text);
  asked.target(request.target());
  asked.version(11);
  for (const Field& field : request.fields) {
    const bool fits = std::max(field.name.size(), field.value.size()) <= kMemberFieldBytesMax;
    if (fits && std::ranges::find(kOwn, field.name) == kOwn.end()) { asked.insert(field.name, field.value); }
  }
  for (const Field& field : credentials_of(request)) { asked.set(field.name, field.value); }
  asked.set("host", address);
  asked.set(kForwardedBy, node);
  asked.set("connection", "close");
  asked.body() = request.body;
  asked.prepare_payload();
  return asked;
}

Response as_response(const Told& told, const NodeStatus& status) {
  Response response{
      .status = told.result_int(), .content_type = std::string(told["content-type"]), .body = told.body()};
  for (const auto& field : told) {
    const std::string name = to_lower(field.name_string());
    const bool passes = (name.starts_with("weir-") && name != "weir-node" && name != "weir-request-id") ||
                        name == "retry-after" || name == "allow" || name == "www-authenticate";
    if (passes) { response.add_header(field.name_string(), field.value()); }
  }
  response.add_header("Weir-Node", node_header(status));
  return response;
}

asio::awaitable<std::optional<Told>> ask(std::shared_ptr<MemberCall> call, Asked asked) {
  call->end_after(kAnswerTimeout);
  const auto [unsent, sent] =
      co_await beast::http::async_write(call->stream(), asked, asio::as_tuple(asio::use_awaitable));
  if (unsent) { co_return std::nullopt; }
  beast::flat_buffer buffer;
  Told told;
  const auto [cut, read] =
      co_await beast::http::async_read(call->stream(), buffer, told, asio::as_tuple(asio::use_awaitable));
  if (cut) { co_return std::nullopt; }
  co_return told;
}

}  // namespace

asio::awaitable<std::optional<Response>> redirect_to_leader(std::shared_ptr<NetThread> thread, SharedRequest request) {
  const auto status = co_await thread->status();
  const std::string address = leader_address(*status);
  if (address.empty() || status->leader == status->name) { co_return std::nullopt; }
  co_return redirect_to(address, *request, *status);
}

asio::awaitable<std::optional<Response>> pass_to_leader(std::shared_ptr<NetThread> thread, SharedRequest request,
                                                        NodeStatus status) {
  if (status.role == raft::Role::leader) { co_return std::nullopt; }
  const std::string address = leader_address(status);
  if (address.empty() || request->field(kForwardedBy)) {
    co_return to_response(no_leader("only the leader can do this, and none is known on " + status.name));
  }
  const auto member = std::ranges::find(status.members, *status.leader, &MemberStatus::name);
  const auto leader = member_address(status, *member, own_scheme(*thread));
  // The client may have a way to it, and knows whom it trusts.
  if (!leader) { co_return redirect_to(address, *request, status); }
  const auto call = std::make_shared<MemberCall>(thread->net());
  const auto unreached = co_await MemberCall::connect(call, *leader, thread);
  if (unreached) { co_return redirect_to(address, *request, status); }
  const auto told = co_await ask(call, handed_on(*request, leader->endpoint.text(), status.name));
  if (told) { co_return as_response(*told, status); }
  co_return to_response(
      Problem{.status = 504,
              .type = "outcome-unknown",
              .title = "Outcome unknown",
              .detail = "the leader, " + *status.leader + ", did not answer; see GET /v1/cluster for the outcome"});
}

}  // namespace weir::broker::http
