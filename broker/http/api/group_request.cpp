#include "broker/http/api/group_request.hpp"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/json_body.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/http/message/query.hpp"
#include "broker/http/text/json_text.hpp"
#include "values/quantity.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

/// As deep as the response to a GET, so that one which is sent back is told what it should leave out.
constexpr std::size_t kDepthMax = 3;

constexpr std::string_view kStartForms =
    "a group can start at earliest, latest, a cursor, or a time (2026-11-20T08:00:00Z or 1h), not at ";

using Change = std::expected<wire::GroupChange, Failure>;

/// Sets where `change` puts the group. Offsets are refused, as they count within one topic. `text`: `from` as written.
std::expected<void, Failure> start_at(wire::GroupChange& change, const From& from, std::string_view text,
                                      const Lineage& lineage) {
  if (std::holds_alternative<FromEarliest>(from)) {
    change.start = wire::GroupStart::earliest;
  } else if (std::holds_alternative<FromLatest>(from)) {
    change.start = wire::GroupStart::latest;
  } else if (const auto* time = std::get_if<FromTime>(&from); time != nullptr && time->time_ms > 0) {
    change.start = wire::GroupStart::time;
    change.time_ms = time->time_ms;
  } else if (const auto* cursor = std::get_if<FromCursor>(&from)) {
    FromCursor adopted = *cursor;
    if (Decision holds = adopt_cursor(adopted, lineage); !holds) { return holds; }
    change.start = wire::GroupStart::position;
    change.to = adopted.position;
    if (adopted.known_losses.as_of != raft::Index{}) { change.known_losses = adopted.known_losses; }
  } else {
    return refuse(std::string(kStartForms) + values::quoted(text));
  }
  return {};
}

std::expected<void, Failure> take_patterns(std::vector<std::string>& patterns, const JsonMember& member) {
  const bool several = member.name == "patterns";
  if (json_kind(member.value) != (several ? JsonKind::array : JsonKind::string)) {
    return refuse(several ? "'patterns' must be an array of strings" : "'pattern' must be a string");
  }
  if (!several) { return take_pattern(patterns, json_unquoted(member.value)); }
  for (const std::string_view element : json_elements(member.value)) {
    if (json_kind(element) != JsonKind::string) { return refuse("'patterns' must be an array of strings"); }
    if (auto taken = take_pattern(patterns, json_unquoted(element)); !taken) { return taken; }
  }
  return {};
}

/// The members of the body's object. An empty body has none.
std::expected<std::vector<JsonMember>, Failure> members_of(const Request& request) {
  auto members = members_of_body(request.body, kDepthMax);
  if (!members) { return refuse(std::move(members.error())); }
  return *std::move(members);
}

std::expected<std::uint64_t, Failure> lease_ms_of(std::optional<std::string_view> text, const std::string& name) {
  if (!text) { return kLeaseMsDefault; }
  return parse_lease_time(*text, name);
}

/// The lease that a renewal or a nack is about.
std::expected<std::uint64_t, Failure> needed_lease(std::string_view text) {
  const auto lease = parse_lease(text);
  if (!lease) { return refuse("lease must be one that a claim returned, such as L7, not " + values::quoted(text)); }
  return *lease;
}

std::string first_line(std::string_view text) {
  text = text.substr(0, text.find_first_of("\r\n"));
  std::size_t size = std::min(text.size(), wire::kNackReasonBytesMax);
  const auto continues = [text](std::size_t at) { return (static_cast<unsigned char>(text[at]) & 0xc0U) == 0x80U; };
  while (size > 0 && size < text.size() && continues(size)) { --size; }
  std::string line(text.substr(0, size));
  std::ranges::replace_if(line, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; }, ' ');
  return line;
}

/// Values by name, from the URL and from a body whose members are strings; `count` may be a boolean. What the body says
/// counts.
using Texts = std::map<std::string, std::string, std::less<>>;

