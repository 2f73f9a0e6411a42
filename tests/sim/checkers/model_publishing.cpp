// What PUBLISH and BATCH entries mean to the model.
#include <algorithm>
#include <utility>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/sim/checkers/model.hpp"

namespace weir::sim {
namespace {

[[nodiscard]] IdModel::Id id_of(const wire::EventView& event) {
  return {std::string(topic_in(broker::destination(event))), std::string(event.source), std::string(event.id)};
}

/// No event of the workloads has headers that count below Level::whole_usage.
[[nodiscard]] std::uint64_t metadata_of(const wire::EventView& event) {
  std::uint64_t bytes = event.source.size() + event.id.size() + event.key.size() + event.content_type.size();
  for (const auto& [name, value] : event.headers) {
    bytes += name == "$created" || name.starts_with("$:weir-") ? 0 : name.size() + value.size();
  }
  return bytes;
}

}  // namespace

void Model::apply(const wire::PublishView& entry) {
  pass(entry.time_ms());
  for (std::uint32_t number = 0; number < entry.request_count(); ++number) {
    const wire::RequestView request = entry.request(number);
    if (broker::takes_staged(request)) {
      take_staged(entry, request);
    } else if (request.producer && entry.event(request.first_event).topic == broker::kStagingTopic) {
      const wire::EventView envelope = entry.event(request.first_event);
      predictions_.add(applied_index_, text_of_request(*request.producer, std::string(envelope.key)),
                       stage_batch(envelope, *request.producer));
    } else if (request.producer) {
      const std::string partition(entry.event(request.first_event).topic);
      predictions_.add(applied_index_, text_of_request(*request.producer, partition),
                       apply_record_batch(entry, request));
    } else if (!is_placed(entry, request)) {
      ++coverage_.misplaced_requests;
      misplaced_at_ = applied_index_;
    } else if (!request.takes.empty()) {
      apply_takes(entry, request);
    } else if (request.commits.empty()) {
      apply(entry, request);
    } else if (entry.event(request.first_event).topic == kResultsTopic) {
      apply_result(entry.event(request.first_event), request.commits.front());
    } else if (ids_.find(id_of(entry.event(request.first_event))) != nullptr || meets_expectations(entry, request)) {
      apply_letter(entry.event(request.first_event), request.commits.front());
    }
  }
}

std::vector<std::uint64_t> Model::apply(const wire::PublishView& entry, const wire::RequestView& request) {
  const std::string key(request.request_id);
  Batch batch{.index = applied_index_, .events = {}, .stored = {}, .principal = request.principal};
  for (std::uint32_t i = 0; i < request.event_count && !key.empty(); ++i) {
    const wire::EventView event = entry.event(request.first_event + i);
    batch.events.emplace_back(id_of(event), event.body);
  }
  if (answer_by_key(key, batch) || !accepts(entry, request)) { return {}; }
  const bool may_repeat = !key.empty() || (request.producer && producers_.has_lost_track(request.producer->id));
  const std::size_t events_before = events_.size();
  BatchAnswer answer{.index = applied_index_, .positions = {}};
  for (std::uint32_t i = 0; i < request.event_count; ++i) {
    const wire::EventView event = entry.event(request.first_event + i);
    const KnownId* const known = event.id.empty() ? nullptr : ids_.find(id_of(event));
    // Clients repeat a delayed event only with the same content, and give it no id in a batch with a key.
    if (find_delayed(broker::destination(event), event.id) != nullptr) { continue; }
    // Only an id, a key or a producer's row makes a request safe to repeat.
    if (known == nullptr && !bodies_.emplace(event.body).second && event.id.empty() && !may_repeat &&
        !wire::is_tombstone(event.content_type, event.body)) {
      verdict_.fail("stored twice: '" + std::string(event.body) + "' of topic " + std::string(event.topic));
    }
    if (known == nullptr && event.topic == broker::kScheduleTopic) {
      schedule_event(event);
      // Its key may last longer than the model knows (Retrier), and members keep their log for that.
      if (!key.empty()) { with_outlived_ids_.emplace(broker::destination(event)); }
      continue;
    }
    coverage_.replaced_duplicates += known != nullptr && known->replaced_body ? 1 : 0;
    coverage_.packed_duplicates += known != nullptr && known->since <= packed_to_ ? 1 : 0;
    batch.stored.push_back(known == nullptr ? store(event) : 0);
    if (known == nullptr && !key.empty()) { key_ids_[batch.stored.back()] = ids_.add_key(std::get<0>(id_of(event))); }
    answer.positions.push_back(known == nullptr ? batch.stored.back() : known->position);
  }
  if (!key.empty()) {
    if (events_.size() == events_before && level_ >= wire::Level::lasting_ids) {
      claim_entries_.push_back(applied_index_);
    }
    remember_batch(key, std::move(batch));
    answers_[key].push_back(answer);
  }
  return std::move(answer.positions);
}

/// A result has no id: only its commit keeps it from being stored again.
void Model::apply_result(const wire::EventView& result, const wire::GroupPosition& commit) {
  if (!groups_.commit_in_batch(commit, log())) { return; }
  store(result);
  ++coverage_.results;
}

void Model::apply_letter(const wire::EventView& letter, const wire::GroupPosition& commit) {
  const ModelEvent& event = events_.at(commit.position.value - 1);
  const std::string id = std::string(kWorkersGroup) + "/" + event.topic + "/" + std::to_string(event.offset);
  // The offsets of a forgotten name repeat, so they do not make an id.
  const bool may_repeat = forgotten_.contains(event.topic) && forgotten_.at(event.topic) != 0 && !event.removed_by;
  const bool has_id = letter.id == id + "@" + std::to_string(event.position) || (letter.id == id && !may_repeat);
  if (!groups_.is_for_dead(commit.lease) || letter.topic != kDeadTopic || !has_id || letter.body != event.body ||
      std::ranges::any_of(letter.headers, values::is_mark, &wire::Header::name)) {
    verdict_.fail("the dead letter '" + std::string(letter.id) + "' is not that of '" + event.body + "'");
  }
  const bool is_packed = event.log_index <= packed_to_;
  const bool is_new = ids_.find(id_of(letter)) == nullptr;
  if (groups_.commit_in_batch(commit, log()) && is_new) {
    store(letter);
    note_copy(commit.position.value);
    ++coverage_.dead_letters;
    coverage_.packed_dead_letters += is_packed ? 1 : 0;
  }
}

bool Model::accepts(const wire::PublishView& entry, const wire::RequestView& request) {
  std::set<std::string_view> closing;
  bool any_new = false;
  std::map<IdModel::Id, std::string> own;
  for (std::uint32_t i = 0; i < request.event_count; ++i) {
    const wire::EventView event = entry.event(request.first_event + i);
    const bool has_id = !event.id.empty() && ids_.remembers_ids(std::string(broker::destination(event)));
    if (const KnownId* known = has_id ? ids_.find(id_of(event)) : nullptr) {
      if (known->replaced_body == event.body) { continue; }
      if (known->position == 0 || events_[known->position - 1].body != event.body) {
        return false;  // claimed, or used for something else
      }
      continue;
    }
    any_new = true;
    if (has_id && own.try_emplace(id_of(event), event.body).first->second != event.body) { return false; }
    if (const std::string_view topic = broker::destination(event); is_closed(topic) || closing.contains(topic)) {
      too_late_[std::string(event.body)] = applied_index_;
      return false;
    }
    if (has_header_named(event, values::kLastMark)) { closing.insert(event.topic); }
  }
  const auto must_wait = [this](std::string_view topic) { return transactions_.is_publishing_to(std::string(topic)); };
  if (std::ranges::any_of(closing, must_wait)) { return false; }
  return !any_new || meets_expectations(entry, request);
}

/// Clients here expect an offset of a topic's first partition. Their events must not go to another.
bool Model::meets_expectations(const wire::PublishView& entry, const wire::RequestView& request) const {
  return std::ranges::all_of(request.expectations, [&](const wire::Expectation& expectation) {
    if (expectation.topic == broker::kLastRemovalName) {
      return may_copy(entry, request, raft::Index{expectation.next.value});
    }
    for (std::uint32_t i = 0; i < request.event_count; ++i) {
      const std::string_view name = entry.event(request.first_event + i).topic;
      if (topic_in(name) == expectation.topic && name != expectation.topic) { return false; }
    }
    return next_offset(std::string(expectation.topic)) == expectation.next.value;
  });
}

std::uint64_t Model::store(const wire::EventView& event) {
  Topic& topic = open_topic(std::string(event.topic));
  const std::uint64_t position = events_.size() + 1;
  events_.push_back({.topic = std::string(event.topic),
                     .source = std::string(event.source),
                     .id = std::string(event.id),
                     .key = std::string(event.key),
                     .body = std::string(event.body),
                     .offset = topic.positions.size(),
                     .position = position,
                     .time_ms = time_ms_,
                     .log_index = applied_index_,
                     .is_tombstone = wire::is_tombstone(event.content_type, event.body),
                     .is_record = has_header_named(event, "$created"),
                     .has_empty_key = has_header_named(event, "$empty-key"),
                     .has_ttl = ttl_of(event) != 0,
                     .subject = subject_of(event),
                     .metadata = level_ >= wire::Level::whole_usage ? metadata_of(event) : 0,
                     .is_under_quota = has_quota_});
  if (broker::replayed_group(event.topic)) { note_copy(std::stoull(std::string(event.id))); }
  if (event.topic.starts_with("k/") || event.topic == kEndingKeysTopic) {
    keys_[{std::string(topic_in(event.topic)), events_.back().key}].push_back(position);
  }
  event_ids_.push_back(
      event.id.empty() || event.topic == broker::kScheduleTopic ? nullptr : ids_.add_event(id_of(event), position));
  coverage_.partitioned_events += partition_in(event.topic) != 0 ? 1 : 0;
  topic.since_ms = time_ms_;
  if (event.topic != broker::kScheduleTopic) { follow_marks(event, topic); }
  topic.positions.push_back(position);
  topic.sums.push_back(topic.sums.back() + event.body.size());
  topic.bytes += event.body.size();
  return position;
}

}  // namespace weir::sim
