#include "broker/http/api/group_request.hpp"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/text/json_text.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kStartForms =
    "a group can start at earliest, latest, a cursor, or a time (2026-11-20T08:00:00Z or 1h), not at ";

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

std::string first_line(std::string_view text) {
  text = text.substr(0, text.find_first_of("\r\n"));
  std::size_t size = std::min(text.size(), wire::kNackReasonBytesMax);
  const auto continues = [text](std::size_t at) { return (static_cast<unsigned char>(text[at]) & 0xc0U) == 0x80U; };
  while (size > 0 && size < text.size() && continues(size)) { --size; }
  std::string line(text.substr(0, size));
  std::ranges::replace_if(line, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; }, ' ');
  return line;
}

/// A change of the lease that the request names, if it names one.
AskedChange change_of_lease(std::string group, wire::GroupAction action, const Inputs& given) {
  if (auto checked = check_group(group); !checked) { return refuse(std::move(checked.error())); }
  const std::string_view text = given[in::kHeldLease].value_or("");
  const auto lease = text.empty() && action == wire::GroupAction::commit ? 0 : parse_lease(text);
  if (!lease) { return invalid_value("lease", "one that a claim returned, such as L7", text); }
  return wire::GroupChange{.group = std::move(group), .action = action, .lease = *lease};
}

Decision take_dead_letters(wire::GroupChange& change, const Inputs& given) {
  const auto count = given[in::kMaxDeliveries];
  const auto topic = given[in::kDeadLetter];
  if (given.has(in::kMaxDeliveries) != given.has(in::kDeadLetter) || count.has_value() != topic.has_value()) {
    return refuse(
        R"(dead letters need both {"max_deliveries":5,"dead_letter":"orders-dead"}; null in both turns them off)");
  }
  if (given.has(in::kDeadLetter)) { change.dead_letters.emplace(); }
  if (!topic) { return {}; }
  if (auto checked = check_topic(*topic); !checked) { return refuse("dead_letter: " + checked.error()); }
  change.dead_letters = {.max_deliveries = *count, .topic = std::string(*topic)};
  return {};
}

/// Takes `from`, `cursor`, or `offset` with its `topic` and `partition`.
Decision take_place(GroupPut& put, const Inputs& given, const Lineage& lineage, std::uint64_t now_ms) {
  const bool is_at_offset = given.has(in::kSeekOffset) || given.has(in::kSeekTopic) || given.has(in::kPartition);
  const auto from = given[in::kGroupFrom];
  const auto start = from ? from : given[in::kSeekCursor];
  if ((from && given.has(in::kSeekCursor)) || (start && is_at_offset)) {
    return refuse("a PUT has only one of 'from', 'cursor' and 'offset'");
  }
  put.change.start_if_new = from && put.change.action == wire::GroupAction::put;
  if (start) { return take_start(put.change, *start, lineage, now_ms); }
  if (!is_at_offset) { return {}; }
  if (!given.has(in::kSeekOffset)) { return missing_value(in::kSeekOffset); }
  const auto topic = given[in::kSeekTopic];
  if (topic && !check_topic(*topic)) { return refuse(check_topic(*topic).error()); }
  put.from = {.offset = Offset{*given[in::kSeekOffset]},
              .topic = std::string(topic.value_or("")),
              .partition = given[in::kPartition]};
  return {};
}

}  // namespace

std::expected<void, std::string> check_group(std::string_view name) {
  if (check_topic(name) && !is_wide(name) && !name.contains('/')) { return {}; }
  return std::unexpected("a group's name has 1 to 64 of A-Z a-z 0-9 . _ ~ - and is not . or ..");
}

std::optional<std::uint64_t> parse_lease(std::string_view text) {
  if (!text.starts_with('L')) { return std::nullopt; }
  const auto number = parse_unsigned(text.substr(1));
  return number == 0U ? std::nullopt : number;
}

std::string format_lease(std::uint64_t lease) {
  return 'L' + std::to_string(lease);
}

Decision take_start(wire::GroupChange& change, std::string_view text, const Lineage& lineage, std::uint64_t now_ms) {
  const auto cursor = parse_cursor(text);
  if (cursor) { return start_at(change, from_cursor(*cursor), text, lineage); }
  const auto from = parse_from(text, now_ms);
  if (!from) { return refuse(std::string(kStartForms) + values::quoted_time(text)); }
  return start_at(change, *from, text, lineage);
}

