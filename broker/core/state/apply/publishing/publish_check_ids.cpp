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
    const wire::Claimed claimed = IdSearch::describe(match);
    return std::unexpected(wire::Refused{.kind = wire::RefusalKind::id_claimed,
                                         .event = number,
                                         .offset = {},
                                         .detail = claimed_text(claimed, state_.time_ms())});
  }
  wire::EventResult stored = original(match);
  stored.storing = wire::Storing::duplicate;
  const bool is_same =
      match.row ? is_same_content(match.row->content, event, level) : match.logged->has_content_of(event, level);
  if (is_same) { return stored; }
  const std::string other = match.row ? std::string(kSomeDifference) : match.logged->difference_from(event);
  return std::unexpected(
      wire::Refused{.kind = wire::RefusalKind::id_reuse,
                    .event = number,
                    .offset = stored.offset,
                    .detail = "this id was stored with " + other + " at offset " + std::to_string(stored.offset.value) +
                              (stored.partition == 0 ? "" : " of partition " + std::to_string(stored.partition)) +
                              "; nothing was stored now"});
}

wire::EventResult PublishCheck::original(const IdMatch& match) const {
  const bool is_of_this_entry = match.logged && match.logged->place.log_index == entry_->index;
  return is_of_this_entry ? store_.result(match.logged->place.ordinal) : IdSearch::original(match);
}

// --- keys of batches

PublishCheck::Progress PublishCheck::batch_key_is_new(Budget& budget) {
  const wire::RequestView& request = plan_.request;
  if (!recall_) {
    if (!store_.is_batch() || request.request_id.empty()) { return Progress::passed; }
    auto batch = search_.match_batch(request_number_, past_);
    if (!batch) { return Progress::passed; }
    recall_ = Recall{.batch = *std::move(batch), .digest = BatchDigest(request.commits)};
  }
  const BatchMatch& batch = recall_->batch;
  for (; !batch.differs && next_ < request.event_count; ++next_) {
    if (!budget.spend()) { return Progress::unfinished; }
    recall_next();
  }
  if (batch.differs || (state_.level() >= wire::Level::packs && recall_->digest.value() != batch.digest)) {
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

void PublishCheck::recall_next() {
  const std::uint32_t ordinal = plan_.request.first_event + next_;
  const BatchMatch& batch = recall_->batch;
  recall_->digest.add(events_.event(ordinal));
  std::optional<wire::EventResult> given;
  if (batch.first_in_entry) {
    given = store_.result(*batch.first_in_entry + next_);
  } else if (const BatchResults::Stored& stored = batch.events[next_]; stored.position != Position{}) {
    given = {
        .offset = stored.offset, .position = stored.position, .time_ms = batch.time_ms, .partition = stored.partition};
  }
  recall_->results.push_back(recall_event(ordinal, given));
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
