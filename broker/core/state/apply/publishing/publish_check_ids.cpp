// How a retry is recognised: by the ids of its events, or by the key of its batch (docs/design/publishing.md#ids).
#include <string>
#include <utility>

#include "broker/core/state/apply/publishing/publish_check.hpp"
#include "broker/core/state/query/same_content.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "raft/check.hpp"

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
    auto stored = compare(*known, {&events_, ordinal}, number);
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
  if (!is_same_content(EventRef{&events_, *sibling}, {&events_, ordinal}, state_.level())) {
    const std::string other = difference(events_.event(*sibling), events_.event(ordinal));
    return std::unexpected(id_reuse_without_event(
        number, "the same id stands twice in this batch, with " + other + "; nothing was stored"));
  }
  return SkippedEvent{.ordinal = ordinal, .why = SkippedEvent::Why::duplicate_of_sibling, .sibling = *sibling};
}

std::expected<wire::EventResult, wire::Refused> PublishCheck::compare(const IdMatch& match, EventRef event,
                                                                      std::uint32_t number) {
  const wire::Level level = state_.level();
  if (match.scheduled != nullptr || match.replaced) {
    const wire::Hash128& content = match.replaced ? match.replaced->content : match.scheduled->second.content;
    if (is_same_content(content, event, level)) { return IdSearch::describe(match).original; }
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
  WEIR_CHECK(match.row.has_value() != match.logged.has_value(), entry_->index, number);
  wire::EventResult stored = original(match);
  stored.storing = wire::Storing::duplicate;
  const bool is_same =
      match.row ? is_same_content(match.row->content, event, level) : match.logged->has_content_of(event, level);
  if (is_same) { return stored; }
  const std::string other = match.row ? std::string(kSomeDifference) : match.logged->difference_from(event.content());
  return std::unexpected(
      wire::Refused{.kind = wire::RefusalKind::id_reuse,
                    .event = number,
                    .offset = stored.offset,
                    .detail = "this id was stored with " + other + " at offset " + std::to_string(stored.offset.value) +
                              (stored.partition == 0 ? "" : " of partition " + std::to_string(stored.partition)),
                    .partition = stored.partition});
}

wire::EventResult PublishCheck::original(const IdMatch& match) const {
  WEIR_CHECK(match.is_event(), entry_->index);
  const bool is_of_this_entry = match.logged && match.logged->place.log_index == entry_->index;
  return is_of_this_entry ? store_.result(match.logged->place.ordinal) : IdSearch::original(match);
}

// --- keys of batches

PublishCheck::Response PublishCheck::batch_key_is_looked_up() {
  if (!store_.is_batch() || plan_.request.request_id.empty()) { return std::nullopt; }
  if (auto batch = search_.match_batch(request_number_, past_)) {
    recall_ = Recall{.batch = *std::move(batch), .digest = BatchDigest(plan_.request.commits)};
  }
  return std::nullopt;
}

std::uint32_t PublishCheck::events_to_recall() const {
  return recall_ && !recall_->batch.differs ? all_events() : 0;
}

PublishCheck::Response PublishCheck::events_are_recalled(Numbers numbers) {
  const BatchMatch& batch = recall_->batch;
  WEIR_CHECK(batch.events.size() == all_events() && recall_->results.size() == numbers.front(), entry_->index);
  for (const std::uint32_t number : numbers) {
    recall_->digest.add(events_, ordinal_of(number));
    std::optional<wire::EventResult> given;
    if (batch.first_in_entry) {
      given = store_.result(*batch.first_in_entry + number);
    } else if (const BatchResults::Stored& stored = batch.events[number]; stored.position != Position{}) {
      given = {.offset = stored.offset,
               .position = stored.position,
               .time_ms = batch.time_ms,
               .partition = stored.partition};
    }
    recall_->results.push_back(recall_event(ordinal_of(number), given));
  }
  return std::nullopt;
}

PublishCheck::Response PublishCheck::batch_key_is_new() {
  if (!recall_) { return std::nullopt; }
  WEIR_CHECK(plan_.skipped.empty() && recall_->results.size() == events_to_recall(), entry_->index);
  const BatchMatch& batch = recall_->batch;
  if (batch.differs || (state_.level() >= wire::Level::packs && recall_->digest.value() != batch.digest)) {
    // No single event is at fault. This number stands for the whole batch.
    return id_reuse_without_event(all_events(),
                                  "this Idempotency-Key was stored with another batch: a topic, id, payload, key, "
                                  "content type or commit differs; nothing was stored now");
  }
  retried_events_ = all_events();
  return wire::Published{.results = std::move(recall_->results)};
}

wire::EventResult PublishCheck::recall_event(std::uint32_t ordinal, const std::optional<wire::EventResult>& given) {
  wire::EventResult result = given.value_or(wire::EventResult{});
  const bool is_delayed = store_.is_envelope(ordinal) || result.is_scheduled();
  if (const auto delayed = given && store_.is_envelope(ordinal) && !result.is_scheduled()
                               ? open_envelope(events_.event(ordinal), result.time_ms)
                               : std::nullopt) {
    result = {.offset = {}, .position = {}, .time_ms = delayed->due_ms, .storing = wire::Storing::scheduled};
  }
  // The event was delayed, or a duplicate when the batch was stored. Its id leads to the original, unless that is gone.
  if ((!given || is_delayed) && !events_.id(ordinal).empty()) {
    const auto match = find_id(ordinal);
    if (match && match->is_event()) { result = original(*match); }
    if (match && (match->scheduled != nullptr || match->replaced)) { result = IdSearch::describe(*match).original; }
  }
  return result.as_duplicate();
}

}  // namespace weir::broker
