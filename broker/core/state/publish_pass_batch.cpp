// What a BATCH entry has besides its events: a key by which a repeated request is recognised, and commits of groups.
#include <utility>

#include "broker/core/state/ids/same_content.hpp"
#include "broker/core/state/publish_pass.hpp"
#include "broker/core/state/schedule/envelope.hpp"

namespace weir::broker {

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
    given = {.offset = stored.offset, .position = stored.position, .time_ms = batch.packed->row.time_ms};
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
    if (auto refused = groups_.check(commit, state_.now(), with)) { return refused; }
  }
  return std::nullopt;
}

void PublishPass::remember_key() {
  if (!is_batch() || current_.request.request_id.empty()) { return; }
  const auto number = static_cast<std::uint32_t>(applied_.outcomes.size());
  ids_.add(hash_of_batch(current_.request.request_id), {.log_index = entry_->index, .ordinal = number});
  ids_.update_index(delta_);  // the next request may have the same key
}

void PublishPass::commit() {
  for (const auto& commit : std::exchange(accepted_.commits, {})) {
    static_cast<void>(groups_.commit(commit, state_.now()));
  }
  carry_out_takes();
}

}  // namespace weir::broker
