#include <algorithm>
#include <optional>
#include <string>

#include "wire/entry_generated.h"
#include "wire/entry_limits.hpp"
#include "wire/flat.hpp"
#include "wire/group_entry.hpp"
#include "wire/group_parts.hpp"
#include "wire/rules.hpp"

namespace weir::wire {
namespace {

/// The least that a change takes: its place in the vector, a table with one offset, a string of one byte.
constexpr std::size_t kGroupChangeBytesMin = 4 + 8 + 8;

void check_lease(const GroupChange& change, Rules& rules) {
  const bool claims = change.action == GroupAction::claim;
  const bool renews = change.action == GroupAction::renew;
  const bool gives_back = change.action == GroupAction::nack;
  const bool wants = change.action == GroupAction::want;
  rules.that((claims || renews || wants) == (change.lease_ms != 0), "lease: the time of a claim or a renewal, not 0");
  rules.that(change.action == GroupAction::commit || (renews || gives_back) == (change.lease != 0),
             "lease: of a commit, a renewal or a nack");
  rules.that(gives_back || (change.delay_ms == 0 && change.reason.empty()), "delay and reason: of a nack");
  rules.that(gives_back || change.delivered == Delivered::counted, "uncounted: of a nack");
}

void check_dispatch(const GroupChange& change, Rules& rules) {
  const bool sets = change.action == GroupAction::put || change.action == GroupAction::create;
  const bool claims = change.action == GroupAction::claim;
  const bool queues = change.action == GroupAction::queue;
  const bool wants = change.action == GroupAction::want;
  const GroupOrder order = change.order.value_or(GroupOrder{});
  rules.that(order.by <= OrderBy::topic && order.lanes <= kLanesMax, "order: a known one, of at most 1,024 lanes");
  rules.that(order.by != OrderBy::none || order.lanes == 0, "lanes: of an order");
  rules.that(sets || claims || queues || change.resolves() || !change.order, "order: where set, or with parts");
  rules.that(claims || (queues || change.resolves()) == !change.parts.empty(),
             "parts: of a claim, of queue or of a waiting event");
  rules.that(!change.resolves() || (change.order && change.parts.size() == 1 && change.parts.front().from < change.to &&
                                    change.to <= change.parts.front().to),
             "waiting event: an order, and one part around it");
  rules.that(!claims || std::ranges::adjacent_find(change.parts, {}, &GroupPart::lane) == change.parts.end(),
             "parts of a claim: one for each lane");
  rules.that(claims || wants == (change.claim_id != 0), "claim id: of a claim or a want");
  rules.that(wants ? change.want.events_max <= kClaimEventsMax : change.want == Want{}, "sizes: of a want");
}

/// Patterns, a start and dead letters belong to put and create, a range to claims. Fields that an action does not use
/// must be 0, so that each change has exactly one encoding.
void check_action(const GroupChange& change, Rules& rules) {
  const bool sets = change.action == GroupAction::put || change.action == GroupAction::create;
  const bool claims = change.action == GroupAction::claim;
  const bool claims_range = claims && change.parts.empty();
  const bool queues = change.action == GroupAction::queue;
  const bool commits = change.action == GroupAction::commit;
  rules.that(change.action >= GroupAction::put && change.action <= GroupAction::skip, "action: a known one");
  rules.that(change.start <= GroupStart::time, "start: a known one");
  rules.that(sets || (change.patterns.empty() && change.start == GroupStart::keep), "patterns and start: where set");
  rules.that(change.action != GroupAction::create || !change.patterns.empty(), "patterns: of a new group");
  rules.that((change.start == GroupStart::time) == (change.time_ms != 0), "time: where a group starts by it");
  rules.that(claims_range ? change.from < change.to : change.from <= (queues ? change.to : Position{}),
             "range: of a claim, not empty");
  rules.that(claims_range || queues || commits || change.resolves() || change.start >= GroupStart::position ||
                 change.to == Position{},
             "to: of a claim, a commit or a start");
  rules.that(sets || !change.dead_letters, "dead letters: where set");
  rules.that(claims || change.kind == ClaimKind::events, "kind: of a claim");
  const KnownLosses& known = change.known_losses;
  rules.that(known == KnownLosses{} ||
                 (change.start == GroupStart::position && known.to > change.to && known.as_of != raft::Index{}),
             "known losses: dated, and behind the position of a start");
  const bool puts = change.action == GroupAction::put;
  rules.that(!change.start_if_new || (puts && change.start != GroupStart::keep), "start if new: of put with a start");
  rules.that(change.planned_for == 0 || puts || claims || queues, "planned for: of put, a claim or queue");
  rules.that(change.clear_to == Position{} || (puts && change.planned_for != 0), "clear to: of a planned put");
  check_lease(change, rules);
  check_dispatch(change, rules);
}

std::optional<DeadLetters> decode_dead_letters(const fbs::GroupChange& table, Rules& rules) {
  const auto topic = text_of(table.dead_letter());
  rules.that(topic.size() <= kTopicBytesMax, "dead letters: a topic of at most 255 bytes");
  rules.that(topic.empty() == (table.max_deliveries() == 0), "dead letters: a topic and a number, or neither");
  if (table.dead_letter() == nullptr || !rules.hold()) { return std::nullopt; }
  return DeadLetters{.max_deliveries = table.max_deliveries(), .topic = std::string(topic)};
}

GroupChange decode_change(const fbs::GroupChange& table, Rules& rules) {
  GroupChange change{.group = std::string(text_of(table.group())),
                     .action = static_cast<GroupAction>(table.action()),
                     .patterns = {},
                     .start = static_cast<GroupStart>(table.start()),
                     .from = Position{table.from()},
                     .to = Position{table.to()},
                     .time_ms = table.time_ms(),
                     .lease_ms = table.lease_ms(),
                     .lease = table.lease(),
                     .kind = static_cast<ClaimKind>(table.kind()),
                     .delay_ms = table.delay_ms(),
                     .reason = {},
                     .dead_letters = decode_dead_letters(table, rules),
                     .delivered = table.uncounted() ? Delivered::uncounted : Delivered::counted};
  if (const auto by = table.order()) { change.order = {.by = static_cast<OrderBy>(*by), .lanes = table.lanes()}; }
  rules.that(change.order || table.lanes() == 0, "lanes: of an order");
  change.parts = decode_parts(table.parts(), rules);
  change.claim_id = table.claim_id();
  change.want = {.events_max = table.events_max(), .bytes_max = table.bytes_max(), .wait_ms = table.wait_ms()};
  change.known_losses = {.to = Position{table.known_to()}, .as_of = raft::Index{table.known_as_of()}};
  change.start_if_new = table.start_if_new();
  change.planned_for = table.planned_for();
  change.clear_to = Position{table.clear_to()};
  const auto reason = text_of(table.reason());
  rules.that(reason.size() <= kNackReasonBytesMax, "reason: at most 128 bytes");
  rules.that(change.kind <= ClaimKind::dead, "kind: a known one");
  if (rules.hold()) { change.reason = reason; }
  for (const auto pattern : texts_of(table.patterns())) {
    rules.that(!pattern.empty() && pattern.size() <= kTopicBytesMax, "pattern: 1 to 255 bytes");
    if (rules.hold()) { change.patterns.emplace_back(pattern); }
  }
  for (const auto number : {table.from(), table.to(), table.time_ms(), table.lease_ms(), table.lease(),
                            table.delay_ms(), table.known_to(), table.known_as_of(), table.clear_to()}) {
    rules.number(number, "numbers: below 2^62");
  }
  check_action(change, rules);
  return change;
}

[[nodiscard]] std::size_t text_bytes(const fbs::GroupChange& table) {
  std::size_t bytes =
      text_of(table.group()).size() + text_of(table.reason()).size() + text_of(table.dead_letter()).size();
  for (const auto pattern : texts_of(table.patterns())) { bytes += pattern.size(); }
  return bytes + (table.parts() == nullptr ? 0 : table.parts()->size() * sizeof(fbs::GroupPart));
}

}  // namespace

raft::Bytes encode(const GroupEntry& entry) {
  flatbuffers::FlatBufferBuilder builder;
  std::vector<flatbuffers::Offset<fbs::GroupChange>> changes;
  changes.reserve(entry.changes.size());
  for (const auto& change : entry.changes) {
    const auto group = builder.CreateString(change.group);
    const auto patterns = change.patterns.empty() ? 0 : builder.CreateVectorOfStrings(change.patterns);
    const auto reason = change.reason.empty() ? 0 : builder.CreateString(change.reason);
    const auto dead_letter = change.dead_letters ? builder.CreateString(change.dead_letters->topic) : 0;
    const auto parts = encode_parts<fbs::GroupPart>(builder, change.parts);
    flatbuffers::Optional<fbs::OrderBy> order;
    if (change.order) { order = static_cast<fbs::OrderBy>(change.order->by); }
    changes.push_back(fbs::CreateGroupChange(
        builder, group, static_cast<fbs::GroupAction>(change.action), patterns,
        static_cast<fbs::GroupStart>(change.start), change.from.value, change.to.value, change.time_ms, change.lease_ms,
        change.lease, static_cast<fbs::ClaimKind>(change.kind), change.delay_ms, reason,
        change.dead_letters ? change.dead_letters->max_deliveries : 0, dead_letter,
        change.delivered == Delivered::uncounted, order, change.order ? change.order->lanes : 0, parts, change.claim_id,
        change.want.events_max, change.want.bytes_max, change.want.wait_ms, change.known_losses.to.value,
        change.known_losses.as_of.value, change.start_if_new, change.planned_for, change.clear_to.value));
  }
  builder.Finish(fbs::CreateGroupEntry(builder, entry.time_ms, builder.CreateVector(changes)));
  return release(builder);
}

std::expected<GroupEntry, Error> decode_group(const raft::Bytes& data) {
  if (data.size() > kMergedBytesMax) {
    return std::unexpected(Error{Errc::too_large, "GROUP entry: " + std::to_string(data.size()) + " bytes"});
  }
  const auto bytes = aligned(data);
  const auto tables = static_cast<flatbuffers::uoffset_t>(1 + bytes.size() / kGroupChangeBytesMin);
  const auto* table = verified<fbs::GroupEntry>(bytes.view(), VerifyLimits{.depth = 2, .tables = tables});
  if (table == nullptr) { return malformed("GROUP entry: not a FlatBuffer of this schema"); }
  Rules rules("GROUP entry");
  rules.that(table->time_ms().has_value(), "time: present");
  rules.number(table->time_ms().value_or(0), "time: below 2^62");
  rules.that(table->changes()->size() > 0, "changes: at least one");
  GroupEntry entry;
  entry.time_ms = table->time_ms().value_or(0);
  std::size_t bytes_copied = 0;
  for (const auto* change : *table->changes()) {
    const std::size_t name_size = text_of(change->group()).size();
    const auto* patterns = change->patterns();
    rules.that(name_size > 0 && name_size <= kGroupBytesMax, "group: 1 to 64 bytes");
    rules.that(patterns == nullptr || patterns->size() <= kGroupPatternsMax, "patterns: at most 16");
    if (!rules.hold()) { return rules.error(); }
    bytes_copied += text_bytes(*change);
    rules.that(bytes_copied <= bytes.size(), "changes: no shared strings");
    if (!rules.hold()) { return rules.error(); }
    entry.changes.push_back(decode_change(*change, rules));
  }
  if (!rules.hold()) { return rules.error(); }
  return entry;
}

}  // namespace weir::wire
