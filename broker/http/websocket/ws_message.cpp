#include "broker/http/websocket/ws_message.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <ranges>
#include <utility>
#include <vector>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/event_input.hpp"
#include "broker/http/api/group_request.hpp"
#include "broker/http/api/publish_inputs.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/read/cursor.hpp"
#include "broker/service/write/json_check.hpp"
#include "values/json_slices.hpp"

namespace weir::broker::http {

namespace {

/// The levels above a payload in a batch: the frame, `publish` and the event.
constexpr std::size_t kLevelsAboveData = 3;

constexpr auto kCreditCount = in::number("n", {}, "256", "How many more events may be sent.").at(kInMessage).required();
constexpr auto kHold =
    in::flag("hold",
             "The key does not expire while this connection lives. Needs `key`, and a `ttl` of at least 5 seconds.")
        .at(kInMessage)
        .otherwise(false);
constexpr auto kAuthToken = in::text("token", "weir_ops_SECRET", "A stored token, or a JWT.").with(kSecret).required();

WsOperation parse_subscribe(const WsRequest& frame) {
  auto plan = subscription_of(frame.given, {}, {}, frame.limits, frame.now_ms);
  if (!plan) { return frame.refuse(std::move(plan.error())); }
  return WsSubscribe{*frame.sid, *std::move(plan), frame.given[in::kCredit], frame.rid};
}

WsOperation parse_pub(const WsRequest& frame) {
  static constexpr std::array kBesideTheEvent = {in::kExpected.name, kHold.name};
  auto parsed = event_from_members(frame.members, frame.limits, kBesideTheEvent);
  if (!parsed) { return frame.refuse(std::move(parsed.error())); }
  if (parsed->kind == LineKind::control) { return frame.refuse(bad_request("an event has 'data' or 'data_base64'")); }
  const auto expected = frame.given[in::kExpected].transform([](std::uint64_t next) { return Offset{next}; });
  const auto hold_ttl_ms = frame.given[kHold] ? held_ttl_ms(parsed->event.view()) : HoldTtl{};
  if (!hold_ttl_ms) { return frame.refuse(bad_request(hold_ttl_ms.error())); }
  WsOperation operation = publish_of(std::move(parsed->event), frame.rid, expected);
  if (auto* const publish = std::get_if<WsPublish>(&operation)) {
    if (expected) { publish->expected_partition = frame.given[in::kExpectedPartition]; }
    publish->hold_ttl_ms = *hold_ttl_ms;
  }
  return operation;
}

WsOperation parse_batch(const WsRequest& frame) {
  auto batch = batch_of(frame.given, frame.lineage, frame.limits);
  if (!batch) { return frame.refuse(std::move(batch.error())); }
  return WsBatch{frame.rid, *std::move(batch)};
}

std::string group_in(const WsRequest& frame) {
  return std::string(frame.given[in::kGroup]);
}

WsOperation parse_claim(const WsRequest& frame) {
  auto claim = claim_of(group_in(frame), frame.given, frame.lineage, frame.limits, frame.now_ms);
  if (!claim) { return frame.refuse(std::move(claim.error())); }
  return WsClaim{frame.rid, *std::move(claim)};
}

WsOperation lease_operation(const WsRequest& frame, AskedChange change) {
  if (!change) { return frame.refuse(std::move(change.error())); }
  auto next = next_of({*change}, frame.given, frame.limits);
  if (!next) { return frame.refuse(std::move(next.error())); }
  return WsCommit{frame.rid, *std::move(change), frame.limits.publish_timeout_ms, *std::move(next)};
}

constexpr WsMessageType kMessageTypes[] = {
    {"pub",
     "Publish an event",
     {in::kExpected.at(kInMessage), in::kExpectedPartition, kHold},
     R"("rid":9,"topic":"orders/new","id":"w-1","data":{"n":1})",
     parse_pub,
     true},
    {"sub", "Subscribe to topics and patterns", kReadInputs,
     R"("sid":1,"topic":"orders/**","from":"earliest","credit":256)", parse_subscribe},
    {"credit",
     "Allow more events",
     {in::kSid, kCreditCount},
     R"("sid":1,"n":256)",
     [](const WsRequest& frame) -> WsOperation { return WsCredit{*frame.sid, frame.given[kCreditCount], frame.rid}; }},
    {"unsub",
     "End a subscription",
     {in::kSid},
     R"("sid":1)",
     [](const WsRequest& frame) -> WsOperation { return WsUnsubscribe{*frame.sid, frame.rid}; }},
    {"batch", "Store events of several topics and commit groups, all or nothing", kBatchInputs,
     R"("rid":10,"publish":[{"topic":"invoices","data":{"n":1}}],"idempotency_key":"k")", parse_batch},
    {"claim", "Claim events of a group", kClaimInputs,
     R"("rid":15,"group":"shipping","topic":"orders/**","order":"key","max":10,"claim_id":"c-2")", parse_claim},
    {"commit", "Commit for a group", kCommitInputs, R"("rid":11,"group":"billing","cursor":"e22qpnbaw.1")",
     [](const WsRequest& frame) {
       return lease_operation(frame, commit_of(group_in(frame), frame.given, frame.lineage));
     }},
    {"renew", "Keep a group's lease alive", kRenewInputs, R"("rid":13,"group":"billing","lease":"L1","for":"30s")",
     [](const WsRequest& frame) { return lease_operation(frame, renewal_of(group_in(frame), frame.given)); }},
    {"nack", "Give the events of a lease back", kNackInputs,
     R"("rid":14,"group":"billing","lease":"L1","delay":"5s","reason":"no price")",
     [](const WsRequest& frame) { return lease_operation(frame, nack_of(group_in(frame), frame.given)); }},
    {"ping",
     "Ask for an ack, to see that the broker responds",
     {},
     R"("rid":16)",
     [](const WsRequest& frame) -> WsOperation { return WsPing{frame.rid}; }},
    {"auth",
     "Continue with the rights of this token",
     {kAuthToken},
     R"("rid":12,"token":"weir_ops_SECRET")",
     [](const WsRequest& frame) -> WsOperation { return WsAuth{frame.rid, std::string(frame.given[kAuthToken])}; }},
};

std::string known_ops() {
  return in_words(kMessageTypes | std::views::transform(&WsMessageType::op) | std::ranges::to<std::vector>(), " and ");
}

/// A `rid` or `sid` is only repeated, so it may have all 64 bits.
std::optional<std::uint64_t> parse_id(std::string_view text) {
  std::uint64_t id = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), id);
  return error == std::errc{} && end == text.end() ? std::optional(id) : std::nullopt;
}

/// Refuses a frame that is not valid JSON, with the `rid` and `sid` that can be read of it. If the ends of its values
/// cannot all be found, they may still be among its first members.
WsRefused refuse_invalid(std::string_view text, values::InputError fault) {
  WsRefused refused{{}, {}, invalid_json(text, std::move(fault))};
  for (const std::size_t count_max : {64U, 3U, 2U, 1U}) {
    const auto members = values::json_members(text, count_max);
    if (!members) { continue; }
    for (const auto& [name, value] : *members) {
      const bool may_be_cut = value.end() == text.end();
      if (name == "rid" && !may_be_cut) { refused.rid = parse_id(value); }
      if (name == "sid" && !may_be_cut) { refused.sid = parse_id(value); }
    }
    break;
  }
  return refused;
}

/// Takes `op` and `rid` out of the members, and returns the first.
std::expected<std::string, Failure> take_envelope(WsRequest& frame) {
  std::string_view op = "null";
  std::string_view invalid;
  for (const auto& [name, value] : frame.members) {
    if (name == "op") { op = value; }
    if ((name != "rid" && name != "sid") || json_kind(value) == JsonKind::null) { continue; }
    auto& id = name == "rid" ? frame.rid : frame.sid;
    id = parse_id(value);
    if (!id) { invalid = name; }
  }
  if (!invalid.empty()) { return invalid_value(invalid, "a whole number from 0 to 2^64 - 1"); }
  if (json_kind(op) == JsonKind::null) { return missing_value(in::text("op", "sub", {})); }
  if (json_kind(op) != JsonKind::string) { return invalid_value("op", "a string"); }
  std::erase_if(frame.members, [](const JsonMember& member) { return member.name == "op" || member.name == "rid"; });
  return json_unquoted(op);
}

}  // namespace

WsOperation publish_of(EventInput&& event, std::optional<std::uint64_t> rid, std::optional<Offset> expected) {
  if (auto checked = check_topic(event.topic); !checked) {
    return WsRefused{rid, {}, bad_request(std::move(checked.error()))};
  }
  const Retry retry = event.id.empty() ? Retry::unsafe : Retry::safe;
  return WsOperation(std::in_place_type<WsPublish>, WsReceipt{.rid = rid, .retry = retry}, std::move(event), expected);
}

std::span<const WsMessageType> ws_message_types() {
  return kMessageTypes;
}

WsOperation parse_operation(std::string_view frame_text, const HttpLimits& limits, std::uint64_t now_ms,
                            const Lineage& lineage) {
  auto members = usual_members(frame_text, limits.json_depth_max + 1);
  const auto shallow =
      members ? std::expected<void, values::InputError>() : check_json(frame_text, limits.json_depth_max + 1);
  if (!shallow) {
    // Only a batch may be deeper.
    auto deep = check_json(frame_text, limits.json_depth_max + kLevelsAboveData);
    if (!deep) { return refuse_invalid(frame_text, std::move(deep.error())); }
  }
  if (json_kind(frame_text) != JsonKind::object) {
    return WsRefused{{}, {}, bad_request("a frame must be one JSON object")};
  }
  WsRequest frame{members ? *std::move(members) : json_members(frame_text), {}, {}, limits, lineage, now_ms};
  const auto op = take_envelope(frame);
  if (!op) { return frame.refuse(op.error()); }
  const auto* const type = std::ranges::find(kMessageTypes, *op, &WsMessageType::op);
  if (type == std::end(kMessageTypes)) {
    return frame.refuse(bad_request({values::Reason::unknown_op, "unknown op; this version knows " + known_ops()}));
  }
  if (type->has_event && !shallow) { return frame.refuse(bad_request(shallow.error())); }
  Decision read = frame.given.read_members(type->inputs, frame.members, kInMessage,
                                           type->has_event ? Unknown::ignored : Unknown::refused);
  return read ? type->parse(frame) : frame.refuse(std::move(read.error()));
}

}  // namespace weir::broker::http
