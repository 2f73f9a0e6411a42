#include "broker/http/routes/member_call.hpp"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <functional>
#include <string>

#include "broker/http/message/bearer.hpp"
#include "broker/runtime/member_names.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

/// A member that is running accepts a connection at once.
constexpr std::chrono::seconds kMemberConnectTimeout{2};
/// The system's resolver asks the second name server after 5 s.
constexpr std::chrono::seconds kMemberLookupTimeout{7};

}  // namespace

Scheme own_scheme(const NetThread& thread) {
  return thread.encryption().clients ? Scheme::https : Scheme::http;
}

std::vector<Field> credentials_of(const Request& request) {
  const std::string token = token_in(request);
  if (token.empty() || token.size() > kMemberFieldBytesMax) { return {}; }
  return {{.name = "authorization", .value = "Bearer " + token}};
}

MemberCall::MemberCall(asio::io_context& net) : stream_(asio::ip::tcp::socket(net)), limit_(net) {}

asio::awaitable<MemberCall::Code> MemberCall::connect(std::shared_ptr<MemberCall> call, WebAddress member,
                                                      std::shared_ptr<NetThread> thread) {
  call->end_after(kMemberLookupTimeout);
  const std::function<bool()> is_wanted = [call] { return !call->has_ended_; };
  const auto found = co_await resolve_member(member.endpoint, is_wanted);
  // Connecting would open the socket again.
  if (call->has_ended_) { co_return Code(asio::error::operation_aborted); }
  if (!found) { co_return Code(asio::error::host_not_found); }
  call->end_after(kMemberConnectTimeout);
  const auto [refused, endpoint] =
      co_await asio::async_connect(call->stream_.socket(), *found, asio::as_tuple(asio::use_awaitable));
  if (refused || member.scheme == Scheme::http) { co_return refused; }
  call->stream_.encrypt_as_client(thread->member_trust(), member.endpoint.host);
  const auto [strange] = co_await call->stream_.async_handshake(asio::as_tuple(asio::use_awaitable));
  co_return strange;
}

void MemberCall::end_after(std::chrono::milliseconds time) {
  limit_.expires_after(time);
  limit_.async_wait([weak = weak_from_this()](const Code& code) {
    const auto late = weak.lock();
    if (code || !late || late->limit_.expiry() > std::chrono::steady_clock::now()) { return; }
    late->was_too_slow_ = true;
    late->end();
  });
}

void MemberCall::lift_limit() {
  // A wait that has just ended sees by this that it no longer counts.
  limit_.expires_at(std::chrono::steady_clock::time_point::max());
}

void MemberCall::end() {
  has_ended_ = true;
  lift_limit();
  Code ignored;
  stream_.socket().close(ignored);
}

}  // namespace weir::broker::http