std::expected<Texts, Failure> texts_of(const Request& request, std::initializer_list<std::string_view> known) {
  const auto query = Query::parse(request.query, known);
  if (!query && !request.query.empty()) { return refuse(query.error()); }
  const Query parameters = query.value_or(Query{});
  const auto members = members_of(request);
  if (!members) { return std::unexpected(members.error()); }
  Texts texts;
  for (const Query::Parameter& parameter : parameters.parameters()) {
    texts[parameter.name] = parameters.get_text(parameter.name).value_or("");
  }
  for (const JsonMember& member : *members) {
    const bool is_known = member.name != "timeout" && std::ranges::find(known, member.name) != known.end();
    if (!is_known) {
      return refuse(values::unknown_member(member.name, "the body has an unknown member '" + member.name + "'"));
    }
    const JsonKind kind = json_kind(member.value);
    if (member.name == "count" && kind != JsonKind::string) {
      if (kind != JsonKind::boolean) { return refuse("'count' must be true or false"); }
      texts[member.name] = member.value;
      continue;
    }
    if (kind != JsonKind::string) { return refuse("'" + member.name + "' must be a string"); }
    texts[member.name] = json_unquoted(member.value);
  }
  return texts;
}

std::expected<wire::DeadLetters, Failure> dead_letters_of(std::string_view max_deliveries, std::string_view topic) {
  constexpr std::string_view kForm =
      R"(dead letters need both {"max_deliveries":5,"dead_letter":"orders-dead"}; null in both turns them off)";
  if (max_deliveries.empty() || topic.empty()) { return refuse(std::string(kForm)); }
  const bool is_off = json_kind(topic) == JsonKind::null;
  if (is_off != (json_kind(max_deliveries) == JsonKind::null)) { return refuse(std::string(kForm)); }
  if (is_off) { return wire::DeadLetters{}; }
  const auto count = json_unsigned(max_deliveries);
  if (!count || *count == 0 || *count > kMaxDeliveriesMax) {
    return refuse("'max_deliveries' must be a whole number from 1 to " + std::to_string(kMaxDeliveriesMax) + ", not " +
                  values::quoted(max_deliveries));
  }
  if (json_kind(topic) != JsonKind::string) { return refuse("'dead_letter' must be the name of a topic"); }
  std::string name = json_unquoted(topic);
  if (auto checked = check_topic(name); !checked) { return refuse("dead_letter: " + checked.error()); }
  return wire::DeadLetters{.max_deliveries = static_cast<std::uint32_t>(*count), .topic = std::move(name)};
}

std::expected<EventPlace, Failure> place_of(std::string_view offset, std::string_view topic) {
  const auto number = json_unsigned(offset);
  if (!number) { return refuse("'offset' must be the offset of an event, such as 42"); }
  if (topic.empty()) { return EventPlace{.offset = Offset{*number}, .topic = {}}; }
  if (json_kind(topic) != JsonKind::string) { return refuse("'topic' must be the name of the topic of 'offset'"); }
  std::string name = json_unquoted(topic);
  if (auto checked = check_topic(name); !checked) { return refuse(std::move(checked.error())); }
  return EventPlace{.offset = Offset{*number}, .topic = std::move(name)};
}

/// `order` and `lanes` as they stand in a body; empty if they do not.
std::expected<wire::GroupOrder, Failure> order_in_body(std::string_view order, std::string_view lanes) {
  const bool has_lanes = !lanes.empty() && json_kind(lanes) != JsonKind::null;
  if (!order.empty() && json_kind(order) == JsonKind::null && !has_lanes) { return wire::GroupOrder{}; }
  const bool is_text = !order.empty() && json_kind(order) == JsonKind::string;
  auto parsed =
      order_of(is_text ? json_unquoted(order) : std::string(order), has_lanes ? std::optional(lanes) : std::nullopt);
  if (parsed && !has_lanes && !lanes.empty()) { parsed->lanes = wire::kLanesDefault; }
  return parsed;
}

/// The members of a PUT that belong together, by name.
using GroupMembers = std::map<std::string_view, std::string_view>;

