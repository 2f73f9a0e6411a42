// Decides the requests of a PUBLISH or BATCH entry, and changes nothing
// (docs/design/publishing.md#the-order-of-checks). Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/core/state/apply/publishing/entry_store.hpp"
#include "broker/core/state/apply/publishing/publish_plan.hpp"
#include "broker/core/state/query/id_search.hpp"
#include "broker/core/state/query/mark_check.hpp"
#include "broker/core/state/query/sibling_ids.hpp"
#include "broker/core/state/query/state_view.hpp"

namespace weir::broker {

class PublishCheck {
 public:
  enum class Progress : std::uint8_t {
    passed,      ///< plan() is to be stored
    responded,   ///< refused, or stored before: take_outcome() is all that happens
    unfinished,  ///< the budget did not suffice
  };

  /// `store` has the entry's earlier requests, which the state lacks until the entry's last step.
  PublishCheck(const StateView& state, const EntryStore& store, const DecodedEntryPtr& entry, const IdHashes& hashes,
               const Past& past);

  void begin(std::uint32_t request);
  /// Whether this request must find the ids of earlier ones in the index.
  [[nodiscard]] bool searches_index() const;
  [[nodiscard]] Progress resume(Budget& budget);

  [[nodiscard]] const PublishPlan& plan() const { return plan_; }
  [[nodiscard]] wire::Outcome take_outcome() { return std::move(outcome_); }
  /// How many events a request has whose outcome is that of an earlier one.
  [[nodiscard]] std::uint32_t retried_events() const { return retried_events_; }

 private:
  struct Rule {
    Progress (PublishCheck::*check)(Budget&);
    unsigned origins;  ///< of EventOrigin
    wire::Level since = wire::Level::first;
  };
  /// In the order in which they are checked.
  [[nodiscard]] static std::span<const Rule> rules();

  /// What an id says about its event. Empty: the event is new.
  using Duplicate = std::expected<std::optional<SkippedEvent>, wire::Refused>;

  /// The comparison with the batch that was stored under the same key.
  struct Recall {
    BatchMatch batch;
    BatchDigest digest = {};  ///< of the events that were compared
    std::vector<wire::EventResult> results = {};
  };
  /// What the new events of the request need.
  struct Needs {
    std::size_t forever_bytes = 0;
    std::optional<std::string_view> without_room = {};  ///< the first topic whose ids do not fit
    ScheduleBytes scheduled = {};
  };

  Progress refuse(wire::Refused refused);
  Progress refuse_if(std::optional<wire::Refused> refused);

  // --- publish_check.cpp
  Progress events_are_in_their_partitions(Budget& budget);
  Progress events_are_due(Budget& budget);
  Progress events_are_new_or_duplicates(Budget& budget);
  Progress copies_fit_their_topics(Budget& budget);
  Progress expectations_hold(Budget& budget);
  Progress commits_hold(Budget& budget);
  Progress tables_have_room(Budget& budget);
  /// The checks of an event that is no duplicate.
  [[nodiscard]] std::optional<wire::Refused> check_new(std::uint32_t ordinal);
  void count_forever(std::string_view topic, const EventId& id);
  /// Whether the event is the tombstone of a key whose time to live is over.
  [[nodiscard]] bool ends_timer(const wire::Take& take) const;
  /// A request whose events are all duplicates was accepted before.
  [[nodiscard]] bool is_retry() const { return plan_.skipped.size() == plan_.request.event_count; }

  // --- ids and keys of batches (publish_check_ids.cpp)
  Progress batch_key_is_new(Budget& budget);
  /// Adds the next event to the digest, and finds its place.
  void recall_next();
  /// As far as it is still known. `given` is what the first attempt stored it as.
  [[nodiscard]] wire::EventResult recall_event(std::uint32_t ordinal, const std::optional<wire::EventResult>& given);
  [[nodiscard]] Duplicate check_id(std::uint32_t ordinal);
  /// What has had the id before: in an earlier entry, or in an earlier request of this one.
  [[nodiscard]] std::optional<IdMatch> find_id(std::uint32_t ordinal) const;
  /// The original of a duplicate. `number` is that of the event in its request.
  [[nodiscard]] std::expected<wire::EventResult, wire::Refused> compare(const IdMatch& match,
                                                                        const wire::EventView& event,
                                                                        std::uint32_t number);
  [[nodiscard]] wire::EventResult original(const IdMatch& match) const;

  // --- Kafka's record batches and transactions (publish_check_records.cpp)
  Progress batches_have_their_turn(Budget& budget);
  Progress envelope_has_records(Budget& budget);
  Progress partition_exists(Budget& budget);
  Progress sequence_continues(Budget& budget);
  Progress records_fit_topic(Budget& budget);
  Progress staged_ids_are_free(Budget& budget);
  Progress no_commit_is_in_the_way(Budget& budget);
  Progress committed_records_are_new_or_duplicates(Budget& budget);
  [[nodiscard]] std::optional<wire::Refused> reserve_id(std::uint32_t number);
  [[nodiscard]] std::string_view batch_partition() const;

  [[nodiscard]] std::string_view topic_of(std::uint32_t ordinal) const {
    return events_.topics()[events_.topic_number(ordinal)];
  }
  [[nodiscard]] EventId id_of(std::uint32_t ordinal) const {
    return {.source = events_.source(ordinal), .id = events_.id(ordinal)};
  }

  const StateView& state_;
  const Tables& tables_;
  const Topics& topics_;
  const IdSearch search_;
  const EntryStore& store_;
  DecodedEntryPtr entry_;
  const wire::PublishView& events_;
  const IdHashes& hashes_;
  const Past& past_;
  const std::vector<bool> may_be_in_log_;        ///< by ordinal
  std::vector<std::uint32_t> partition_counts_;  ///< by the topic's number in the entry; 0 = not looked up

  // --- of the request
  std::uint32_t request_number_ = 0;
  PublishPlan plan_;
  wire::Outcome outcome_;
  std::uint32_t retried_events_ = 0;
  std::size_t rule_ = 0;
  std::uint32_t next_ = 0;  ///< the event at which that rule resumes
  std::optional<Recall> recall_;
  SiblingIds siblings_;
  MarkCheck marks_;
  Needs needs_;
};

}  // namespace weir::broker
