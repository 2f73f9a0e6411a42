// What a BATCH entry has besides its events: a key by which a repeated request is recognised, and commits of groups.
// Kafka's record batches are recognised too, by their producers' sequence numbers. Those of transactions are staged
// first.
#include <utility>

#include "broker/core/state/apply/publish_pass.hpp"
#include "broker/core/state/query/same_content.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] Producers::Partition producers_partition(const Topics& topics, TopicId id) {
  return {.id = id, .removed_at = topics[id].claims_before};
}

/// Null if the topic of a record batch, which exists, can take it.
[[nodiscard]] const char* misfit_records(const StateView& state, const wire::PublishView& events,
                                         const wire::RequestView& batch) {
  const Topics& topics = state.topics();
  const std::string_view topic = values::whole_topic(events.topics()[events.topic_number(batch.first_event)]);
  const bool is_compacted = topics[*topics.find(topic)].settings.compact == true;
  for (std::uint32_t i = batch.first_event; i < batch.first_event + batch.event_count; ++i) {
    if (events.topic_number(i) != events.topic_number(batch.first_event)) {
      return "a record batch is for one partition";
    }
    if (!is_compacted || !events.key(i).empty()) { continue; }
    if (!events.has_empty_key(i)) { return "the records of a compacted topic need keys"; }
    if (state.level() < wire::Level::empty_keys) {
      return "a compacted topic takes an empty key only once all members are upgraded";
    }
  }
  return nullptr;
}

}  // namespace

std::optional<IdMatch> PublishPass::find_batch() const {
  return is_batch() && !current_.request.request_id.empty() ? search_.match_batch(current_.request.request_id, past_)
                                                            : std::nullopt;
}

/// From Level::packs on, batches are compared by their digests, because that is all that a pack has of one.
std::optional<wire::Outcome> PublishPass::recall() {
  bool is_same = current_.next > 0 || begin_recall();
  for (; is_same && current_.next < current_.request.event_count; ++current_.next) {
    if (!may_look()) { return std::nullopt; }
    is_same = recall_next();
  }
  if (is_same && state_.level() >= wire::Level::packs) {
    const PackedId* const packed = current_.batch->packed;
    is_same = current_.digest.value() == (packed == nullptr ? current_.stored_digest.value() : packed->row.content);
  }
  if (!is_same) {
    // No single event is at fault. This number stands for the whole batch.
    return refuse({.kind = wire::RefusalKind::id_reuse,
                   .event = current_.request.event_count,
                   .offset = {},
                   .detail = "another batch was stored with this Idempotency-Key; nothing was stored now",
                   .names_no_event = true});
  }
  skip_request();
  applied_.duplicates += current_.request.event_count;
  const auto first = results_.begin() + current_.request.first_event;
  return wire::Published{.results = {first, first + static_cast<std::ptrdiff_t>(current_.request.event_count)}};
}

bool PublishPass::begin_recall() {
  current_.digest = BatchDigest(current_.request.commits);
  if (const PackedId* const packed = current_.batch->packed) {
    current_.packed_results = decode_batch_results(packed->detail).value_or(BatchResults{}).events;
    return current_.packed_results.size() == current_.request.event_count;
  }
  const wire::RequestView as = current_.batch->entry->publish()->request(current_.batch->place.ordinal);
  current_.stored_digest = BatchDigest(as.commits);
  current_.stored_first = as.first_event;
  return as.event_count == current_.request.event_count &&
         (state_.level() >= wire::Level::packs || as.commits == current_.request.commits);
}

bool PublishPass::recall_next() {
  const std::uint32_t ordinal = current_.request.first_event + current_.next;
  const wire::EventView event = events_.event(ordinal);
  const IdMatch& batch = *current_.batch;
  current_.digest.add(event);
  std::optional<wire::EventResult> given;
  if (batch.packed == nullptr) {
    const std::uint32_t before = current_.stored_first + current_.next;
    const wire::EventView stored = batch.entry->publish()->event(before);
    if (state_.level() < wire::Level::packs && !is_same_event(stored, event)) { return false; }
    current_.stored_digest.add(stored);
    given = batch.entry == entry_ ? std::optional(results_[before]) : earlier_entry(batch.entry).find(before);
  } else if (const auto& stored = current_.packed_results[current_.next]; stored.position != Position{}) {
    given = {.offset = stored.offset,
             .position = stored.position,
             .time_ms = batch.packed->row.time_ms,
             .partition = stored.partition};
  }
  results_[ordinal] = recall_event(ordinal, given);
  return true;
}

bool PublishPass::is_same_event(const wire::EventView& before, const wire::EventView& now) const {
  return before.topic == now.topic && before.id == now.id && before.source == now.source &&
         is_same_content(before, now, state_.level());
}

wire::EventResult PublishPass::recall_event(std::uint32_t ordinal, const std::optional<wire::EventResult>& given) {
  wire::EventResult result = given.value_or(wire::EventResult{});
  const bool is_delayed = is_envelope(ordinal) || result.is_scheduled();
  if (const auto delayed =
          given && !result.is_scheduled() ? open_envelope(events_.event(ordinal), result.time_ms) : std::nullopt) {
    result = {.offset = {}, .position = {}, .time_ms = delayed->due_ms, .storing = wire::Storing::scheduled};
  }
  // The event was delayed, or a duplicate when the batch was stored. Its id leads to the original, unless that is gone.
  if ((!given || is_delayed) && !events_.id(ordinal).empty()) {
    const auto match = find_id(ordinal);
    if (match && match->is_event()) { result = original(*match); }
    if (match && match->scheduled != nullptr) { result = match->scheduled->second.result(wire::Storing::scheduled); }
  }
  return result.as_duplicate();
}

