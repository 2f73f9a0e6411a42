// The rules for Kafka's record batches, and what transactions ask of other writes (docs/design/kafka.md#transactions).
#include <algorithm>
#include <string>
#include <utility>

#include "broker/core/state/apply/publishing/publish_check.hpp"
#include "broker/core/state/query/same_content.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "raft/check.hpp"
#include "values/event_marks.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

std::string_view PublishCheck::batch_partition() const {
  WEIR_CHECK(plan_.request.producer && plan_.staging.has_value() == (plan_.origin == kForStaging), entry_->index);
  return plan_.staging ? plan_.staging->partition() : topic_of(plan_.request.first_event);
}

PublishCheck::Response PublishCheck::envelope_has_records() {
  const wire::RequestView& request = plan_.request;
  WEIR_CHECK(request.producer && !plan_.staging, entry_->index);
  auto content = request.event_count == 1 ? open_staged(events_.event(request.first_event)) : std::nullopt;
  if (!content) { return wire::refusal(wire::RefusalKind::malformed, "not the batch of a transaction"); }
  plan_.staging = Staging{.producer = *request.producer, .content = *std::move(content)};
  return std::nullopt;
}

PublishCheck::Response PublishCheck::partition_exists() {
  if (topics_.has_partition(batch_partition())) { return std::nullopt; }
  return wire::refusal(wire::RefusalKind::no_topic, "topic '" + std::string(batch_partition()) + "' not found");
}

/// Only the offsets of a batch are remembered. Results are part of the digest, so those of a retry must not get a time
/// from the index, which differs between members.
PublishCheck::Response PublishCheck::sequence_continues() {
  const wire::RequestView& request = plan_.request;
  if (request.producer->id == 0 && !plan_.staging) { return std::nullopt; }
  const auto partition =
      topics_.find(batch_partition()).transform([this](TopicId id) { return producers_partition(topics_, id); });
  const auto earlier =
      plan_.staging ? check_staging(tables_, *plan_.staging, partition, entry_->index)
                    : tables_.kafka.producers.check(*request.producer, request.event_count, partition, state_.level());
  if (!earlier) { return earlier.error(); }
  if (*earlier == nullptr) { return std::nullopt; }
  const Producers::Batch& batch = **earlier;
  const std::uint16_t number = values::split_partition(batch_partition()).number;
  wire::Published retried;
  for (std::uint32_t i = 0; batch.offset && i < request.event_count; ++i) {
    retried.results.push_back({*batch.offset + i, {}, 0, wire::Storing::duplicate, number});
  }
  retried_events_ = batch.count;
  return retried;
}

PublishCheck::Response PublishCheck::records_fit_topic() {
  const wire::PublishView& records = plan_.staging ? plan_.staging->content.records : events_;
  const wire::RequestView batch = plan_.staging ? records.request(0) : plan_.request;
  const auto misfit = [](const char* why) { return wire::refusal(wire::RefusalKind::malformed, why); };
  const auto topic = topics_.find_live(values::whole_topic(batch_partition()));
  WEIR_CHECK(topic.has_value(), entry_->index);
  const bool is_compacted = topics_[*topic].settings.compact == true;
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
  return std::nullopt;
}

// --- all or nothing (docs/design/kafka.md#all-or-nothing)

std::uint32_t PublishCheck::staged_records() const {
  return topics_.remembers_ids(values::whole_topic(batch_partition())) ? plan_.staging->content.records.event_count()
                                                                       : 0;
}

PublishCheck::Response PublishCheck::staged_ids_are_free(Numbers numbers) {
  for (const std::uint32_t number : numbers) {
    if (plan_.staging->content.records.id(number).empty()) { continue; }
    if (auto refused = reserve_id(number)) { return *std::move(refused); }
  }
  return std::nullopt;
}

PublishCheck::Response PublishCheck::staged_ids_have_room() {
  if (!topics_.remembers_ids(values::whole_topic(batch_partition()))) { return std::nullopt; }
  return check_room_for_ids(tables_, *plan_.staging);
}

/// A duplicate is reserved too, as its original may be gone by the commit.
std::optional<wire::Refused> PublishCheck::reserve_id(std::uint32_t number) {
  const wire::PublishView& records = plan_.staging->content.records;
  const EventRef record{.events = &records, .ordinal = number};
  const std::string_view topic = values::whole_topic(batch_partition());
  const EventId id{.source = records.source(number), .id = records.id(number)};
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

std::uint32_t PublishCheck::contested_events() const {
  const bool has_staged =
      !tables_.staged_ids.rows().empty() || (store_.has_marks() && !tables_.staged_batches.rows().empty());
  return has_staged ? all_events() : 0;
}

PublishCheck::Response PublishCheck::no_commit_is_in_the_way(Numbers numbers) {
  for (const std::uint32_t number : numbers) {
    const std::uint32_t ordinal = ordinal_of(number);
    if (std::ranges::binary_search(plan_.skipped, ordinal, {}, &SkippedEvent::ordinal)) { continue; }
    if (store_.has_marks() && events_.mark(ordinal, values::kLastMark) &&
        has_committed_records(tables_, topic_of(ordinal))) {
      return commit_is_in_the_way();
    }
    for (const StagedId::Key& key : reservations_of(tables_, hashes_[ordinal])) {
      // With the same content, the transaction's record becomes a duplicate. But a delayed event can be cancelled.
      if (!store_.is_envelope(ordinal) &&
          tables_.staged_ids.find(key)->content == remembered_content({&events_, ordinal}, state_.level())) {
        continue;
      }
      if (is_committed(tables_, key)) { return commit_is_in_the_way(); }
      plan_.overtaken.push_back(key);
    }
  }
  return std::nullopt;
}

// --- the records of a committed transaction

PublishCheck::Response PublishCheck::batches_have_their_turn() {
  WEIR_CHECK(plan_.request.producer && !plan_.request.takes.empty(), entry_->index);
  if (may_take_staged(tables_, events_, plan_.request)) { return std::nullopt; }
  return wire::refusal(wire::RefusalKind::moved_on, "a batch is no longer staged, or it is not its turn");
}

/// Refuses nothing. An id can conflict only if it was not reserved: its record was staged below
/// Level::whole_transactions, or while its topic remembered no ids. From that level on, the record is stored anyway.
PublishCheck::Response PublishCheck::committed_records_are_new_or_duplicates(Numbers numbers) {
  const bool has_ids_in_memory = search_.has_ids_in_memory();
  for (const std::uint32_t number : numbers) {
    const std::uint32_t ordinal = ordinal_of(number);
    if (topics_.has_closed() && topics_.is_closed(topic_of(ordinal))) {
      skip({.ordinal = ordinal, .why = SkippedEvent::Why::dropped});
    } else if (may_be_in_log_[ordinal] || has_ids_in_memory) {
      const Duplicate duplicate = check_id(ordinal);
      if (duplicate && duplicate->has_value()) { skip(**duplicate); }
      if (!duplicate && state_.level() < wire::Level::whole_transactions) { skip({.ordinal = ordinal}); }
    }
  }
  return std::nullopt;
}

}  // namespace weir::broker