std::expected<void, Failure> take_settings(GroupPut& put, GroupMembers settings) {
  if (settings.contains("max_deliveries") || settings.contains("dead_letter")) {
    auto dead_letters = dead_letters_of(settings["max_deliveries"], settings["dead_letter"]);
    if (!dead_letters) { return std::unexpected(std::move(dead_letters.error())); }
    put.change.dead_letters = *std::move(dead_letters);
  }
  if (settings.contains("order") || settings.contains("lanes")) {
    auto order = order_in_body(settings["order"], settings["lanes"]);
    if (!order) { return std::unexpected(std::move(order.error())); }
    put.change.order = *order;
  }
  if (settings.contains("offset") || settings.contains("topic") || settings.contains("partition")) {
    auto place = place_of(settings["offset"], settings["topic"]);
    if (!place) { return std::unexpected(std::move(place.error())); }
    if (put.change.start != wire::GroupStart::keep) {
      return refuse("a PUT has only one of 'from', 'cursor' and 'offset'");
    }
    if (settings.contains("partition")) {
      const auto partition = parse_partition(settings["partition"]);
      if (!partition) { return refuse(partition.error()); }
      place->partition = *partition;
    }
    put.from = *std::move(place);
  }
  return {};
}

}  // namespace

std::expected<void, std::string> check_group(std::string_view name) {
  if (check_topic(name) && !is_wide(name) && !name.contains('/')) { return {}; }
  return std::unexpected("a group's name has 1 to 64 of A-Z a-z 0-9 . _ ~ - and is not . or ..");
}

std::expected<std::uint64_t, Failure> parse_lease_time(std::string_view text, const std::string& name) {
  const auto ms = values::parse_span_ms(text);
  if (!ms || *ms < kLeaseMsMin || *ms > kLeaseMsMax) {
    return refuse(name + " must be a duration of 100ms to 12h, such as 30s or 5m, not " + values::quoted(text));
  }
  return *ms;
}

std::optional<std::uint64_t> parse_lease(std::string_view text) {
  if (!text.starts_with('L')) { return std::nullopt; }
  const auto number = parse_unsigned(text.substr(1));
  return number == 0U ? std::nullopt : number;
}

std::string format_lease(std::uint64_t lease) {
  return 'L' + std::to_string(lease);
}

Change commit_of(std::string group, std::string_view cursor, std::string_view lease, const Lineage& lineage) {
  if (cursor.empty()) { return refuse("a commit needs the cursor up to which everything is finished"); }
  const auto parsed = parse_cursor(cursor);
  if (!parsed) { return refuse("'" + std::string(cursor) + "' is not a valid cursor"); }
  if (auto holds = check_cursor(*parsed, lineage); !holds) { return std::unexpected(std::move(holds.error())); }
  wire::GroupChange change{.group = std::move(group), .action = wire::GroupAction::commit, .to = parsed->position};
  if (!lease.empty()) {
    const auto number = parse_lease(lease);
    if (!number) { return refuse("lease must be one that a claim returned, such as L7"); }
    // The numbers of the leases that a restore has lost are issued again, for other events.
    if (parsed->epoch != lineage.epoch) {
      return std::unexpected(
          Failure{FailureKind::lease_lost, "the lease is of an earlier epoch; nothing was stored; claim again"});
    }
    change.lease = *number;
  }
  return change;
}

std::expected<void, Failure> take_start(wire::GroupChange& change, std::string_view text, const Lineage& lineage,
                                        std::uint64_t now_ms) {
  const auto cursor = parse_cursor(text);
  if (cursor) { return start_at(change, from_cursor(*cursor), text, lineage); }
  const auto from = parse_from(text, now_ms);
  if (!from) { return refuse(std::string(kStartForms) + values::quoted_time(text)); }
  return start_at(change, *from, text, lineage);
}

std::expected<void, Failure> take_pattern(std::vector<std::string>& patterns, std::string_view text) {
  auto pattern = Pattern::parse(text);
  if (!pattern) { return refuse(std::move(pattern.error())); }
  if (std::ranges::find(patterns, text) != patterns.end()) {
    return refuse("the pattern '" + std::string(text) + "' occurs twice");
  }
  if (patterns.size() == wire::kGroupPatternsMax) {
    return refuse(values::over_limit("a group has at most " + std::to_string(wire::kGroupPatternsMax) +
                                     " patterns; ** matches many"));
  }
  patterns.emplace_back(text);
  return {};
}

