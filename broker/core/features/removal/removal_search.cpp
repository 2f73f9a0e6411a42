#include "broker/core/features/removal/removal_search.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/features/removal/removal_reach.hpp"
#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/query/removed_search.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

using RemovalStage = RemovalCursor::Stage;
using RemovedKind = wire::EventRemoval::Kind;

/// The selector of all partitions of a topic, which may be the broker's own.
[[nodiscard]] Selector selector_of_place(const std::string& topic) {
  return is_internal(topic) ? Selector{{Pattern::internal(topic)}} : selector_of(std::vector{topic});
}

}  // namespace

struct RemovalSearch::Search {
  Search(const StateView& state, RemovalQuery asked, std::uint64_t pause_us, RemovalDone respond)
      : query(std::move(asked)), reach(state, query), pause_at_us(pause_us), done(std::move(respond)) {}

  RemovalQuery query;
  RemovalReach reach;
  std::uint64_t pause_at_us;  ///< the rest of its time is left to the write
  RemovalDone done;
  RemovalPlan plan{.change = {.topic = query.topic, .action = wire::TopicAction::remove_events, .settings = {}}};
  RemovalCursor first;  ///< where this page began
  RemovalCursor at;
  std::string place;  ///< the name of RemovalCursor::Round::place
  std::vector<SelectedEvent> selected;
  raft::Index last_removal;  ///< when this page began
  std::size_t events_max = query.events_max;
  std::size_t scans_left = query.scan_max;
  bool has_read = false;

  [[nodiscard]] bool is_by_offset() const { return std::holds_alternative<RemovalQuery::ByOffset>(query.events); }
  /// Where the reading of this stage or place ends.
  [[nodiscard]] Position end() const {
    if (at.stage == RemovalStage::delayed) { return Position{kNumberLimit}; }
    return at.stage == RemovalStage::originals ? at.last : at.round.to;
  }
  [[nodiscard]] bool selects(const ReadEvent& event) const {
    if (at.stage == RemovalStage::delayed) { return reach.is_delayed(event, at.last); }
    return at.stage == RemovalStage::originals ? reach.is_original(event, at.last) : reach.is_letter(event, at.last);
  }

  void refuse(wire::RefusalKind kind, std::string why) { done(std::unexpected(wire::refusal(kind, std::move(why)))); }
  void refuse_unreadable(StartError error) {
    refuse(error == StartError::bucket_unavailable ? wire::RefusalKind::bucket_unavailable : wire::RefusalKind::unfit,
           "the topic's events cannot be read at the moment; nothing was removed, try again");
  }
  void respond(const StateView& state, RemovalKeys::Checked checked);
};

void RemovalSearch::plan(RemovalQuery query, std::uint32_t timeout_ms, RemovalDone done) {
  auto search = std::make_shared<Search>(state_, std::move(query), clock_.deadline_us(timeout_ms / 2), std::move(done));
  reads_.barrier(clock_.deadline_us(timeout_ms), scope_.guard([this, search](bool has_caught_up) {
    if (has_caught_up) { return begin(search); }
    search->refuse(wire::RefusalKind::no_leader, "no leader confirmed in time what is committed; nothing was removed");
  }));
}

void RemovalSearch::begin(const SearchPtr& search) {
  const RemovalQuery& query = search->query;
  const auto* const filter = std::get_if<EventFilter>(&query.events);
  if (filter == nullptr && !state_.topics().find_live(query.topic)) {
    return search->refuse(wire::RefusalKind::no_topic, "topic '" + query.topic + "' not found");
  }
  const Position end = state_.last_position();
  const RemovalStage stage = filter != nullptr ? RemovalStage::delayed : RemovalStage::originals;
  RemovalCursor& at = search->at;
  at = query.rest.value_or(RemovalCursor{.epoch = members_.epoch(), .after = {}, .last = end, .stage = stage});
  const bool fits = filter != nullptr || !query.rest || at.stage == RemovalStage::copies;
  if (at.epoch != members_.epoch() || std::max(at.last, at.round.to) > end || !fits) {
    return search->refuse(wire::RefusalKind::malformed, "`after` is of another log or request; begin again without it");
  }
  search->first = at;
  search->last_removal = state_.tables().removed_events.last_entry();
  search->plan.change.removal.has_details = true;
  // The table fills up to its last row. Once it is full, apply refuses the next event.
  const std::size_t room = kRemovedEventsMax - state_.tables().removed_events.live_count();
  if (!query.is_dry_run) { search->events_max = std::clamp<std::size_t>(room, 1, query.events_max); }
  if (at.stage != RemovalStage::copies) {
    return filter != nullptr ? resume(search) : begin_at(search, std::get<RemovalQuery::ByOffset>(query.events));
  }
  // A round begins only now that the last one is written.
  if (!at.round.place) { at.round.to = end; }
  search->place = at.round.place ? state_.topics()[*at.round.place].name : std::string_view();
  search->reach.is_place(search->place) ? resume(search) : enter_next_place(search);
}

