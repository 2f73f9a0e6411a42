#include "broker/core/features/admin/log_outlines.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

namespace weir::broker {
namespace {

constexpr std::uint32_t kOutlineEntriesMax = 1000;
/// How much of the log one outline reads at most. If that is not enough, it shows fewer entries.
constexpr std::size_t kOutlineBytesMax = std::size_t{16} << 20U;

/// Shows the names of what an entry changes in the place of topics.
template <class Change>
void outline_changes(const std::vector<Change>& changes, std::string Change::* name, EntryOutline& outline) {
  outline.event_count = static_cast<std::uint32_t>(changes.size());
  for (const auto& change : changes) {
    if (outline.events.size() < kOutlineEventsMax) {
      outline.events.push_back({.topic = change.*name, .id = {}, .offset = std::nullopt, .duplicate = false});
    }
  }
}

[[nodiscard]] std::string detail_of(const wire::PackEntry& entry) {
  const std::string last = std::to_string(entry.last.value);
  const std::string stretch = std::to_string(entry.first.value) + "-" + last;
  switch (entry.action) {
    case wire::PackAction::cut:
      return "cut to " + last;
    case wire::PackAction::merge:
      return "merge " + stretch;
    case wire::PackAction::drop:
      return "drop " + stretch;
    case wire::PackAction::erase:
      return "erase to " + last;
    case wire::PackAction::store:
      return "store " + stretch;
    case wire::PackAction::archive:
      return entry.last == raft::Index{} ? "archive from here" : "archived at most to " + last;
    case wire::PackAction::recount:
      return "recount as of " + last;
    case wire::PackAction::mark:
      break;
  }
  return "mark";
}

}  // namespace

void LogOutlines::read(raft::Index from, std::uint32_t limit, Done done) {
  if (!replica_.has_begun()) {
    done(LogOutline{});
    return;
  }
  const raft::Index last = replica_.raft().last_index();
  const std::uint64_t count = std::clamp(limit, 1U, kOutlineEntriesMax);
  const raft::Index asked = from.value > 0 ? from : raft::Index{last.value >= count ? last.value - count + 1 : 1};
  const raft::Index first = std::max(asked, disk_.first_index());
  if (first > last) {
    done(outline(std::vector<raft::Entry>()));
    return;
  }
  const raft::Index end{std::min(last.value, first.value + count - 1)};
  if (const auto entries = replica_.raft().tail(first, end, kOutlineBytesMax); !entries.empty()) {
    done(outline(entries));
    return;
  }
  disk_.read(first, end, kOutlineBytesMax,
             [this, token = scope_.token(),
              done = std::move(done)](std::expected<std::vector<raft::Entry>, storage::Error> entries) mutable {
               if (token.is_cancelled() || !entries) {
                 done(std::unexpected(token.is_cancelled() ? ReadError::stopping : ReadError::damaged));
                 return;
               }
               done(outline(*entries));
             });
}

LogOutline LogOutlines::outline(const std::vector<raft::Entry>& entries) const {
  LogOutline outlines;
  outlines.first = disk_.first_index();
  outlines.last = replica_.raft().last_index();
  outlines.commit_index = replica_.raft().commit_index();
  outlines.applied_index = state_.applied_index();
  for (const auto& entry : entries) { outlines.entries.push_back(outline(entry)); }
  return outlines;
}

EntryOutline LogOutlines::outline(const raft::Entry& entry) const {
  EntryOutline outline;
  outline.index = entry.index;
  outline.term = entry.term;
  outline.command = raft::to_string(entry.command);
  outline.bytes = entry.data.size();
  if (entry.index <= state_.applied_index()) {
    outline.state = EntryState::applied;
  } else if (entry.index <= replica_.raft().commit_index()) {
    outline.state = EntryState::committed;
  }
  if (const auto decoded = decode(entry)) {
    outline.time_ms = (*decoded)->time_ms();
    if (const auto* pack = (*decoded)->pack()) { outline.detail = detail_of(*pack); }
    outline_events(**decoded, outline);
  }
  return outline;
}

void LogOutlines::outline_events(const DecodedEntry& entry, EntryOutline& outline) const {
  if (const auto* dedup = entry.dedup()) {
    outline.event_count = static_cast<std::uint32_t>(dedup->claims.size());
    for (const auto& claim : dedup->claims) {
      if (outline.events.size() < kOutlineEventsMax) {
        outline.events.push_back({.topic = claim.topic, .id = claim.id, .offset = std::nullopt, .duplicate = false});
      }
    }
    return;
  }
  if (const auto* topics = entry.topic()) {
    return outline_changes(topics->changes, &wire::TopicChange::topic, outline);
  }
  if (const auto* groups = entry.group()) {
    return outline_changes(groups->changes, &wire::GroupChange::group, outline);
  }
  if (const auto* tokens = entry.token()) {
    return outline_changes(tokens->changes, &wire::TokenChange::name, outline);
  }
  if (const auto* kafka = entry.kafka()) { return outline_changes(kafka->changes, &wire::KafkaChange::name, outline); }
  const auto* events = entry.publish();
  if (events == nullptr) { return; }
  outline.event_count = events->event_count();
  // Nothing is known of the events of an entry that was packed or removed, and only waits for its file to go.
  const bool is_indexed = outline.state == EntryState::applied && entry.index >= state_.first_needed();
  const auto row = is_indexed ? state_.events().find(entry.index) : std::nullopt;
  std::map<std::string_view, std::uint64_t> given;  // per topic, how many offsets were assigned so far
  for (std::uint32_t i = 0; i < std::min<std::size_t>(events->event_count(), kOutlineEventsMax); ++i) {
    OutlineEvent event{.topic = std::string(events->topics()[events->topic_number(i)]),
                       .id = std::string(events->id(i)),
                       .offset = std::nullopt,
                       .duplicate = is_indexed && (!row || std::ranges::binary_search(row->skipped, i))};
    const auto topic = row && !event.duplicate ? state_.topics().find_as_of(entry.index, event.topic) : std::nullopt;
    if (topic) {
      event.offset = row->part_of(*topic)->first_offset + given[events->topics()[events->topic_number(i)]]++;
    }
    outline.events.push_back(std::move(event));
  }
}

}  // namespace weir::broker
