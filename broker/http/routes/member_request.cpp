#include "broker/http/routes/member_request.hpp"

#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <utility>

#include "broker/http/routes/leader_route.hpp"
#include "broker/http/routes/member_call.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/runtime/signal.hpp"
#include "broker/service/write/json_check.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;
namespace beast = boost::beast;

namespace {

/// Far more than any of these responses has.
constexpr std::size_t kMemberResponseDepthMax = 16;

/// The calls of one request.
struct MemberRound {
  MemberRound(asio::io_context& net, MemberRequest asked, std::string asking)
      : request(std::move(asked)), node(std::move(asking)), finished(net.get_executor()) {}
  MemberRequest request;
  std::string node;
  std::vector<MemberResponse> responses;
  std::size_t in_flight = 0;
  Signal finished;
};

asio::awaitable<void> exchange_with(std::shared_ptr<NetThread> thread, WebAddress address,
                                    std::shared_ptr<MemberRound> round, std::size_t number) {
  const auto call = std::make_shared<MemberCall>(thread->net());
  const auto unreached = co_await MemberCall::connect(call, address, thread);
  if (unreached) { co_return; }
  call->end_after(round->request.timeout);
  beast::http::request<beast::http::empty_body> request;
  request.method_string(round->request.method);
  request.target(round->request.target);
  request.set("host", address.endpoint.text());
  request.set("connection", "close");
  request.set(kForwardedBy, round->node);
  for (const Field& field : round->request.credentials) { request.set(field.name, field.value); }
  const auto [unsent, sent] = co_await beast::http::async_write(call->stream(), request, kAwait);
  if (unsent) { co_return; }
  beast::flat_buffer buffer;
  beast::http::response<beast::http::string_body> response;
  const auto [cut, received] = co_await beast::http::async_read(call->stream(), buffer, response, kAwait);
  if (cut) { co_return; }
  round->responses[number].status = response.result_int();
  round->responses[number].body = std::move(response.body());
}

asio::awaitable<void> take_part(std::shared_ptr<NetThread> thread, WebAddress address,
                                std::shared_ptr<MemberRound> round, std::size_t number) {
  co_await exchange_with(thread, address, round, number);
  --round->in_flight;
  round->finished.notify();
}

}  // namespace

bool MemberResponse::is_object() const {
  return status == 200 && body.starts_with('{') && check_json(body, kMemberResponseDepthMax).has_value();
}

asio::awaitable<std::vector<MemberResponse>> request_members(std::shared_ptr<NetThread> thread, NodeStatus status,
                                                             MemberRequest request) {
  const auto round = std::make_shared<MemberRound>(thread->net(), request, status.name);
  for (const MemberStatus& member : status.members) {
    if (member.node == status.node || (!request.only.empty() && member.name != request.only)) { continue; }
    round->responses.push_back({.node = member.name});
    const auto address = member_address(status, member, own_scheme(*thread));
    if (member.connected == false || member.is_foreign || !address) { continue; }
    ++round->in_flight;
    spawn(thread->executor(), take_part(thread, *address, round, round->responses.size() - 1));
  }
  while (round->in_flight > 0) { co_await round->finished.wait(); }
  co_return std::move(round->responses);
}

}  // namespace weir::broker::http