void RemovalSearch::begin_at(const SearchPtr& search, RemovalQuery::ByOffset asked) {
  const std::string& topic = search->query.topic;
  if (asked.partition >= state_.topics().partition_count(topic)) {
    return search->refuse(wire::RefusalKind::no_topic,
                          "topic '" + topic + "' has no partition " + std::to_string(asked.partition));
  }
  const PartitionInfo partition = state_.topics().partition(values::partition_name(topic, asked.partition));
  if (asked.offset >= partition.next_offset) {
    return search->refuse(wire::RefusalKind::no_topic,
                          "topic '" + topic + "' has no offset " + std::to_string(asked.offset.value) + " yet");
  }
  if (asked.offset < partition.first_offset) { return begin_copies(search, {}); }
  reads_.start(search->reach.topics(), FromOffset{asked.offset},
               scope_.guard([this, search](const std::expected<ReadStart, StartError>& start) {
                 if (!start) { return search->refuse_unreadable(start.error()); }
                 search->at.after = start->state.after;
                 resume(search);
               }));
}

// --- reading

void RemovalSearch::resume(const SearchPtr& search) {
  const bool has_done_its_share = search->scans_left == 0 || clock_.steady_us() >= search->pause_at_us;
  const bool may_pause = search->has_read && !(search->is_by_offset() && search->at.stage == RemovalStage::originals);
  if (has_done_its_share && may_pause) {
    search->plan.next = search->at;
    return end_page(search);
  }
  turns_.later(scope_.guard([this, search] { read(search); }));
}

void RemovalSearch::read(const SearchPtr& search) {
  const RemovalCursor& at = search->at;
  // Events that are gone need no removal, and so are no gap.
  ReadState from{.after = at.after, .known_losses = wire::kAllLosses};
  ReadLimits limits = kRemovalBatch;
  limits.events_max = std::clamp<std::size_t>(search->scans_left, 1, limits.events_max);
  Selector selector = search->reach.topics();
  if (at.stage == RemovalStage::delayed) {
    const auto envelope = search->reach.next_envelope(at.after);
    if (!envelope || *envelope > state_.last_position()) { return end_reading(search); }
    from.after = envelope->prev();
    selector = selector_of_place(std::string(kScheduleTopic));
  } else if (at.stage == RemovalStage::copies) {
    selector = selector_of_place(search->place);
  } else if (const auto* const asked = std::get_if<RemovalQuery::ByOffset>(&search->query.events)) {
    from.offset_floor = asked->offset;
    limits.events_max = 1;
  }
  reads_.read(selector, from, limits, scope_.guard([this, search](const std::expected<ReadBatch, ReadError>& batch) {
    batch ? take(search, *batch) : search->refuse_unreadable(start_error_of(batch.error()));
  }));
}

void RemovalSearch::take(const SearchPtr& search, const ReadBatch& batch) {
  RemovalCursor& at = search->at;
  search->has_read = true;
  search->scans_left -= std::min(search->scans_left, std::max<std::size_t>(batch.events.size(), 1));
  for (const ReadEvent& event : batch.events) {
    if (event.position > search->end()) { return end_reading(search); }
    if (!search->selects(event)) { continue; }
    at.after = event.position.prev();
    if (search->selected.size() == search->events_max) {
      search->plan.next = at;
      return end_page(search);
    }
    select(*search, event);
  }
  at.after = std::max(at.after, batch.next.after);
  const bool has_its_event = search->is_by_offset() && at.stage == RemovalStage::originals && !batch.events.empty();
  batch.up_to_date || at.after >= search->end() || has_its_event ? end_reading(search) : resume(search);
}

