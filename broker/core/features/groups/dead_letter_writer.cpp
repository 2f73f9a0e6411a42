#include "broker/core/features/groups/dead_letter_writer.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <string_view>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/apply/digest.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "broker/core/state/query/removed_search.hpp"
#include "broker/core/state/tables/groups/dead_letter.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

constexpr std::uint32_t kLetterTimeoutMs = 5'000;
/// A new leader waits this long for what the last one had begun.
constexpr std::uint64_t kLetterLeaseMs = 10'000;
/// How long a group waits after a letter could not be written. Each attempt may add entries to the log.
constexpr std::uint64_t kPutOffUs = 10'000'000;
/// How long to wait after a look that found nothing: events that are handed out for the last time may yet be finished.
constexpr std::uint64_t kLookPauseUs = 200'000;
/// How many groups one look goes through.
constexpr std::size_t kGroupsPerLook = 32;
/// A round takes two fsyncs. Its letters leave most of PendingLimits::bytes_max to clients, even with 1 MiB each.
constexpr std::size_t kLettersPerRound = 16;
constexpr std::size_t kLetterIdBytesMax = 256;  // docs/api/limits.md

/// A forgotten name begins again at offset 0. Without the position, a letter could pass for that of an earlier event.
[[nodiscard]] std::string letter_id_end(const Topics& topics, std::string_view topic, Offset offset,
                                        Position position) {
  const auto known = topics.find(topic);
  const auto covers = [topic](const auto& row) { return row.second.pattern.matches(topic); };
  const bool may_repeat =
      (known && topics[*known].settings.expire_ms > 0U) || std::ranges::any_of(topics.forgotten().rows(), covers);
  return '/' + std::to_string(offset.value) + (may_repeat ? '@' + std::to_string(position.value) : "");
}

/// An event that dies again, because its group was set back, has the same id and gets no second letter.
[[nodiscard]] std::string letter_id(const std::string& group, std::string_view topic, const std::string& end) {
  std::string id = group + '/' + std::string(topic) + end;
  if (id.size() <= kLetterIdBytesMax) { return id; }
  const wire::Hash128 hash = wire::id_hash(topic, {}, {});
  return group + '/' + digest_text(hash.high) + digest_text(hash.low) + end;
}

}  // namespace

void DeadLetterWriter::tick() {
  if (in_flight_ > 0 || state_.groups().at_limit().empty() || !replica_.leads() || clock_.steady_us() < next_look_us_) {
    return;
  }
  std::vector<Dead> round = next_round();
  if (round.empty()) { next_look_us_ = clock_.steady_us() + kLookPauseUs; }
  in_flight_ = round.size();
  for (Dead& dead : round) { claim(std::move(dead)); }
}

std::vector<DeadLetterWriter::Dead> DeadLetterWriter::next_round() {
  const auto& names = state_.groups().at_limit();
  std::erase_if(put_off_, [&names](const auto& entry) { return !names.contains(entry.first); });
  const std::uint64_t now_ms = log_time_.now(state_.time_ms(), clock_);
  std::vector<Dead> round;
  auto place = names.upper_bound(last_);
  for (std::size_t left = std::min(names.size(), kGroupsPerLook); left > 0 && round.size() < kLettersPerRound;
       --left, ++place) {
    if (place == names.end()) { place = names.begin(); }
    last_ = *place;
    std::ranges::move(dead_of(last_, kLettersPerRound - round.size(), now_ms), std::back_inserter(round));
  }
  return round;
}

/// After a failure, a group tries one event: the first behind the one that failed, or else its first.
std::vector<DeadLetterWriter::Dead> DeadLetterWriter::dead_of(const std::string& name, std::size_t count_max,
                                                              std::uint64_t now_ms) const {
  std::vector<Dead> found;
  const auto failed = put_off_.find(name);
  const bool has_failed = failed != put_off_.end();
  if (has_failed && clock_.steady_us() < failed->second.until_us) { return found; }
  const Position tried = has_failed ? failed->second.after : Position{};
  const Group& group = *state_.groups().find(name);
  for (const auto& [key, range] : group.ranges.dying()) {
    if (!group.is_dead(*range, now_ms)) { break; }
    if (!found.empty() && range->to <= tried) { continue; }
    if (has_failed) { found.clear(); }
    found.push_back({.group = name,
                     .order = group.order,
                     .lane = range->lane,
                     .from = range->from,
                     .to = range->to,
                     .deliveries = range->deliveries,
                     .reason = range->why_waiting(),
                     .topic = group.dead_letters.topic});
    if (has_failed ? range->to > tried : found.size() == count_max) { break; }
  }
  return found;
}

void DeadLetterWriter::claim(Dead dead) {
  wire::GroupChange change{.group = dead.group,
                           .action = wire::GroupAction::claim,
                           .lease_ms = kLetterLeaseMs,
                           .kind = wire::ClaimKind::dead};
  if (dead.order.by == wire::OrderBy::none) {
    change.from = dead.from;
    change.to = dead.to;
  } else {
    change.order = dead.order;
    change.parts = {{.lane = dead.lane, .count = 1, .from = dead.from, .to = dead.to}};
  }
  write(std::move(change), [this, dead = std::move(dead)](const wire::Outcome& outcome) mutable {
    if (const auto* claimed = std::get_if<wire::GroupChanged>(&outcome)) {
      dead.lease = claimed->lease;
      read(std::move(dead));
      return;
    }
    // The group has changed, or this node takes no writes. If the event is still dead, the next look finds it.
    --in_flight_;
    next_look_us_ = clock_.steady_us() + kLookPauseUs;
  });
}

