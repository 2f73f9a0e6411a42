#include "broker/core/reading/live_source.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/reading/read_page.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "raft/check.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// Looking up so many topics holds the core strand for about 5 ms. Readers of a larger entry use their cursors.
constexpr std::size_t kDescribedTopicsMax = 16'384;

/// A member that catches up may apply an event and its removal in one run.
[[nodiscard]] bool removes_from(const AppliedRun& run, const wire::TopicEntry& entry) {
  const auto first = std::ranges::find_if(run.entries, [](const AppliedEntry& each) { return each.stored_count > 0; });
  return first != run.entries.end() && std::ranges::any_of(entry.changes, [&first](const wire::TopicChange& change) {
           return !change.removal.events.empty() && change.removal.events.back().position >= first->first_position;
         });
}

}  // namespace

bool LiveSource::has_subscribers() const {
  return std::ranges::any_of(listeners_, [](const auto& listener) { return listener->has_subscribers(); });
}

void LiveSource::applied(const DecodedEntry& entry, const Applied& applied) {
  if (entry.topic() != nullptr && removes_from(run_, *entry.topic())) { return interrupt(); }
  auto records = retractions_of(state_.tables().retractions, entry.index);
  const bool is_news = !applied.topics.empty() || !applied.removed.empty() || records.begin() != records.end();
  if (!is_news || !has_subscribers()) { return; }
  if (!applied.topics.empty() && entry.publish()->topics().size() > kDescribedTopicsMax) { interrupt(); }
  run_.last_index = entry.index;
  if (run_.is_incomplete) { return; }
  AppliedEntry& described = run_.entries.emplace_back();
  if (!applied.topics.empty()) { describe_events(entry, described); }
  for (const TopicId topic : applied.removed) { described.removed.emplace_back(state_.topics()[topic].name); }
  for (const Retraction& record : records) {
    if (record.kind == Retraction::Kind::events) { described.retracted.push_back(record.topic); }
  }
  run_.bytes += sizeof(AppliedEntry) + entry.memory_bytes() + described.topics.size() * sizeof(AppliedTopic) +
                (described.removed.size() + described.retracted.size()) * kTopicBytesMax;
}

void LiveSource::describe_events(const DecodedEntry& entry, AppliedEntry& described) const {
  auto row = state_.events().find(entry.index);
  WEIR_CHECK(row.has_value(), entry.index.value);
  described.events = *entry.publish();
  described.first_position = row->first_position;
  described.stored_count = row->stored_count;
  described.time_ms = row->time_ms;
  described.skipped = std::move(row->skipped);
  described.topics.reserve(described.events->topics().size());
  const Topics& topics = state_.topics();
  for (const std::string_view name : described.events->topics()) {
    AppliedTopic& topic = described.topics.emplace_back();
    const auto id = topics.find(name);
    const TopicPart* const part = id ? row->part_of(*id) : nullptr;
    if (part == nullptr) { continue; }
    const std::string_view whole = values::whole_topic(name);
    topic = {.has_events = true,
             .has_holes = topics.has_holes() && topics[*id].has_holes,
             .has_partitions = has_partitions(topics, whole),
             .first_offset = part->first_offset,
             .lifecycle = lifecycle_of(topics, whole == name ? id : topics.find(whole))};
  }
}

void LiveSource::interrupt() {
  run_ = {.last_index = state_.applied_index(), .is_incomplete = true};
}

void LiveSource::flush(Position stale_before) {
  if (run_.entries.empty() && !run_.is_incomplete) { return; }
  run_.stale_before = stale_before;
  const auto run = std::make_shared<const AppliedRun>(std::exchange(run_, {}));
  for (const auto& listener : listeners_) {
    if (listener->has_subscribers()) { listener->applied(run); }
  }
}

}  // namespace weir::broker
