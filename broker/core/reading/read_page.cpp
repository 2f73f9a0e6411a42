#include "broker/core/reading/read_page.hpp"

#include <utility>

#include "broker/core/state/query/partitioning.hpp"
#include "broker/core/state/query/removed_search.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// Whether the selector names one topic, which may lack offsets.
[[nodiscard]] bool names_topic_with_holes(const Topics& topics, const Selector& selector) {
  const auto name = topics.has_holes() ? selector.single_topic() : std::nullopt;
  const auto topic = name ? topics.find(*name) : std::nullopt;
  return topic && topics[*topic].has_holes;
}

[[nodiscard]] Position expired_to(const Topics& topics, const Selector& selector) {
  const auto name = selector.single_topic();
  if (!name) { return {}; }
  const Position forgotten = std::min(topics.forgotten().to(selector), topics.created_after(*name));
  const auto found = topics.find(*name);
  return found && topics[*found].expired ? std::max(forgotten, topics[*found].removed_to) : forgotten;
}

/// Most events follow one of the same topic, and then need no lookup.
void mark_partitioned_events(const Topics& topics, std::vector<ReadEvent>& events) {
  std::string_view last_name;
  bool is_partitioned = false;
  for (ReadEvent& event : events) {
    const std::string_view name = event.entry->topic(event.ordinal);
    if (std::exchange(last_name, name) != name) { is_partitioned = has_partitions(topics, name); }
    event.has_partitions = is_partitioned;
  }
}

}  // namespace

TopicLifecycle lifecycle_of(const Topics& topics, const Selector& selector) {
  const auto name = selector.single_topic();
  return lifecycle_of(topics, name ? topics.find(values::whole_topic(*name)) : std::nullopt);
}

TopicLifecycle lifecycle_of(const Topics& topics, std::optional<TopicId> whole_topic) {
  if (!whole_topic) { return {}; }
  const Topic topic = topics[*whole_topic];
  return {.is_known = true,
          .is_live = !topic.removed,
          .removal = topic.expired ? LossCause::expired : LossCause::deleted,
          .created_at = topic.created_at,
          .created_after = topic.created_after,
          .removed_at = topic.claims_before > topic.created_at ? topic.claims_before : raft::Index{},
          .closed_at = topic.closed ? topic.last_position : Position{}};
}

ReadPage::ReadPage(const LocalState& state, Selector selector, ReadState from, ReadLimits limits)
    : state_(state), selector_(std::move(selector)), limits_(limits) {
  batch_.next = from;
  skip_to(is_forward() ? Position{} : state.last_position());
}

bool ReadPage::ends_before(std::size_t count, std::size_t bytes) const {
  if (limits_.end == BatchEnd::anywhere || is_empty()) { return false; }
  const std::size_t held = batch_.events.size();
  const bool is_half_full = 2 * held >= limits_.events_max || 2 * bytes_ >= limits_.bytes_max;
  const bool fits = held + count <= limits_.events_max && bytes_ + bytes <= limits_.bytes_max;
  return is_half_full && !fits;
}

void ReadPage::expect(std::size_t count) {
  std::vector<ReadEvent>& events = batch_.events;
  const std::size_t needed = std::min(events.size() + count, limits_.events_max);
  if (needed > events.capacity()) { events.reserve(std::min(std::max(needed, 4 * events.size()), limits_.events_max)); }
}

bool ReadPage::is_unwanted(const ReadEvent& event) const {
  // The offset is one of the first partition, if the topic got more while it was being read.
  const auto is_of_floor = [&] {
    return selector_.single_topic() == event.entry->topics()[event.entry->topic_number(event.ordinal)];
  };
  return (event.offset < next().offset_floor && is_of_floor()) || event.time_ms < next().time_floor_ms ||
         state_.local_packs().is_compacted(event.position);
}

void ReadPage::search_removed() {
  removed_digest_ = state_.tables().removed_events.digest();
  may_meet_removed_ = may_have_removed(state_, selector_);
}

void ReadPage::note_gap(RemovedRange gap) {
  if (!is_empty()) { return; }
  batch_.next.known_losses.to = std::max(next().known_losses.to, gap.to);
  know_losses_so_far();
  batch_.removed = std::move(gap);
}

void ReadPage::note_no_gap() {
  // The reader may resume at any event of the page, and those behind that one may be gone by now.
  if (is_empty() && next().known_losses.to > place()) { know_losses_so_far(); }
}

void ReadPage::know_losses_so_far() {
  batch_.next.known_losses.as_of = std::max(next().known_losses.as_of, state_.topics().last_loss());
}

ReadBatch ReadPage::finish() {
  batch_.applied = state_.last_position();
  batch_.read_at = state_.applied_index();
  batch_.lifecycle = lifecycle_of(state_.topics(), selector_);
  if (!is_forward()) { batch_.expired_to = expired_to(state_.topics(), selector_); }
  batch_.last_loss = state_.topics().last_loss();
  batch_.has_holes = names_topic_with_holes(state_.topics(), selector_);
  batch_.spans_partitions = selector_.single_topic() && !state_.topics().names_partitions(selector_);
  if (state_.topics().has_partitioned()) { mark_partitioned_events(state_.topics(), batch_.events); }
  if (next().baseline.is_state) {
    batch_.complete_at = std::max(state_.packs().replaced_to(), state_.tables().removed_events.replaced_to());
  }
  return std::move(batch_);
}

}  // namespace weir::broker
