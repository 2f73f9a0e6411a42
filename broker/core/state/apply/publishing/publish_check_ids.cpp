// How a retry is recognised: by the ids of its events, or by the key of its batch (docs/design/publishing.md#ids).
#include <string>
#include <utility>

#include "broker/core/state/apply/publishing/publish_check.hpp"
#include "broker/core/state/query/same_content.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"

namespace weir::broker {

// --- ids

std::optional<IdMatch> PublishCheck::find_id(std::uint32_t ordinal) const {
  const std::string_view topic = destination(events_, ordinal);
  return may_be_in_log_[ordinal] ? search_.match(hashes_[ordinal], topic, id_of(ordinal), past_)
                                 : search_.match_in_memory(hashes_[ordinal], topic, id_of(ordinal));
}

PublishCheck::Duplicate PublishCheck::check_id(std::uint32_t ordinal) {
  if (events_.id(ordinal).empty() || !topics_.remembers_ids(destination(events_, ordinal))) { return std::nullopt; }
  const std::uint32_t number = ordinal - plan_.request.first_event;
  if (const auto known = find_id(ordinal)) {
    auto stored = compare(*known, events_.event(ordinal), number);
    if (!stored) { return std::unexpected(std::move(stored.error())); }
    return SkippedEvent{.ordinal = ordinal, .original = *stored};
  }
  if (!may_be_in_log_[ordinal]) { return std::nullopt; }
  const auto has_same_id = [this, ordinal](std::uint32_t other) {
    return hashes_[ordinal] == hashes_[other] && destination(events_, ordinal) == destination(events_, other) &&
           events_.id(ordinal) == events_.id(other) && events_.source(ordinal) == events_.source(other);
  };
  const auto sibling = siblings_.find_or_add(hashes_[ordinal].low, ordinal, has_same_id);
  if (!sibling) { return std::nullopt; }
  if (!is_same_content(events_.event(*sibling), events_.event(ordinal), state_.level())) {
    const std::string other = difference(events_.event(*sibling), events_.event(ordinal));
    return std::unexpected(id_reuse_without_event(
        number, "the same id stands twice in this batch, with " + other + "; nothing was stored"));
  }
  return SkippedEvent{.ordinal = ordinal, .why = SkippedEvent::Why::duplicate_of_sibling, .sibling = *sibling};
}

std::expected<wire::EventResult, wire::Refused> PublishCheck::compare(const IdMatch& match,
                                                                      const wire::EventView& event,
                                                                      std::uint32_t number) {
  const wire::Level level = state_.level();
  if (match.scheduled != nullptr) {
    const ScheduledEvent& waiting = match.scheduled->second;
    if (is_same_content(waiting.content, event, level)) { return waiting.result(wire::Storing::scheduled); }
    return std::unexpected(
        id_reuse_without_event(number, "this id belongs to a delayed event with " + std::string(kSomeDifference)));
  }
  if (!match.is_event()) {
    const wire::Claimed claimed = search_.describe(match);
    return std::unexpected(wire::Refused{.kind = wire::RefusalKind::id_claimed,
                                         .event = number,
                                         .offset = {},
                                         .detail = claimed_text(claimed, state_.time_ms()),
                                         .may_end = !claimed.owner.empty() || claimed.expires_ms != 0});
  }
  wire::EventResult stored = original(match);
  stored.storing = wire::Storing::duplicate;
  const bool is_same = match.row ? is_same_content(match.row->content, event, level)
                                 : is_same_content(match.entry->publish()->event(match.place.ordinal), event, level);
  if (is_same) { return stored; }
  const std::string other =
      match.row ? std::string(kSomeDifference) : difference(match.entry->publish()->event(match.place.ordinal), event);
  return std::unexpected(
      wire::Refused{.kind = wire::RefusalKind::id_reuse,
                    .event = number,
                    .offset = stored.offset,
                    .detail = "this id was stored with " + other + " at offset " + std::to_string(stored.offset.value) +
                              (stored.partition == 0 ? "" : " of partition " + std::to_string(stored.partition)) +
                              "; nothing was stored now"});
}

wire::EventResult PublishCheck::original(const IdMatch& match) {
  if (match.entry == entry_) { return store_.result(match.place.ordinal); }
  return match.row ? search_.original(match) : earlier_entry(match.entry).at(match.place.ordinal);
}

const StoredEntry& PublishCheck::earlier_entry(const DecodedEntryPtr& entry) {
  return earlier_.try_emplace(entry->index, entry, topics_).first->second;
}

// --- keys of batches

/// From Level::packs on, batches are compared by their digests, because that is all that a pack has of one.
PublishCheck::Progress PublishCheck::batch_key_is_new(Budget& budget) {
  const wire::RequestView& request = plan_.request;
  bool is_same = true;
  if (!recall_) {
    if (!store_.is_batch() || request.request_id.empty()) { return Progress::passed; }
    const BatchScope scope = BatchScope::of(events_, request);
    auto batch = search_.match_batch(request.request_id, scope, past_);
    if (!batch) { return Progress::passed; }
    // The digest does not cover the topics of delayed events.
    const bool has_same_topics = !batch->results.scope || batch->results.scope->topics == scope.topics;
    recall_ = Recall{.batch = std::move(batch->place),
                     .digest = BatchDigest(request.commits),
                     .results_before = std::move(batch->results.events)};
    is_same = has_same_topics && begin_recall();
  }
  for (; is_same && next_ < request.event_count; ++next_) {
    if (!budget.spend()) { return Progress::unfinished; }
    is_same = recall_next();
  }
  if (is_same && state_.level() >= wire::Level::packs) {
    const PackedId* const packed = recall_->batch.packed;
    is_same = recall_->digest.value() == (packed == nullptr ? recall_->stored_digest.value() : packed->row.content);
  }
  if (!is_same) {
    // No single event is at fault. This number stands for the whole batch.
    return refuse(
        id_reuse_without_event(request.event_count,
                               "this Idempotency-Key was stored with another batch: a topic, id, payload, key, "
                               "content type or commit differs; nothing was stored now"));
  }
  retried_events_ = request.event_count;
  outcome_ = wire::Published{.results = std::move(recall_->results)};
  return Progress::responded;
}

bool PublishCheck::begin_recall() {
  const IdMatch& batch = recall_->batch;
  if (recall_->results_before.size() != plan_.request.event_count) { return false; }
  if (batch.packed != nullptr) { return true; }
  const wire::RequestView stored = batch.entry->publish()->request(batch.place.ordinal);
  recall_->stored_digest = BatchDigest(stored.commits);
  recall_->stored_first = stored.first_event;
  return state_.level() >= wire::Level::packs || stored.commits == plan_.request.commits;
}

bool PublishCheck::recall_next() {
  const std::uint32_t ordinal = plan_.request.first_event + next_;
  const wire::EventView event = events_.event(ordinal);
  const IdMatch& batch = recall_->batch;
  recall_->digest.add(event);
  std::optional<wire::EventResult> given;
  if (batch.packed == nullptr) {
    const std::uint32_t before = recall_->stored_first + next_;
    const wire::EventView stored = batch.entry->publish()->event(before);
    if (state_.level() < wire::Level::packs &&
        (stored.topic != event.topic || stored.id != event.id || stored.source != event.source ||
         !is_same_content(stored, event, state_.level()))) {
      return false;
    }
    recall_->stored_digest.add(stored);
    given = batch.entry == entry_ ? std::optional(store_.result(before)) : earlier_entry(batch.entry).find(before);
  } else if (const auto& stored = recall_->results_before[next_]; stored.position != Position{}) {
    given = {.offset = stored.offset,
             .position = stored.position,
             .time_ms = batch.packed->row.time_ms,
             .partition = stored.partition};
  }
  recall_->results.push_back(recall_event(ordinal, given));
  return true;
}

wire::EventResult PublishCheck::recall_event(std::uint32_t ordinal, const std::optional<wire::EventResult>& given) {
  wire::EventResult result = given.value_or(wire::EventResult{});
  const bool is_delayed = store_.is_envelope(ordinal) || result.is_scheduled();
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

}  // namespace weir::broker
