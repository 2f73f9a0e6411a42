// Decides the requests of a PUBLISH or BATCH entry, and changes nothing
// (docs/design/publishing.md#the-order-of-checks). Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <ranges>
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
  [[nodiscard]] wire::Outcome take_outcome();
  /// How many events a request has whose outcome is that of an earlier one.
  [[nodiscard]] std::uint32_t retried_events() const { return retried_events_; }

 private:
  /// What a rule says. Empty: the request passes it.
  using Response = std::optional<wire::Outcome>;
  /// Some events of the request, or records of its staged batch. They count from 0.
  using Numbers = std::ranges::iota_view<std::uint32_t, std::uint32_t>;

  /// Has one of the two checks. A rule about events gets each of them once, in order, as many at a time as the budget
  /// allows.
  struct Rule {
    Response (PublishCheck::*of_request)() = nullptr;
    Response (PublishCheck::*of_events)(Numbers) = nullptr;
    std::uint32_t (PublishCheck::*count)() const = nullptr;  ///< how many events it looks at
    unsigned origins = 0;                                    ///< of EventOrigin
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

  /// How far the request is checked. Only resume() moves it.
  struct Place {
    std::size_t rule = 0;
    std::uint32_t event = 0;
  };

  // --- publish_check.cpp
  /// False: the budget did not suffice.
  [[nodiscard]] bool run(const Rule& rule, Budget& budget);
  [[nodiscard]] std::uint32_t all_events() const { return plan_.request.event_count; }
  [[nodiscard]] std::uint32_t partitioned_events() const { return store_.may_be_partitioned() ? all_events() : 0; }
  Response events_are_in_their_partitions(Numbers numbers);
  Response events_are_due();
  Response events_are_new_or_duplicates(Numbers numbers);
  Response copies_fit_their_topics(Numbers numbers);
  Response expectations_hold();
  Response commits_hold();
  Response tables_have_room();
  void skip(const SkippedEvent& event);
  /// The checks of an event that is no duplicate.
  [[nodiscard]] std::optional<wire::Refused> check_new(std::uint32_t ordinal);
  void count_forever(std::string_view topic, const EventId& id);
  /// Whether the event is the tombstone of a key whose time to live is over.
  [[nodiscard]] bool ends_timer(const wire::Take& take) const;
  /// A request whose events are all duplicates was accepted before.
  [[nodiscard]] bool is_retry() const { return plan_.skipped.size() == plan_.request.event_count; }

  // --- ids and keys of batches (publish_check_ids.cpp)
  Response batch_key_is_looked_up();
  [[nodiscard]] std::uint32_t events_to_recall() const;
  /// Adds them to the digest, and finds their places.
  Response events_are_recalled(Numbers numbers);
  Response batch_key_is_new();
  /// As far as it is still known. `given` is what the first attempt stored it as.
  [[nodiscard]] wire::EventResult recall_event(std::uint32_t ordinal, const std::optional<wire::EventResult>& given);
  [[nodiscard]] Duplicate check_id(std::uint32_t ordinal);
  /// What has had the id before: in an earlier entry, or in an earlier request of this one.
  [[nodiscard]] std::optional<IdMatch> find_id(std::uint32_t ordinal) const;
  /// The original of a duplicate. `number` is that of the event in its request.
  [[nodiscard]] std::expected<wire::EventResult, wire::Refused> compare(const IdMatch& match, EventRef event,
                                                                        std::uint32_t number);
  [[nodiscard]] wire::EventResult original(const IdMatch& match) const;

  // --- Kafka's record batches and transactions (publish_check_records.cpp)
  Response batches_have_their_turn();
  Response envelope_has_records();
  Response partition_exists();
  Response sequence_continues();
  Response records_fit_topic();
  /// None if their topic remembers no ids.
  [[nodiscard]] std::uint32_t staged_records() const;
  Response staged_ids_are_free(Numbers numbers);
  Response staged_ids_have_room();
  /// None unless a transaction can be in their way.
  [[nodiscard]] std::uint32_t contested_events() const;
  Response no_commit_is_in_the_way(Numbers numbers);
  Response committed_records_are_new_or_duplicates(Numbers numbers);
  [[nodiscard]] std::optional<wire::Refused> reserve_id(std::uint32_t number);
  [[nodiscard]] std::string_view batch_partition() const;

  [[nodiscard]] std::uint32_t ordinal_of(std::uint32_t number) const { return plan_.request.first_event + number; }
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
  Response response_;
  std::uint32_t retried_events_ = 0;
  Place place_;
  std::optional<Recall> recall_;
  SiblingIds siblings_;
  MarkCheck marks_;
  Needs needs_;
};

}  // namespace weir::broker
