// What a route consists of. A source of this directory defines the Operation, and a row of route_table.cpp gives it its
// method, path and right. Values only: no thread rule.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/connection/connection.hpp"
#include "broker/http/message/request.hpp"
#include "broker/http/message/response.hpp"
#include "wire/token.hpp"

namespace weir::broker::http {

using SharedRequest = std::shared_ptr<const Request>;
using Answer = boost::asio::awaitable<Response>;

/// Who reads an operation's inputs.
enum class Reading : std::uint8_t {
  strict = 1,  ///< the session, into Request::inputs. The handler runs only if they are valid.
  lenient,     ///< the same, but unknown parameters are ignored, such as those that defeat caches
  by_handler,  ///< as something must be decided first, or the body may be too long for the net thread
};

struct Operation {
  /// A coroutine on the connection's net thread. `name`: what the path has in place of its placeholder, decoded.
  Answer (*handle)(std::shared_ptr<Connection> connection, SharedRequest request, std::string name);
  InputList inputs = {};
  Reading reading = Reading::strict;
  /// An operation as OpenAPI has it, without what `inputs` say. `example` is one of a body made of those, `headers` (of
  /// its responses) are names in documents/components.inc, and `problems` are the statuses that not every route has.
  std::string_view description;
  /// The longest body, for a route that takes more than a few settings.
  std::size_t (*body_bytes_max)(const Request& request, const std::string& name, NetThread& thread) = nullptr;
};

/// What a caller's token must allow (service/access/rights.hpp). Publish to topic refer to the name in the path.
enum class Needs : std::uint8_t {
  admin = 0,
  nothing,  ///< open to everybody
  token,    ///< any valid one; the service or the handler authorizes the rest
  metrics,
  publish,
  subscribe,
  group,
  topic,
  revoke,
};
/// nullopt: no particular right is needed.
[[nodiscard]] std::optional<wire::Verb> verb_of(Needs needs);

/// What the session does for a route besides calling its handler. Combined with `|`.
using Traits = unsigned;
inline constexpr Traits kWithHead = 1U;       ///< serves HEAD as well as GET
inline constexpr Traits kByLeader = 2U;       ///< only the leader decides it, so `Prefer: redirect` applies
inline constexpr Traits kStoresEvents = 4U;   ///< its quota is taken before its body is decoded
inline constexpr Traits kReturnsEvents = 8U;  ///< like a GET, its response is withheld if the token has ended meanwhile
inline constexpr Traits kUpgrades = 16U;      ///< may become a WebSocket
inline constexpr Traits kHealthCheck = 32U;   ///< served beyond the limit of connections
inline constexpr Traits kReadsEvents = 64U;   ///< through open_read(), and so takes `consistency`
/// Reads other replicated state. Its inputs include `consistency` and `timeout`, and its handler calls confirm_read().
inline constexpr Traits kReadsState = 128U;
/// Also served without a token. Its handler then says no more than the status.
inline constexpr Traits kOpenStatus = 256U;
inline constexpr Traits kAudited = 512U;       ///< administrative, so the audit trail has a line for it
inline constexpr Traits kEndless = 1024U;      ///< its response goes on until the client leaves
inline constexpr Traits kHidesFilter = 2048U;  ///< its line in the audit trail lacks `key`, `header` and `source`
/// Takes a body. Every other route refuses one that says something, and its handler gets none.
inline constexpr Traits kReadsBody = 4096U;

/// The conditions and headers that a route honours, combined with `|`. It refuses all others with 400 (router.hpp).
using Conditions = unsigned;
inline constexpr Conditions kIfMatch = 1U;   ///< with an ETag
inline constexpr Conditions kIfExists = 2U;  ///< `If-Match: *`
inline constexpr Conditions kIfNoneMatch = 4U;
inline constexpr Conditions kExpect = 8U;  ///< `expect` and Weir-Expect
inline constexpr Conditions kDelay = 16U;  ///< `delay` of events, and Weir-Delay
inline constexpr Conditions kDryRun = 32U;
inline constexpr Conditions kEventFields = 64U;  ///< Weir-Id, Weir-Key, Weir-Source and Weir-H-*
inline constexpr Conditions kMarks = 128U;       ///< Weir-Ttl and Weir-Last
/// Weir-Offset, which marks a relayed event, as `weir push` sends it. Its other headers describe the original.
inline constexpr Conditions kRelayed = 256U;

struct Route {
  std::string_view name;  ///< the label in metrics, and the operationId
  Method method;
  std::string_view path;  ///< may have one placeholder: `/v1/groups/{group}/claim`
  Needs needs;
  const Operation* operation;
  Traits traits = 0;
  Conditions conditions = 0;

  [[nodiscard]] constexpr bool is(Traits trait) const { return (traits & trait) != 0; }
  [[nodiscard]] constexpr bool honours(Conditions condition) const { return (conditions & condition) != 0; }
  [[nodiscard]] constexpr bool takes(Method asked) const {
    return asked == method || (asked == Method::head && is(kWithHead));
  }
  [[nodiscard]] constexpr bool takes_name() const { return path.contains('{'); }
  /// The path before and after the placeholder.
  [[nodiscard]] constexpr std::string_view prefix() const { return path.substr(0, path.find('{')); }
  [[nodiscard]] constexpr std::string_view suffix() const {
    return takes_name() ? path.substr(path.find('}') + 1) : "";
  }
};

/// All routes. The first path that matches counts, and the rows of a path stand together. The last row is for OPTIONS,
/// on any path.
[[nodiscard]] std::span<const Route> route_table();
/// A row for each method of each path, for documents and tests that must not forget one.
[[nodiscard]] std::vector<Route> all_routes();

}  // namespace weir::broker::http