std::optional<wire::Refused> PublishPass::check_commits(Groups::With with) const {
  if (!is_batch()) { return std::nullopt; }
  for (const auto& commit : current_.request.commits) {
    if (auto refused = tables_.groups.check(commit, state_.now(), with)) { return refused; }
  }
  return std::nullopt;
}

void PublishPass::remember_key() {
  if (!is_batch() || current_.request.request_id.empty()) { return; }
  const auto number = static_cast<std::uint32_t>(applied_.outcomes.size());
  tables_.ids.add(hash_of_batch(current_.request.request_id), {.log_index = entry_->index, .ordinal = number});
  tables_.ids.update_index(delta_);  // the next request may have the same key
}

void PublishPass::commit() {
  for (const auto& commit : std::exchange(accepted_.commits, {})) {
    static_cast<void>(tables_.groups.commit(commit, state_.now()));
  }
  carry_out_takes();
  take_staged();
  close_topics();
}

// --- record batches

std::optional<wire::Outcome> PublishPass::check_batch() {
  const wire::RequestView& request = current_.request;
  if (takes_staged(request)) {
    if (may_take_staged(tables_, events_, request)) { return std::nullopt; }
    return refuse(wire::refusal(wire::RefusalKind::moved_on, "a batch is no longer staged, or it is not its turn"));
  }
  std::optional<Staging>& staging = current_.staging;
  if (topic_of(request.first_event) == kStagingTopic) {
    auto content = request.event_count == 1 ? open_staged(events_.event(request.first_event)) : std::nullopt;
    if (!content) { return refuse(wire::refusal(wire::RefusalKind::malformed, "not the batch of a transaction")); }
    staging = Staging{.producer = *request.producer, .content = *std::move(content)};
  }
  const std::string_view name = staging ? staging->partition() : topic_of(request.first_event);
  if (!topics_.has_partition(name)) {
    return refuse(wire::refusal(wire::RefusalKind::no_topic, "topic '" + std::string(name) + "' not found"));
  }
  if (request.producer->id != 0 || staging) {
    const auto id = topics_.find(name);
    const auto partition = id ? std::optional(producers_partition(topics_, *id)) : std::nullopt;
    const auto earlier =
        staging ? check_staging(tables_, *staging, partition, entry_->index)
                : tables_.kafka.producers.check(*request.producer, request.event_count, partition, state_.level());
    if (!earlier) { return refuse(earlier.error()); }
    if (*earlier != nullptr) { return repeat_batch(**earlier, values::split_partition(name).number); }
  }
  const char* const misfit = staging
                                 ? misfit_records(state_, staging->content.records, staging->content.records.request(0))
                                 : misfit_records(state_, events_, request);
  if (misfit != nullptr) { return refuse(wire::refusal(wire::RefusalKind::malformed, misfit)); }
  return std::nullopt;
}

/// Only the offsets are remembered. Without them, there are no results.
/// Results are part of the digest, so they must not get a time from the index, which differs between members.
wire::Outcome PublishPass::repeat_batch(const Producers::Batch& batch, std::uint16_t partition) {
  skip_request();
  applied_.duplicates += batch.count;
  wire::Published repeated;
  for (std::uint32_t i = 0; batch.offset && i < current_.request.event_count; ++i) {
    repeated.results.push_back({*batch.offset + i, {}, 0, wire::Storing::duplicate, partition});
  }
  return repeated;
}

void PublishPass::remember_batch(wire::Published& published) {
  const wire::RequestView& request = current_.request;
  if (!request.producer || request.producer->id == 0) { return; }
  const std::optional<Staging>& staging = current_.staging;
  const std::string_view name = staging ? staging->partition() : topic_of(request.first_event);
  const std::uint16_t number = values::split_partition(name).number;
  const TopicId partition = topics_.find_or_create(name, entry_->index);
  if (staging) {
    const std::uint64_t records_before = transactions_.stage(*staging, partition, published.results.front());
    published.results = {{next_offset(name) + records_before, {}, 0, wire::Storing::stored, number}};
  }
  tables_.kafka.producers.stored(*request.producer, producers_partition(topics_, partition),
                                 {.sequence = request.producer->sequence,
                                  .count = staging ? staging->content.records.event_count() : request.event_count,
                                  .offset = base_offset(published.results, number)},
                                 state_.time_ms());
}

bool PublishPass::check_committed() {
  const bool has_ids_in_memory = search_.has_ids_in_memory();
  for (; current_.next < current_.request.event_count; ++current_.next) {
    if (!may_look()) { return false; }
    const std::uint32_t ordinal = current_.request.first_event + current_.next;
    Finding finding;
    if (topics_.has_closed() && topics_.is_closed(topic_of(ordinal))) {
      finding.kind = Finding::Kind::dropped;
      transactions_.count_dropped(1);
    } else if (may_be_in_log_[ordinal] || has_ids_in_memory) {
      finding = check_id(ordinal).value_or(Finding{.kind = Finding::Kind::duplicate, .original = {}});
    }
    if (finding.kind != Finding::Kind::fresh) { current_.repeats.push_back({.ordinal = ordinal, .finding = finding}); }
  }
  current_.next = 0;
  return true;
}

void PublishPass::take_staged() {
  for (const wire::Take& take : std::exchange(accepted_.staged, {})) {
    if (topic_of(take.ordinal) == kStagingTopic) {
      transactions_.moved(take.position, results_[take.ordinal]);
    } else {
      transactions_.take(take.position);
    }
  }
}

}  // namespace weir::broker
