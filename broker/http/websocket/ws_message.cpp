#include "broker/http/websocket/ws_message.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/event_input.hpp"
#include "broker/http/api/group_request.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/read/cursor.hpp"
#include "broker/service/write/json_check.hpp"
#include "values/base64.hpp"
#include "values/json_slices.hpp"

namespace weir::broker::http {

namespace {

/// The levels above a payload in a batch: the frame, `publish` and the event.
constexpr std::size_t kLevelsAboveData = 3;

/// The members of a frame, and the numbers that its answer repeats.
struct Frame {
  std::vector<JsonMember> members;
  std::optional<std::uint64_t> rid;
  std::optional<std::uint64_t> sid;

  [[nodiscard]] std::optional<std::string_view> raw(std::string_view name) const {
    const auto found = std::ranges::find(members, name, &JsonMember::name);
    if (found == members.end() || json_kind(found->value) == JsonKind::null) { return std::nullopt; }
    return found->value;
  }
  [[nodiscard]] WsRefused refuse(Failure failure) const { return {rid, sid, std::move(failure)}; }
};

using Text = std::expected<std::optional<std::string>, std::string>;

Text text_of(const Frame& frame, std::string_view name) {
  const auto raw = frame.raw(name);
  if (!raw) { return std::nullopt; }
  if (json_kind(*raw) != JsonKind::string) { return std::unexpected("'" + std::string(name) + "' must be a string"); }
  return json_unquoted(*raw);
}

/// Accepts numbers as they are or, as in URLs, as text: `"from":42`, `"from":"earliest"`.
Text text_or_number(const Frame& frame, std::string_view name) {
  const auto raw = frame.raw(name);
  if (raw && json_kind(*raw) == JsonKind::number) { return std::string(*raw); }
  return text_of(frame, name);
}

/// Accepts a string, or an array of one or more. Empty if the member is missing.
std::expected<std::vector<std::string>, values::InputError> texts_of(const Frame& frame, const std::string& name,
                                                                     std::size_t bytes_max = SIZE_MAX) {
  std::vector<std::string> texts;
  const auto raw = frame.raw(name);
  if (!raw) { return texts; }
  const bool several = json_kind(*raw) == JsonKind::array;
  const auto elements = several ? json_elements(*raw) : std::vector<std::string_view>{*raw};
  for (const std::string_view element : elements) {
    if (json_kind(element) != JsonKind::string) {
      return std::unexpected("'" + name + "' must be a string or an array of them");
    }
    if (texts.emplace_back(json_unquoted(element)).size() > bytes_max) {
      return std::unexpected(
          values::over_limit("'" + name + "' has at most " + std::to_string(bytes_max) + " bytes, as in an event"));
    }
  }
  if (texts.empty()) { return std::unexpected("'" + name + "' is empty"); }
  return texts;
}

std::expected<void, values::InputError> only_members(const Frame& frame, std::string_view known) {
  for (const JsonMember& member : frame.members) {
    if (!known.contains(' ' + member.name + ' ')) {
      return std::unexpected(values::unknown_member(member.name, "unknown member '" + member.name + "'"));
    }
  }
  return {};
}

std::expected<void, std::string> take_range(ReadQuery& plan, const Frame& frame, std::uint64_t now_ms) {
  const auto from = text_or_number(frame, "from");
  if (!from) { return std::unexpected(from.error()); }
  if (*from) {
    auto parsed = parse_from(**from, now_ms);
    if (!parsed) { return std::unexpected(std::move(parsed.error())); }
    plan.from = std::move(*parsed);
  }
  const auto until = text_or_number(frame, "until");
  if (!until) { return std::unexpected(until.error()); }
  if (*until) {
    auto parsed = parse_until(**until, now_ms);
    if (!parsed) { return std::unexpected(std::move(parsed.error())); }
    plan.until = std::move(*parsed);
  }
  return check_range(plan.from, plan.until, *plan.selector);
}

std::expected<FilterTerms, values::InputError> filter_terms_in(const Frame& frame) {
  auto keys = texts_of(frame, "key", kKeyBytesMax);
  const auto encoded_keys = texts_of(frame, "key_base64", 2 * kKeyBytesMax);
  if (!keys || !encoded_keys) { return std::unexpected(keys ? encoded_keys.error() : keys.error()); }
  for (const std::string& encoded : *encoded_keys) {
    auto key = values::decode_base64(encoded);
    if (!key) { return std::unexpected("'key_base64' must be base64"); }
    keys->push_back(*std::move(key));
  }
  auto headers = texts_of(frame, "header", kKeptHeaderBytesMax + 1);  // with the colon
  auto sources = texts_of(frame, "source", kSourceBytesMax);
  if (!headers || !sources) { return std::unexpected(headers ? sources.error() : headers.error()); }
  return FilterTerms{.keys = *std::move(keys), .headers = *std::move(headers), .sources = *std::move(sources)};
}

std::expected<void, values::InputError> take_choices(WsSubscribe& subscribe, const Frame& frame) {
  ReadQuery& plan = subscribe.plan;
  const auto terms = filter_terms_in(frame);
  if (!terms) { return std::unexpected(terms.error()); }
  if (auto taken = take_filter(plan, *terms); !taken) { return taken; }
  const auto data = text_of(frame, "data");
  if (!data) { return std::unexpected(data.error()); }
  if (*data && **data != "base64") { return std::unexpected("'data' can only be base64"); }
  if (*data) { plan.data = DataForm::base64; }
  const auto consistency_text = text_of(frame, "consistency");
  if (!consistency_text) { return std::unexpected(consistency_text.error()); }
  const auto consistency = parse_consistency(consistency_text->value_or("linear"));
  if (!consistency) { return std::unexpected(consistency.error().detail); }
  plan.consistency = *consistency;
  const std::string_view removals = frame.raw("removals").value_or("false");
  if (json_kind(removals) != JsonKind::boolean) { return std::unexpected("'removals' must be true or false"); }
  if (removals == "true") { plan.removals = Removals::followed; }
  if (const auto raw = frame.raw("credit")) {
    subscribe.credit = json_unsigned(*raw);
    if (!subscribe.credit) { return std::unexpected("'credit' must be a whole number"); }
  }
  if (const auto raw = frame.raw("limit")) {
    const auto limit = json_unsigned(*raw);
    if (!limit || *limit == 0) { return std::unexpected("'limit' must be a whole number above 0"); }
    plan.limit = *limit;
  }
  return {};
}

WsOperation parse_subscribe(const Frame& frame, const HttpLimits& limits, std::uint64_t now_ms) {
  if (!frame.sid) { return frame.refuse(bad_request("sub needs a 'sid' of your choice: a whole number")); }
  auto known = only_members(
      frame,
      " op sid rid topic partition from until key key_base64 header source data credit limit removals consistency ");
  if (!known) { return frame.refuse(bad_request(std::move(known.error()))); }
  const auto topics = texts_of(frame, "topic");
  if (!topics || topics->empty()) { return frame.refuse(bad_request(topics ? "'topic' is missing" : topics.error())); }
  auto selector = parse_selector({topics->begin(), topics->end()});
  if (!selector) { return frame.refuse(bad_request(std::move(selector.error()))); }
  WsSubscribe subscribe{*frame.sid, websocket_plan(limits), std::nullopt, frame.rid};
  subscribe.plan.selector = std::move(*selector);
  std::expected<void, values::InputError> taken;
  if (const auto partition = frame.raw("partition")) { taken = take_partition(subscribe.plan, *partition); }
  if (taken) { taken = take_range(subscribe.plan, frame, now_ms); }
  if (taken) { taken = take_choices(subscribe, frame); }
  if (!taken) { return frame.refuse(bad_request(std::move(taken.error()))); }
  return subscribe;
}

WsOperation parse_pub(const Frame& frame, const HttpLimits& limits) {
  static constexpr std::array<std::string_view, 4> kOfTheFrame = {"op", "rid", "expect", "hold"};
  auto parsed = event_from_members(frame.members, limits, kOfTheFrame);
  if (!parsed) { return frame.refuse(std::move(parsed.error())); }
  if (parsed->kind == LineKind::control) { return frame.refuse(bad_request("an event has 'data' or 'data_base64'")); }
  std::optional<Offset> expected;
  if (const auto expect = frame.raw("expect")) {
    const auto next = json_unsigned(*expect);
    if (!next) { return frame.refuse(bad_request("'expect' must be an offset")); }
    expected = Offset{*next};
  }
  std::expected<std::optional<std::uint16_t>, std::string> partition;
  if (const auto raw = expected ? frame.raw("partition") : std::nullopt) { partition = parse_partition(*raw); }
  if (!partition) { return frame.refuse(bad_request(partition.error())); }
  const auto hold = frame.raw("hold");
  const auto hold_ttl_ms = hold ? parse_hold(*hold, parsed->event.view()) : HoldTtl{};
  if (!hold_ttl_ms) { return frame.refuse(bad_request(hold_ttl_ms.error())); }
  WsOperation operation = publish_of(std::move(parsed->event), frame.rid, expected);
  if (auto* const publish = std::get_if<WsPublish>(&operation)) {
    publish->expected_partition = *partition;
    publish->hold_ttl_ms = *hold_ttl_ms;
  }
  return operation;
}

/// The members with these names, which are strings or numbers.
std::expected<ClaimTexts, std::string> claim_members(const Frame& frame,
                                                     std::initializer_list<std::string_view> names) {
  ClaimTexts texts;
  for (const std::string_view name : names) {
    auto text = text_or_number(frame, name);
    if (!text) { return std::unexpected(std::move(text.error())); }
    if (*text) { texts.emplace(name, **std::move(text)); }
  }
  return texts;
}

std::expected<ClaimTexts, std::string> next_members(const Frame& frame) {
  return claim_members(frame, {"next", "next_lease", "claim_id", "max_bytes", "data"});
}

WsOperation parse_claim(const Frame& frame, const Lineage& lineage, const HttpLimits& limits, std::uint64_t now_ms) {
  const auto known =
      only_members(frame, " op rid group topic from order lanes max max_bytes lease wait claim_id data ");
  if (!known) { return frame.refuse(bad_request(known.error())); }
  auto texts = claim_members(
      frame, {"group", "from", "order", "lanes", "max", "max_bytes", "lease", "wait", "claim_id", "data"});
  const auto topics = texts_of(frame, "topic");
  if (!texts || !topics) {
    return frame.refuse(bad_request(texts ? topics.error() : values::InputError(texts.error())));
  }
  auto claim = claim_of((*texts)["group"], *topics, *texts, lineage, limits, now_ms);
  if (!claim) { return frame.refuse(std::move(claim.error())); }
  return WsClaim{frame.rid, *std::move(claim)};
}

WsOperation parse_commit(const Frame& frame, const Lineage& lineage, const HttpLimits& limits) {
  const auto known = only_members(frame, " op rid group cursor lease next next_lease claim_id max_bytes data ");
  if (!known) { return frame.refuse(bad_request(known.error())); }
  auto group = text_of(frame, "group");
  const auto cursor = text_of(frame, "cursor");
  const auto lease = text_of(frame, "lease");
  if (!group || !cursor || !lease) {
    return frame.refuse(bad_request("'group', 'cursor' and 'lease' must be strings"));
  }
  if (!*group || !*cursor) { return frame.refuse(bad_request("commit needs 'group' and 'cursor'")); }
  if (auto checked = check_group(**group); !checked) { return frame.refuse(bad_request(std::move(checked.error()))); }
  auto change = commit_of(*std::move(*group), **cursor, lease->value_or(""), lineage);
  if (!change) { return frame.refuse(std::move(change.error())); }
  const auto texts = next_members(frame);
  if (!texts) { return frame.refuse(bad_request(texts.error())); }
  auto next = next_of({*change}, *texts, limits);
  if (!next) { return frame.refuse(std::move(next.error())); }
  return WsCommit{frame.rid, *std::move(change), limits.publish_timeout_ms, *std::move(next)};
}

/// For the frames `renew` and `nack`, which are about a lease.
WsOperation parse_lease(const Frame& frame, std::string_view op, const HttpLimits& limits) {
  const bool renews = op == "renew";
  const auto known =
      only_members(frame, renews ? " op rid group lease for " : " op rid group lease delay reason count ");
  if (!known) { return frame.refuse(bad_request(known.error())); }
  std::map<std::string_view, std::string> texts;
  for (const std::string_view name : {"group", "lease", "for", "delay", "reason"}) {
    auto text = text_of(frame, name);
    if (!text) { return frame.refuse(bad_request(std::move(text.error()))); }
    texts[name] = text->value_or("");
  }
  if (const auto count = frame.raw("count")) {
    const JsonKind kind = json_kind(*count);
    if (kind != JsonKind::string && kind != JsonKind::boolean) {
      return frame.refuse(bad_request("'count' must be true or false"));
    }
    texts["count"] = kind == JsonKind::string ? json_unquoted(*count) : std::string(*count);
  }
  if (const auto valid = check_group(texts["group"]); !valid) { return frame.refuse(bad_request(valid.error())); }
  auto change = renews ? renewal_of(texts["group"], texts["lease"], texts["for"])
                       : nack_of(texts["group"], texts["lease"], texts["delay"], texts["reason"], texts["count"]);
  if (!change) { return frame.refuse(std::move(change.error())); }
  return WsCommit{frame.rid, *std::move(change), limits.publish_timeout_ms};
}

WsOperation parse_batch(const Frame& frame, const Lineage& lineage, const HttpLimits& limits) {
  const auto known =
      only_members(frame, " op rid publish commit expect idempotency_key next next_lease claim_id max_bytes data ");
  if (!known) { return frame.refuse(bad_request(known.error())); }
  auto key = text_of(frame, "idempotency_key");
  if (!key || key->value_or("").size() > limits.id_bytes_max) {
    return frame.refuse(bad_request(values::over_limit("'idempotency_key' must be a string of at most " +
                                                       std::to_string(limits.id_bytes_max) + " bytes")));
  }
  const auto next = next_members(frame);
  if (!next) { return frame.refuse(bad_request(next.error())); }
  auto batch = batch_of(frame.members, key->value_or(""), lineage, limits, {}, *next);
  if (!batch) { return frame.refuse(std::move(batch.error())); }
  return WsBatch{frame.rid, *std::move(batch)};
}

WsOperation parse_auth(const Frame& frame) {
  const auto known = only_members(frame, " op rid token ");
  if (!known) { return frame.refuse(bad_request(known.error())); }
  auto token = text_of(frame, "token");
  if (!token || !*token) { return frame.refuse(bad_request("auth needs 'token', a string")); }
  return WsAuth{frame.rid, **std::move(token)};
}

WsOperation parse_credit(const Frame& frame) {
  const auto count = json_unsigned(frame.raw("n").value_or(""));
  if (!frame.sid || !count) { return frame.refuse(bad_request("credit needs 'sid' and 'n', whole numbers")); }
  return WsCredit{*frame.sid, *count, frame.rid};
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
  WsRefused refused{{}, {}, bad_request(std::move(fault))};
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

std::expected<Frame, WsRefused> take_apart(std::string_view text, std::size_t depth_max) {
  if (auto checked = check_json(text, depth_max); !checked) {
    return std::unexpected(refuse_invalid(text, std::move(checked.error())));
  }
  if (json_kind(text) != JsonKind::object) {
    return std::unexpected(WsRefused{{}, {}, bad_request("a frame must be one JSON object")});
  }
  Frame frame{json_members(text), {}, {}};
  const auto rid = frame.raw("rid");
  const auto sid = frame.raw("sid");
  frame.rid = rid.and_then(parse_id);
  frame.sid = sid.and_then(parse_id);
  if ((rid && !frame.rid) || (sid && !frame.sid)) {
    const std::string name = rid && !frame.rid ? "rid" : "sid";
    return std::unexpected(frame.refuse(bad_request(name + " must be a whole number from 0 to 2^64 - 1")));
  }
  return frame;
}

}  // namespace

WsOperation publish_of(EventInput&& event, std::optional<std::uint64_t> rid, std::optional<Offset> expected) {
  if (auto checked = check_topic(event.topic); !checked) {
    return WsRefused{rid, {}, bad_request(std::move(checked.error()))};
  }
  const Retry retry = event.id.empty() ? Retry::unsafe : Retry::safe;
  return WsOperation(std::in_place_type<WsPublish>, WsReceipt{.rid = rid, .retry = retry}, std::move(event), expected);
}

ReadQuery websocket_plan(const HttpLimits& limits) {
  ReadQuery plan;
  plan.from = FromLatest{};
  plan.mode = Mode::stream;
  plan.limit = std::numeric_limits<std::uint64_t>::max();
  plan.timeout_ms = limits.publish_timeout_ms;
  plan.cursor = ShowCursor::yes;
  return plan;
}

WsOperation parse_operation(std::string_view frame_text, const HttpLimits& limits, std::uint64_t now_ms,
                            const Lineage& lineage) {
  auto frame = take_apart(frame_text, limits.json_depth_max + 1);
  if (!frame) {
    // Only a batch may be deeper.
    const Failure too_deep = frame.error().failure;
    frame = take_apart(frame_text, limits.json_depth_max + kLevelsAboveData);
    if (!frame) { return frame.error(); }
    if (const auto op = text_of(*frame, "op"); op && *op == "pub") { return frame->refuse(too_deep); }
  }
  const auto op = text_of(*frame, "op");
  if (!op || !*op) {
    return frame->refuse(
        bad_request("'op' is missing: sub, credit, pub, batch, claim, commit, renew, nack, unsub, ping or auth"));
  }
  if (*op == "pub") { return parse_pub(*frame, limits); }
  if (*op == "credit") { return parse_credit(*frame); }
  if (*op == "sub") { return parse_subscribe(*frame, limits, now_ms); }
  if (*op == "unsub") {
    if (!frame->sid) { return frame->refuse(bad_request("unsub needs a 'sid'")); }
    return WsUnsubscribe{*frame->sid, frame->rid};
  }
  if (*op == "commit") { return parse_commit(*frame, lineage, limits); }
  if (*op == "claim") { return parse_claim(*frame, lineage, limits, now_ms); }
  if (*op == "renew" || *op == "nack") { return parse_lease(*frame, **op, limits); }
  if (*op == "batch") { return parse_batch(*frame, lineage, limits); }
  if (*op == "ping") { return WsPing{frame->rid}; }
  if (*op == "auth") { return parse_auth(*frame); }
  return frame->refuse(bad_request(
      {values::Reason::unknown_op,
       "unknown op; this version knows sub, credit, pub, batch, claim, commit, renew, nack, unsub, ping and auth"}));
}

}  // namespace weir::broker::http
