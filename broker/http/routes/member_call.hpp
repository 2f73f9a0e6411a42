// A connection to the HTTP port of another member, which ends if the member is too slow. Runs on the net thread that
// made it. Coroutines that use it share it.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/system/error_code.hpp>
#include <chrono>
#include <memory>
#include <vector>

#include "broker/http/message/request.hpp"
#include "broker/http/routes/member_address.hpp"
#include "broker/runtime/web_address.hpp"
#include "broker/service/thread/net_thread.hpp"
#include "tls/stream.hpp"

namespace weir::broker::http {

/// Beast throws at a longer name or value of a header. No valid token is that long.
inline constexpr std::size_t kMemberFieldBytesMax = 65'000;

/// Of this node's own port.
[[nodiscard]] Scheme own_scheme(const NetThread& thread);
/// The header that sends the request's token on to a member, whether it came in a header or in a cookie.
[[nodiscard]] std::vector<Field> credentials_of(const Request& request);

class MemberCall : public std::enable_shared_from_this<MemberCall> {
 public:
  using Code = boost::system::error_code;

  explicit MemberCall(boost::asio::io_context& net);

  /// Returns what went wrong, if anything did. The limit of time for this stays in force until end_after() or
  /// lift_limit().
  [[nodiscard]] static boost::asio::awaitable<Code> connect(std::shared_ptr<MemberCall> call, WebAddress member,
                                                            std::shared_ptr<NetThread> thread);

  [[nodiscard]] tls::Stream& stream() { return stream_; }
  /// Ends the connection after this time, unless another limit is set before.
  void end_after(std::chrono::milliseconds time);
  void lift_limit();
  void end();
  /// Whether a limit of time has ended the connection.
  [[nodiscard]] bool was_too_slow() const { return was_too_slow_; }

 private:
  tls::Stream stream_;
  boost::asio::steady_timer limit_;
  bool has_ended_ = false;
  bool was_too_slow_ = false;
};

}  // namespace weir::broker::http
