// One request to the HTTP port of another member, with a small response. Runs on the connection's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/ports/status.hpp"
#include "broker/http/message/request.hpp"
#include "broker/service/thread/net_thread.hpp"

namespace weir::broker::http {

struct MemberRequest {
  std::string method;
  std::string target;
  std::vector<Field> credentials;
  std::chrono::seconds timeout;
  std::string only = {};  ///< the name of the one member to ask; empty: all others
};

struct MemberResponse {
  std::string node;
  unsigned status = 0;  ///< 0: it has not responded
  std::string body = {};

  /// Whether it is a 200 with a JSON object.
  [[nodiscard]] bool is_object() const;
};

/// Asks the members at once, and returns one response for each.
[[nodiscard]] boost::asio::awaitable<std::vector<MemberResponse>> request_members(std::shared_ptr<NetThread> thread,
                                                                                  NodeStatus status,
                                                                                  MemberRequest request);

}  // namespace weir::broker::http
