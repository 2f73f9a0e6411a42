// The frames of subprotocol weir.json.v1 (docs/api.md): reads the client's, writes the server's. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "broker/http/api/batch_request.hpp"
#include "broker/http/api/event_json.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/service/limits.hpp"
#include "broker/service/read/delivery.hpp"
#include "wire/client_message.hpp"
#include "wire/outcome.hpp"

namespace weir::broker::http {

struct WsSubscribe {
  std::uint64_t sid = 0;
  ReadQuery plan;
  std::optional<std::uint64_t> credit;  ///< none: only the client's queue limits it
  std::optional<std::uint64_t> rid = {};
  bool is_in_url = false;
};
struct WsCredit {
  std::uint64_t sid = 0;
  std::uint64_t count = 0;
  std::optional<std::uint64_t> rid = {};
};
/// What the response to a publish needs to know of it.
struct WsReceipt {
  std::optional<std::uint64_t> rid;
  Retry retry = Retry::unsafe;
};
struct WsPublish {
  WsReceipt receipt;
  EventInput event;  ///< points into the message
  std::optional<Offset> expected;
  std::optional<std::uint16_t> expected_partition = {};
  std::optional<std::uint64_t> hold_ttl_ms = {};  ///< set if the socket is to hold the key
};
/// A commit, a renewal or a nack: what `change` says.
struct WsCommit {
  std::optional<std::uint64_t> rid;
  wire::GroupChange change;
  std::uint32_t timeout_ms = 0;
  std::optional<ClaimQuery> next = {};
};
struct WsClaim {
  std::optional<std::uint64_t> rid;
  ClaimQuery claim;
};
struct WsBatch {
  std::optional<std::uint64_t> rid;
  BatchRequest batch;
};
struct WsUnsubscribe {
  std::uint64_t sid = 0;
  std::optional<std::uint64_t> rid = {};
};
/// For clients that cannot see the pings of RFC 6455, such as web pages.
struct WsPing {
  std::optional<std::uint64_t> rid;
};
/// Names the token with whose rights the connection goes on.
struct WsAuth {
  std::optional<std::uint64_t> rid;
  std::string token;
};
/// An invalid request, or one that is not allowed. It is answered with an error frame, and the connection stays open.
struct WsRefused {
  std::optional<std::uint64_t> rid;
  std::optional<std::uint64_t> sid;
  Failure failure;
};
/// All that a client can ask for, in text or, with wire::PublishMessage, in a binary message.
using WsOperation = std::variant<WsSubscribe, WsCredit, WsPublish, WsCommit, WsClaim, WsBatch, WsUnsubscribe, WsAuth,
                                 WsPing, WsRefused, wire::PublishMessage>;

/// A message of a client, taken apart.
struct WsRequest {
  std::vector<JsonMember> members;  ///< without `op` and `rid`, which all messages have
  std::optional<std::uint64_t> rid;
  std::optional<std::uint64_t> sid;
  const HttpLimits& limits;
  const Lineage& lineage;
  std::uint64_t now_ms = 0;
  Inputs given = {};

  [[nodiscard]] WsRefused refuse(Failure failure) const { return {rid, sid, std::move(failure)}; }
};

struct WsMessageType {
  std::string_view op;
  std::string_view summary;
  InputList inputs;
  std::string_view example;  ///< its members after `op`
  /// Gets a frame whose inputs are read.
  WsOperation (*parse)(const WsRequest& frame);
  bool has_event = false;  ///< its other members are those of an event
};

/// All that a client can send.
[[nodiscard]] std::span<const WsMessageType> ws_message_types();

/// `now_ms`: for `from=1h`. `lineage`: for the cursors of commits.
[[nodiscard]] WsOperation parse_operation(std::string_view frame, const HttpLimits& limits, std::uint64_t now_ms,
                                          const Lineage& lineage = {});
/// Publishes this event, whose topic is not checked yet. `expected`: the topic's next offset, if that matters.
[[nodiscard]] WsOperation publish_of(EventInput&& event, std::optional<std::uint64_t> rid,
                                     std::optional<Offset> expected);
[[nodiscard]] std::string subscribed_frame(std::uint64_t sid, std::string_view cursor, std::string_view node);
void append_event_frame(std::string& out, std::uint64_t sid, const ReadEvent& event, const EventShape& shape);
/// `event`: the event as append_event_json() writes it.
void append_event_frame(std::string& out, std::uint64_t sid, std::string_view event);
/// `members`: from caught_up_members() or a similar function.
[[nodiscard]] std::string control_frame(std::string_view op, std::optional<std::uint64_t> sid,
                                        std::string_view members);
[[nodiscard]] std::string ack_frame(const WsReceipt& operation, const wire::Outcome& outcome, std::string_view epoch);
[[nodiscard]] std::string ack_frame(const WsCommit& operation, const wire::Outcome& outcome, std::string_view epoch);
[[nodiscard]] std::string ack_frame(const WsBatch& operation, const wire::Outcome& outcome, std::string_view epoch);
[[nodiscard]] std::string ack_frame(std::optional<std::uint64_t> rid);
[[nodiscard]] std::string error_frame(std::optional<std::uint64_t> rid, std::optional<std::uint64_t> sid,
                                      const Failure& failure);

}  // namespace weir::broker::http