Decision take_patterns(wire::GroupChange& change, std::vector<std::string> patterns) {
  for (std::string& text : patterns) {
    if (auto pattern = Pattern::parse(text); !pattern) { return refuse(std::move(pattern.error())); }
    if (std::ranges::contains(change.patterns, text)) { return refuse("the pattern '" + text + "' occurs twice"); }
    if (change.patterns.size() == wire::kGroupPatternsMax) {
      return refuse(values::over_limit("a group has at most " + std::to_string(wire::kGroupPatternsMax) +
                                       " patterns; ** matches many"));
    }
    change.patterns.push_back(std::move(text));
  }
  return {};
}

Decision take_group_order(wire::GroupChange& change, const Inputs& given) {
  const auto by = given[in::kGroupOrder];
  const bool turns_off = given.has(in::kGroupOrder) && !by && !given[in::kLanes];
  if (turns_off) {
    change.order.emplace();
  } else if (by) {
    // 0 keeps the lanes that a group has, and `null` resets them.
    change.order = {.by = by == "key" ? wire::OrderBy::key : wire::OrderBy::topic,
                    .lanes = given[in::kLanes].value_or(given.has(in::kLanes) ? wire::kLanesDefault : 0)};
  } else if (given.has(in::kLanes)) {
    return refuse("order must be key or topic where lanes is given");
  }
  return {};
}

std::expected<GroupPut, Failure> group_put_of(std::string group, const Request& request, const Lineage& lineage,
                                              std::uint64_t now_ms) {
  if (auto checked = check_group(group); !checked) { return refuse(std::move(checked.error())); }
  const auto none_match = request.field("if-none-match");
  if (none_match && *none_match != "*") { return refuse("the only supported If-None-Match is *"); }
  const Inputs& given = request.inputs;
  GroupPut put{
      .change = {.group = std::move(group), .action = none_match ? wire::GroupAction::create : wire::GroupAction::put},
      .from = std::nullopt,
      .skips = given[in::kSkip]};
  wire::GroupChange& change = put.change;
  std::vector<std::string> patterns = given[in::kPatterns];
  if (const auto pattern = given[in::kPattern]) { patterns.emplace(patterns.begin(), *pattern); }
  Decision taken = take_patterns(change, std::move(patterns));
  if (taken) { taken = take_place(put, given, lineage, now_ms); }
  if (taken) { taken = take_dead_letters(change, given); }
  if (taken) { taken = take_group_order(change, given); }
  if (!taken) { return std::unexpected(std::move(taken.error())); }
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

AskedChange resolution_of(std::string group, const Inputs& given, const Lineage& lineage) {
  if (auto checked = check_group(group); !checked) { return refuse(std::move(checked.error())); }
  const auto cursor = parse_cursor(given[in::kWaitingCursor]);
  if (!cursor) { return invalid_value("cursor", "one from the group's oldest_waiting", given[in::kWaitingCursor]); }
  if (auto holds = check_cursor(*cursor, lineage); !holds) { return std::unexpected(std::move(holds.error())); }
  constexpr std::array kActions = {wire::GroupAction::retry, wire::GroupAction::dead_letter, wire::GroupAction::skip};
  const wire::GroupAction action = *std::ranges::find(kActions, given[in::kResolution], resolution_name);
  return wire::GroupChange{.group = std::move(group), .action = action, .to = cursor->position};
}

AskedChange commit_of(std::string group, const Inputs& given, const Lineage& lineage) {
  AskedChange change = change_of_lease(std::move(group), wire::GroupAction::commit, given);
  if (!change) { return change; }
  const auto cursor = parse_cursor(given[in::kDoneCursor]);
  if (!cursor) { return invalid_value("cursor", "a valid cursor", given[in::kDoneCursor]); }
  if (auto holds = check_cursor(*cursor, lineage); !holds) { return std::unexpected(std::move(holds.error())); }
  // The numbers of the leases that a restore has lost are issued again, for other events.
  if (change->lease != 0 && cursor->epoch != lineage.epoch) {
    return std::unexpected(
        Failure{FailureKind::lease_lost, "the lease is of an earlier epoch; nothing was stored; claim again"});
  }
  change->to = cursor->position;
  return change;
}

AskedChange renewal_of(std::string group, const Inputs& given) {
  AskedChange change = change_of_lease(std::move(group), wire::GroupAction::renew, given);
  if (change) { change->lease_ms = given[in::kRenewFor]; }
  return change;
}

AskedChange nack_of(std::string group, const Inputs& given) {
  AskedChange change = change_of_lease(std::move(group), wire::GroupAction::nack, given);
  if (!change) { return change; }
  change->delay_ms = given[in::kNackDelay];
  change->reason = first_line(given[in::kNackReason].value_or(""));
  change->delivered = given[in::kNackCounts] ? wire::Delivered::counted : wire::Delivered::uncounted;
  return change;
}

}  // namespace weir::broker::http