void DeadLetterWriter::read(Dead dead) {
  const Group* const group = state_.groups().find(dead.group);
  if (group == nullptr) {
    pass_over(dead);
    return;
  }
  dead.last_removal = last_removal(state_);
  ReadState from;
  from.after = dead.to.prev();
  from.known_losses = wire::kAllLosses;
  const Selector selector = group_selector(dead.group, group->patterns, {});
  reader_.read(selector, from, {.events_max = 1},
               scope().guard([this, dead = std::move(dead)](const std::expected<ReadBatch, ReadError>& batch) mutable {
                 if (batch) {
                   store(std::move(dead), batch->events);
                 } else {
                   --in_flight_;  // the event is dead again once the lease has expired
                 }
               }));
}

void DeadLetterWriter::store(Dead dead, const std::vector<ReadEvent>& events) {
  if (events.empty() || events.front().position != dead.to ||
      !is_wanted(dead, events.front().view().topic, events.front().offset)) {
    pass_over(dead);
    return;
  }
  auto letter = letter_of(dead, events.front().view(), events.front().offset);
  if (!letter) {
    stored(dead, letter.error());
    return;
  }
  write(*std::move(letter), [this, dead = std::move(dead)](const wire::Outcome& outcome) { stored(dead, outcome); });
}

bool DeadLetterWriter::is_wanted(const Dead& dead, std::string_view topic, Offset offset) const {
  const Group* group = state_.groups().find(dead.group);
  if (group == nullptr || !state_.topics().retains(topic, offset, dead.to)) { return false; }
  return group_selector(dead.group, group->patterns, dead.topic).matches(topic);
}

std::expected<WriteRequest, wire::Refused> DeadLetterWriter::letter_of(const Dead& dead, const wire::EventView& event,
                                                                       Offset offset) const {
  const std::string id =
      letter_id(dead.group, event.topic, letter_id_end(state_.topics(), event.topic, offset, dead.to));
  const PublishedEvent original = as_published(event, offset);
  const auto [topic, number] = values::split_partition(original.event.topic);
  const std::string_view replayed_from = replayed_group(event.topic) ? header_of(event, kLetterPartition) : "";
  const bool is_partitioned = number != 0 || has_partitions(state_.topics(), event.topic);
  const std::array<std::pair<std::string_view, std::string>, 8> origin{{
      {kLetterGroup, dead.group},
      {kLetterTopic, std::string(topic)},
      {kLetterPartition, is_partitioned ? std::to_string(number) : std::string(replayed_from)},
      {kLetterOffset, std::to_string(original.offset.value)},
      {kLetterId, std::string(original.event.id)},
      {kLetterSource, std::string(original.event.source)},
      {kLetterDeliveries, std::to_string(dead.deliveries)},
      {kLetterReason, dead.reason},
  }};
  wire::EventView letter = event;
  letter.topic = dead.topic;
  letter.id = id;
  letter.source = {};
  drop_marks(letter);
  // A dead letter that dies in another group says where it was last.
  std::erase_if(letter.headers, [](const wire::Header& header) { return header.name.starts_with(kLetterHeaders); });
  for (const auto& [name, value] : origin) {
    if (!value.empty()) { letter.headers.push_back({.name = name, .value = value}); }
  }
  wire::PublishBuilder builder;
  builder.add(letter);
  builder.expect(kLastRemovalName, dead.last_removal);
  builder.commit({.group = dead.group, .lease = dead.lease, .position = dead.to});
  auto bytes = builder.finish();
  if (!bytes) {
    return std::unexpected(wire::Refused{
        .kind = wire::RefusalKind::too_large, .event = 0, .offset = {}, .detail = std::move(bytes.error().text)});
  }
  return to_write_request(*std::move(bytes));
}

void DeadLetterWriter::pass_over(const Dead& dead) {
  life_.notice("group '" + dead.group + "' passes over position " + std::to_string(dead.to.value) +
               ": the event was removed, or the group no longer reads its topic, before it could go to '" + dead.topic +
               "'");
  wire::GroupChange change{
      .group = dead.group, .action = wire::GroupAction::commit, .to = dead.to, .lease = dead.lease};
  write(std::move(change), [this](const wire::Outcome& /*outcome*/) { --in_flight_; });
}

/// After a refusal, the event stays with its group. It is dead again once the lease has expired.
void DeadLetterWriter::stored(const Dead& dead, const wire::Outcome& outcome) {
  const auto* refused = std::get_if<wire::Refused>(&outcome);
  if (refused != nullptr && refused->kind == wire::RefusalKind::moved_on && dead.last_removal != last_removal(state_)) {
    return read(dead);  // it may be among the events that were removed
  }
  --in_flight_;
  if (refused == nullptr) {
    put_off_.erase(dead.group);
    return;
  }
  PutOff& put_off = put_off_[dead.group];
  put_off.until_us = clock_.steady_us() + kPutOffUs;
  put_off.after = dead.to;
  if (std::exchange(put_off.why, refused->detail) != refused->detail) {
    life_.notice("a dead letter of group '" + dead.group + "' cannot be written to the topic '" + dead.topic +
                 "', it is tried again: " + refused->detail);
  }
}

void DeadLetterWriter::write(WriteRequest request, std::move_only_function<void(wire::Outcome)> done) {
  write_(std::move(request), kLetterTimeoutMs, scope().guard(std::move(done)));
}

}  // namespace weir::broker
