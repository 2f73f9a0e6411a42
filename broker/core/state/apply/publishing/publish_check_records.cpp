// The rules for Kafka's record batches, and what transactions ask of other writes (docs/design/kafka.md#transactions).
#include <algorithm>
#include <string>
#include <utility>

#include "broker/core/state/apply/publishing/publish_check.hpp"
#include "broker/core/state/query/same_content.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "values/event_marks.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

std::string_view PublishCheck::batch_partition() const {
  return plan_.staging ? plan_.staging->partition() : topic_of(plan_.request.first_event);
}

PublishCheck::Progress PublishCheck::envelope_has_records(Budget& /*budget*/) {
  const wire::RequestView& request = plan_.request;
  auto content = request.event_count == 1 ? open_staged(events_.event(request.first_event)) : std::nullopt;
  if (!content) { return refuse(wire::refusal(wire::RefusalKind::malformed, "not the batch of a transaction")); }
  plan_.staging = Staging{.producer = *request.producer, .content = *std::move(content)};
  return Progress::passed;
}

PublishCheck::Progress PublishCheck::partition_exists(Budget& /*budget*/) {
  if (topics_.has_partition(batch_partition())) { return Progress::passed; }
  return refuse(wire::refusal(wire::RefusalKind::no_topic, "topic '" + std::string(batch_partition()) + "' not found"));
}

/// Only the offsets of a batch are remembered. Results are part of the digest, so those of a retry must not get a time
/// from the index, which differs between members.
PublishCheck::Progress PublishCheck::sequence_continues(Budget& /*budget*/) {
  const wire::RequestView& request = plan_.request;
  if (request.producer->id == 0 && !plan_.staging) { return Progress::passed; }
  const auto partition =
      topics_.find(batch_partition()).transform([this](TopicId id) { return producers_partition(topics_, id); });
  const auto earlier =
      plan_.staging ? check_staging(tables_, *plan_.staging, partition, entry_->index)
                    : tables_.kafka.producers.check(*request.producer, request.event_count, partition, state_.level());
  if (!earlier) { return refuse(earlier.error()); }
  if (*earlier == nullptr) { return Progress::passed; }
  const Producers::Batch& batch = **earlier;
  const std::uint16_t number = values::split_partition(batch_partition()).number;
  wire::Published retried;
  for (std::uint32_t i = 0; batch.offset && i < request.event_count; ++i) {
    retried.results.push_back({*batch.offset + i, {}, 0, wire::Storing::duplicate, number});
  }
  retried_events_ = batch.count;
  outcome_ = std::move(retried);
  return Progress::responded;
}

PublishCheck::Progress PublishCheck::records_fit_topic(Budget& /*budget*/) {
  const wire::PublishView& records = plan_.staging ? plan_.staging->content.records : events_;
  const wire::RequestView batch = plan_.staging ? records.request(0) : plan_.request;
  const auto misfit = [this](const char* why) { return refuse(wire::refusal(wire::RefusalKind::malformed, why)); };
  const bool is_compacted = topics_[*topics_.find(values::whole_topic(batch_partition()))].settings.compact == true;
  for (std::uint32_t i = batch.first_event; i < batch.first_event + batch.event_count; ++i) {
    if (records.topic_number(i) != records.topic_number(batch.first_event)) {
      return misfit("a record batch is for one partition");
    }
    if (!is_compacted || !records.key(i).empty()) { continue; }
    if (!records.has_empty_key(i)) { return misfit("the records of a compacted topic need keys"); }
    if (state_.level() < wire::Level::empty_keys) {
      return misfit("a compacted topic takes an empty key only once all members are upgraded");
    }
  }
  return Progress::passed;
}

// --- all or nothing (docs/design/kafka.md#all-or-nothing)

PublishCheck::Progress PublishCheck::staged_ids_are_free(Budget& budget) {
  const wire::PublishView& records = plan_.staging->content.records;
  if (!topics_.remembers_ids(values::whole_topic(batch_partition()))) { return Progress::passed; }
  for (; next_ < records.event_count(); ++next_) {
    if (records.id(next_).empty()) { continue; }
    if (!budget.spend()) { return Progress::unfinished; }
    if (auto refused = reserve_id(next_)) { return refuse(*std::move(refused)); }
  }
  return refuse_if(check_room_for_ids(tables_, *plan_.staging));
}