std::expected<wire::GroupOrder, Failure> order_of(std::string_view by, std::optional<std::string_view> lanes) {
  if (by != "key" && by != "topic") {
    return refuse("order must be key or topic" + (lanes ? " where lanes is given" : ", not " + values::quoted(by)));
  }
  const auto count = lanes ? parse_unsigned(*lanes) : std::nullopt;
  if (lanes && (!count || *count == 0 || *count > wire::kLanesMax)) {
    return refuse("lanes must be a whole number from 1 to " + std::to_string(wire::kLanesMax) + ", not " +
                  values::quoted(*lanes));
  }
  return wire::GroupOrder{.by = by == "key" ? wire::OrderBy::key : wire::OrderBy::topic,
                          .lanes = static_cast<std::uint32_t>(count.value_or(0))};
}

std::expected<GroupPut, Failure> parse_group_put(const Request& request, std::string group, const Lineage& lineage,
                                                 std::uint64_t now_ms) {
  if (auto checked = check_group(group); !checked) { return refuse(std::move(checked.error())); }
  const auto none_match = request.field("if-none-match");
  if (none_match && *none_match != "*") { return refuse("the only supported If-None-Match is *"); }
  const auto members = members_of(request);
  if (!members) { return std::unexpected(members.error()); }
  GroupPut put{
      .change = {.group = std::move(group), .action = none_match ? wire::GroupAction::create : wire::GroupAction::put},
      .from = std::nullopt};
  wire::GroupChange& change = put.change;
  GroupMembers others;
  for (const JsonMember& member : *members) {
    if (member.name == "pattern" || member.name == "patterns") {
      if (auto taken = take_patterns(change.patterns, member); !taken) { return std::unexpected(taken.error()); }
    } else if (member.name == "cursor" || member.name == "from") {
      if (json_kind(member.value) != JsonKind::string) { return refuse("'" + member.name + "' must be a string"); }
      if (change.start != wire::GroupStart::keep) {
        return refuse("a PUT has only one of 'from', 'cursor' and 'offset'");
      }
      auto taken = take_start(change, json_unquoted(member.value), lineage, now_ms);
      if (!taken) { return std::unexpected(taken.error()); }
      change.start_if_new = member.name == "from" && !none_match;
    } else if (member.name == "skip") {
      if (json_kind(member.value) != JsonKind::boolean) { return refuse("'skip' must be true or false"); }
      put.skips = member.value == "true";
    } else if (member.name == "max_deliveries" || member.name == "dead_letter" || member.name == "offset" ||
               member.name == "topic" || member.name == "partition" || member.name == "order" ||
               member.name == "lanes") {
      others[member.name] = member.value;
    } else {
      return refuse(values::unknown_member(
          member.name, "the body has an unknown member '" + member.name +
                           "'; the settings are pattern or patterns, from, skip, order, lanes, max_deliveries and "
                           "dead_letter, while cursor, or offset with topic and partition, move the group"));
    }
  }
  if (auto taken = take_settings(put, std::move(others)); !taken) { return std::unexpected(std::move(taken.error())); }
  if (change.patterns.empty() && (change.start == wire::GroupStart::keep || change.start_if_new) && !put.from &&
      !change.dead_letters && !change.order) {
    return refuse(R"(set what the group reads, {"pattern":"orders/**"}, or where it continues, {"cursor":"earliest"})");
  }
  if (change.patterns.empty() && none_match) { return refuse("a new group needs its 'pattern'"); }
  return put;
}

std::string_view resolution_name(wire::GroupAction action) {
  if (action == wire::GroupAction::retry) { return "retry"; }
  return action == wire::GroupAction::skip ? "skip" : "dead-letter";
}

Change parse_group_waiting(const Request& request, std::string group, const Lineage& lineage) {
  if (auto checked = check_group(group); !checked) { return refuse(std::move(checked.error())); }
  auto texts = texts_of(request, {"cursor", "action", "timeout"});
  if (!texts) { return std::unexpected(std::move(texts.error())); }
  const std::string_view cursor_text = (*texts)["cursor"];
  const std::string_view action_text = (*texts)["action"];
  const auto cursor = parse_cursor(cursor_text);
  if (!cursor) {
    return refuse("cursor must be one from the group's oldest_waiting, not " + values::quoted(cursor_text));
  }
  if (auto holds = check_cursor(*cursor, lineage); !holds) { return std::unexpected(std::move(holds.error())); }
  for (const auto action : {wire::GroupAction::retry, wire::GroupAction::dead_letter, wire::GroupAction::skip}) {
    if (resolution_name(action) == action_text) {
      return wire::GroupChange{.group = std::move(group), .action = action, .to = cursor->position};
    }
  }
  return refuse("action must be retry, dead-letter or skip, not " + values::quoted(action_text));
}

Change parse_group_renew(const Request& request, std::string group) {
  if (auto checked = check_group(group); !checked) { return refuse(std::move(checked.error())); }
  auto texts = texts_of(request, {"lease", "for", "timeout"});
  if (!texts) { return std::unexpected(std::move(texts.error())); }
  return renewal_of(std::move(group), (*texts)["lease"], (*texts)["for"]);
}

Change parse_group_nack(const Request& request, std::string group) {
  if (auto checked = check_group(group); !checked) { return refuse(std::move(checked.error())); }
  auto texts = texts_of(request, {"lease", "delay", "reason", "count", "timeout"});
  if (!texts) { return std::unexpected(std::move(texts.error())); }
  return nack_of(std::move(group), (*texts)["lease"], (*texts)["delay"], (*texts)["reason"], (*texts)["count"]);
}

Change renewal_of(std::string group, std::string_view lease, std::string_view span) {
  const auto number = needed_lease(lease);
  if (!number) { return std::unexpected(number.error()); }
  const auto lease_ms = lease_ms_of(span.empty() ? std::nullopt : std::optional(span), "for");
  if (!lease_ms) { return std::unexpected(lease_ms.error()); }
  return wire::GroupChange{
      .group = std::move(group), .action = wire::GroupAction::renew, .lease_ms = *lease_ms, .lease = *number};
}

Change nack_of(std::string group, std::string_view lease, std::string_view delay, std::string_view reason,
               std::string_view count) {
  const auto number = needed_lease(lease);
  if (!number) { return std::unexpected(number.error()); }
  const auto delay_ms = delay.empty() ? std::optional<std::uint64_t>(0) : values::parse_span_ms(delay);
  if (!delay_ms || *delay_ms > kDelayMsMax) {
    return refuse("delay must be a duration of up to 12h, such as 5s or 10m, not " + values::quoted(delay));
  }
  if (!values::is_utf8(reason)) { return refuse("'reason' is not UTF-8"); }
  const auto counts = count.empty() ? true : values::parse_bool(count);
  if (!counts) { return refuse("count must be " + counts.error()); }
  return wire::GroupChange{.group = std::move(group),
                           .action = wire::GroupAction::nack,
                           .lease = *number,
                           .delay_ms = *delay_ms,
                           .reason = first_line(reason),
                           .delivered = *counts ? wire::Delivered::counted : wire::Delivered::uncounted};
}

std::expected<GroupCommit, Failure> parse_group_commit(const Request& request, std::string group,
                                                       const Lineage& lineage, const HttpLimits& limits) {
  if (auto checked = check_group(group); !checked) { return refuse(std::move(checked.error())); }
  const auto query = Query::parse(
      request.query, {"cursor", "lease", "timeout", "next", "next_lease", "claim_id", "max_bytes", "data"});
  if (!query && !request.query.empty()) { return refuse(query.error()); }
  const Query parameters = query.value_or(Query{});
  const auto members = members_of(request);
  if (!members) { return std::unexpected(members.error()); }
  std::string cursor(parameters.get("cursor").value_or(""));
  std::string lease(parameters.get("lease").value_or(""));
  for (const JsonMember& member : *members) {
    const bool known = member.name == "cursor" || member.name == "lease";
    if (!known || json_kind(member.value) != JsonKind::string) {
      return refuse("the body of a commit has the string 'cursor' and, optionally, the string 'lease'");
    }
    (member.name == "cursor" ? cursor : lease) = json_unquoted(member.value);
  }
  auto change = commit_of(std::move(group), cursor, lease, lineage);
  if (!change) { return std::unexpected(std::move(change.error())); }
  auto next = next_of({*change}, claim_texts(parameters), limits);
  if (!next) { return std::unexpected(std::move(next.error())); }
  return GroupCommit{.change = *std::move(change), .next = *std::move(next)};
}

}  // namespace weir::broker::http
