#include "broker/core/state/query/batch_match.hpp"

#include "broker/core/state/query/same_content.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] wire::Hash128 digest_of_batch(const wire::PublishView& events, const wire::RequestView& request) {
  BatchDigest digest(request.commits);
  for (std::uint32_t i = 0; i < request.event_count; ++i) { digest.add(events, request.first_event + i); }
  return digest.value();
}

/// The comparison below Level::packs. Requires as many events in both.
[[nodiscard]] bool is_same_batch(const wire::PublishView& events, const wire::RequestView& request,
                                 const wire::PublishView& stored_events, const wire::RequestView& stored_request,
                                 wire::Level level) {
  for (std::uint32_t i = 0; i < request.event_count; ++i) {
    const wire::EventView event = events.event(request.first_event + i);
    const wire::EventView stored = stored_events.event(stored_request.first_event + i);
    if (stored.topic != event.topic || stored.id != event.id || stored.source != event.source ||
        !is_same_content(EventRef{&stored_events, stored_request.first_event + i}, {&events, request.first_event + i},
                         level)) {
      return false;
    }
  }
  return stored_request.commits == request.commits;
}

}  // namespace

/// A known key is new only if the batch has another principal, and shares no topic or group with the stored one. A
/// retry with another token must find its own first attempt, so what is shared counts before the principal.
void BatchChoice::examine(const StoredBatch& batch, wire::Level level) {
  if (match_ && match_->shares_scope) { return; }
  if (!scope_) { scope_ = BatchScope::of(*events_, events_->request(request_)); }
  const std::optional<BatchScope>& stored = batch.results.scope;
  const bool shares_scope = !stored || stored->shares_topic_or_group(*scope_);
  if (shares_scope || (!match_ && stored->may_share_principal(*scope_))) {
    match_ = compare(batch, level);
    match_->shares_scope = shares_scope;
  }
}

/// From Level::packs on, batches are compared by their digests, because that is all that a pack has of one.
BatchMatch BatchChoice::compare(const StoredBatch& batch, wire::Level level) const {
  const wire::RequestView request = events_->request(request_);
  // The digest does not cover the topics of delayed events.
  const bool has_same_topics = !batch.results.scope || batch.results.scope->topics == scope_->topics;
  if (!has_same_topics || batch.results.events.size() != request.event_count) { return {.differs = true}; }
  BatchMatch match{.digest = batch.packed_digest, .time_ms = batch.time_ms, .events = batch.results.events};
  if (batch.events == nullptr) { return match; }
  const wire::RequestView stored = batch.events->request(batch.request);
  if (level >= wire::Level::packs) {
    match.digest = digest_of_batch(*batch.events, stored);
  } else if (!is_same_batch(*events_, request, *batch.events, stored, level)) {
    return {.differs = true};
  }
  if (batch.events == events_) { match.first_in_entry = stored.first_event; }
  return match;
}

}  // namespace weir::broker