/// A duplicate is reserved too, as its original may be gone by the commit.
std::optional<wire::Refused> PublishCheck::reserve_id(std::uint32_t number) {
  const wire::EventView record = plan_.staging->content.records.event(number);
  const std::string_view topic = values::whole_topic(batch_partition());
  const EventId id{.source = record.source, .id = record.id};
  const storage::IdHash hash = hash_of(topic, id);
  if (const auto known = search_.match(hash, topic, id, past_)) {
    if (auto stored = compare(*known, record, number); !stored) { return std::move(stored.error()); }
  } else {
    count_forever(topic, id);
  }
  const wire::Hash128 content = remembered_content(record, state_.level());
  const auto differs = [&](const StagedId::Key& key) { return tables_.staged_ids.find(key)->content != content; };
  if (plan_.staging->ids.try_emplace(hash, content).first->second != content ||
      std::ranges::any_of(reservations_of(tables_, hash), differs)) {
    return id_reuse_without_event(
        number, "a transaction has this id with " + std::string(kSomeDifference) + "; nothing was stored");
  }
  return std::nullopt;
}

PublishCheck::Progress PublishCheck::no_commit_is_in_the_way(Budget& budget) {
  if (tables_.staged_ids.rows().empty() && (!store_.has_marks() || tables_.staged_batches.rows().empty())) {
    return Progress::passed;
  }
  for (; next_ < plan_.request.event_count; ++next_) {
    if (!budget.spend()) { return Progress::unfinished; }
    const std::uint32_t ordinal = plan_.request.first_event + next_;
    if (std::ranges::binary_search(plan_.skipped, ordinal, {}, &SkippedEvent::ordinal)) { continue; }
    if (store_.has_marks() && events_.mark(ordinal, values::kLastMark) &&
        has_committed_records(tables_, topic_of(ordinal))) {
      return refuse(commit_is_in_the_way());
    }
    for (const StagedId::Key& key : reservations_of(tables_, hashes_[ordinal])) {
      // With the same content, the transaction's record becomes a duplicate. But a delayed event can be cancelled.
      if (!store_.is_envelope(ordinal) &&
          tables_.staged_ids.find(key)->content == remembered_content(events_.event(ordinal), state_.level())) {
        continue;
      }
      if (is_committed(tables_, key)) { return refuse(commit_is_in_the_way()); }
      plan_.overtaken.push_back(key);
    }
  }
  return Progress::passed;
}

// --- the records of a committed transaction

PublishCheck::Progress PublishCheck::batches_have_their_turn(Budget& /*budget*/) {
  if (may_take_staged(tables_, events_, plan_.request)) { return Progress::passed; }
  return refuse(wire::refusal(wire::RefusalKind::moved_on, "a batch is no longer staged, or it is not its turn"));
}

/// Refuses nothing. An id can conflict only if it was not reserved: its record was staged below
/// Level::whole_transactions, or while its topic remembered no ids. From that level on, the record is stored anyway.
PublishCheck::Progress PublishCheck::committed_records_are_new_or_duplicates(Budget& budget) {
  const bool has_ids_in_memory = search_.has_ids_in_memory();
  for (; next_ < plan_.request.event_count; ++next_) {
    if (!budget.spend()) { return Progress::unfinished; }
    const std::uint32_t ordinal = plan_.request.first_event + next_;
    if (topics_.has_closed() && topics_.is_closed(topic_of(ordinal))) {
      plan_.skipped.push_back({.ordinal = ordinal, .why = SkippedEvent::Why::dropped});
    } else if (may_be_in_log_[ordinal] || has_ids_in_memory) {
      const Duplicate duplicate = check_id(ordinal);
      if (duplicate && duplicate->has_value()) { plan_.skipped.push_back(**duplicate); }
      if (!duplicate && state_.level() < wire::Level::whole_transactions) {
        plan_.skipped.push_back({.ordinal = ordinal});
      }
    }
  }
  return Progress::passed;
}

}  // namespace weir::broker