void RemovalSearch::select(Search& search, const ReadEvent& event) const {
  const std::string_view name = values::whole_topic(event.entry->topic(event.ordinal));
  const auto topic = state_.topics().find(name);
  if (!topic) { return; }
  search.at.round.is_last = false;
  SelectedEvent& selected = search.selected.emplace_back();
  selected.before = search.at;
  selected.event = {.position = event.position,
                    .offset = event.offset,
                    .partition = partition_holding(event),
                    .topic = static_cast<std::uint32_t>(topic->value)};
  if (search.at.stage == RemovalStage::delayed) {
    selected.event.kind = RemovedKind::delayed;
    search.plan.again = search.first;
    return;
  }
  const bool is_original = search.at.stage == RemovalStage::originals;
  selected.event.kind = is_original ? RemovedKind::original : RemovedKind::letter;
  if (is_original && search.is_by_offset()) { search.at.round.from = event.position; }
  selected.key = event.entry->key(event.ordinal);
  selected.is_tombstone = event.entry->is_tombstone(event.ordinal);
  selected.is_of_whole_key = is_original && search.reach.takes_whole_keys();
}

// --- from one stage to the next

void RemovalSearch::end_reading(const SearchPtr& search) {
  RemovalCursor& at = search->at;
  if (at.stage == RemovalStage::copies) { return enter_next_place(search); }
  if (at.stage == RemovalStage::originals) { return begin_copies(search, at.round.from); }
  // What was delivered meanwhile is among the originals. Half way through an entry, it may be in neither place.
  if (!state_.is_applying()) { at = {.epoch = at.epoch, .after = {}, .last = state_.last_position()}; }
  resume(search);
}

void RemovalSearch::begin_copies(const SearchPtr& search, Position from) {
  search->at.stage = RemovalStage::copies;
  // A copy may be on its way even if its event is gone. So a write must follow, whatever was found.
  const bool is_last = search->selected.empty() && !search->reach.next_place({});
  search->at.round = {.from = from, .to = state_.last_position(), .is_last = is_last};
  enter_next_place(search);
}

void RemovalSearch::enter_next_place(const SearchPtr& search) {
  auto place = search->reach.next_place(search->place);
  if (!place) { return end_round(search); }
  search->place = *std::move(place);
  const auto topic = state_.topics().find_live(search->place);
  if (!topic) {
    return turns_.later(scope_.guard([this, search] { enter_next_place(search); }));
  }
  search->at.round.place = topic;
  search->at.after = search->at.round.from;
  resume(search);
}

void RemovalSearch::end_round(const SearchPtr& search) {
  RemovalCursor& at = search->at;
  if (!at.round.is_last && !search->query.is_dry_run) {
    at.round = {.from = at.round.to, .to = at.round.to, .is_last = true};
    search->plan.next = at;
    search->plan.ends_round = true;
  }
  end_page(search);
}

// --- the plan

void RemovalSearch::end_page(const SearchPtr& search) {
  const auto is_selected = [search](const ReadEvent& event) {
    return search->reach.is_original(event, search->at.last) || search->reach.is_letter(event, search->at.last);
  };
  keys_.check(std::move(search->selected), is_selected, search->pause_at_us,
              [this, search](std::expected<RemovalKeys::Checked, StartError> checked) {
                checked ? search->respond(state_, *std::move(checked)) : search->refuse_unreadable(checked.error());
              });
}

void RemovalSearch::Search::respond(const StateView& state, RemovalKeys::Checked checked) {
  wire::EventRemoval& removal = plan.change.removal;
  if (checked.count < checked.events.size()) {
    plan.next = std::move(checked.events[checked.count].before);
    plan.ends_round = false;
    checked.events.resize(checked.count);
  }
  for (SelectedEvent& each : checked.events) {
    const Topic topic = state.topics()[TopicId{each.event.topic}];
    if (!each.stays) {
      removal.events.push_back(each.event);
    } else if (!topic.removed && (!each.is_tombstone || is_by_offset())) {
      plan.current.push_back({.topic = std::string(topic.name), .key = std::move(each.key)});
    }
  }
  std::ranges::sort(removal.events, {}, &wire::EventRemoval::Event::position);
  if (checked.rests_on_others) { removal.last_removal = last_removal; }
  done(std::move(plan));
}

}  // namespace weir::broker
