// Stores the accepted requests of a PUBLISH or BATCH entry. It refuses nothing.
// Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "broker/core/state/apply/applied.hpp"
#include "broker/core/state/apply/publishing/publish_plan.hpp"
#include "broker/core/state/apply/topic_lifecycle.hpp"
#include "broker/core/state/query/id_search.hpp"
#include "broker/core/state/tables/ids/state_delta.hpp"

namespace weir::broker {

class EntryStore {
 public:
  EntryStore(const EntryScope& scope, DeltaWriter& delta, const DecodedEntry& entry, const IdHashes& hashes);

  // --- the entry
  /// Only batches have keys and commits.
  [[nodiscard]] bool is_batch() const { return entry_.command == raft::Command::batch; }
  [[nodiscard]] bool has_marks() const { return has_marks_; }
  [[nodiscard]] bool may_be_partitioned() const { return may_be_partitioned_; }
  /// Of a delayed event.
  [[nodiscard]] bool is_envelope(std::uint32_t ordinal) const { return events_.topic_number(ordinal) == envelopes_; }
  /// What such an event counts against the limits of the schedule and against quotas.
  [[nodiscard]] std::uint32_t delayed_bytes(std::uint32_t ordinal) const;

  // --- what its requests have stored so far
  [[nodiscard]] const wire::EventResult& result(std::uint32_t ordinal) const { return results_[ordinal]; }
  [[nodiscard]] Offset next_offset(std::string_view topic) const;

  // --- each request in turn. False or empty: the budget did not suffice, and the call must be repeated.
  [[nodiscard]] std::optional<wire::Published> store(const PublishPlan& plan, Budget& budget);
  /// In place of store(), for a request that was refused or stored before.
  void skip(const wire::RequestView& request, std::uint32_t retried_events);
  /// Carries out the commits, takes and closings of the last request that was stored.
  void end_request();
  /// Makes the ids that were stored so far findable.
  void index_ids() { tables_.ids.update_index(delta_); }

  /// Adds the events to the tables, which makes them readable.
  [[nodiscard]] bool finish(Budget& budget);
  /// What the entry did, without outcomes. Call once, at the end.
  [[nodiscard]] Applied take() { return std::move(applied_); }

 private:
  /// The events of one topic that the entry stores.
  struct Part {
    TopicId topic;
    Offset first_offset;
    std::uint32_t count = 0;  ///< 0 = it stores none, and nothing else is set
    std::uint32_t bytes = 0;
    std::uint32_t last = 0;  ///< the last event's number among all events that the entry stored
    std::uint16_t partition = 0;
    bool remembers_ids = false;
    bool remembers_forever = false;
    bool has_envelopes = false;
    bool has_timers = false;  ///< its topic had keys with a time to live at its first event
    bool counts_metadata = false;
    std::uint32_t recorded = 0;  ///< how many of its events HeaderSizes has
    std::uint32_t metadata = 0;  ///< what the others count
  };
  /// What waits for end_request().
  struct Deferred {
    std::vector<wire::GroupPosition> commits;
    std::vector<wire::Take> delayed;
    std::vector<wire::Take> staged;
    std::vector<TopicId> closed;
  };
  /// Where store() resumes.
  struct Cursor {
    std::uint32_t request = 0;
    std::uint32_t event = 0;
    std::size_t skipped = 0;
    bool has_begun = false;
  };
  enum class Finishing : std::uint8_t { make_row, write_delta, add_row };

  void begin_request(const PublishPlan& plan);
  void store_event(const PublishPlan& plan, std::uint32_t ordinal);
  void begin_part(std::uint32_t ordinal);
  void skip_event(const SkippedEvent& skipped);
  [[nodiscard]] EntryRow make_row();

  // --- what an event changes besides its topic (entry_store_effects.cpp)
  /// The result of its envelope becomes that of a delayed event.
  void schedule_event(const PublishPlan& plan, std::uint32_t ordinal);
  void follow_marks(const PublishPlan& plan, std::uint32_t ordinal);
  void note_delete(std::uint32_t ordinal);
  /// Requires the latest event of its part.
  void count_metadata(Part& part, std::uint32_t ordinal);
  /// Gives HeaderSizes what the part's first `count` events have not yet given it.
  void record_metadata(Part& part, std::uint32_t count);
  void remember_forever(const PublishPlan& plan, std::uint32_t ordinal);
  /// The result of a staged batch becomes what its first record is expected to get.
  void remember_batch(const PublishPlan& plan, wire::Published& published);
  void take_delayed(const wire::Take& take);
  void note_delivery(const wire::Take& take, const ScheduledEvent& event);
  [[nodiscard]] TopicId whole_topic_of(std::uint32_t ordinal) const;

  [[nodiscard]] std::string_view topic_of(std::uint32_t ordinal) const {
    return events_.topics()[events_.topic_number(ordinal)];
  }
  [[nodiscard]] EventId id_of(std::uint32_t ordinal) const {
    return {.source = events_.source(ordinal), .id = events_.id(ordinal)};
  }

  EntryScope scope_;
  const StateView& state_;
  Tables& tables_;
  Topics& topics_;
  DeltaWriter& delta_;
  const DecodedEntry& entry_;
  const wire::PublishView& events_;
  const IdHashes& hashes_;
  const std::size_t envelopes_;  ///< the number of their topic in the entry; that of no topic if there are none
  const bool has_marks_;
  const bool may_be_partitioned_;
  Applied applied_;
  std::vector<Part> parts_;                 ///< by the topic's number in the entry
  std::vector<std::uint32_t> skipped_;      ///< ascending ordinals
  std::vector<wire::EventResult> results_;  ///< by ordinal
  /// The numbers of the entry's topics, by name. Filled when an expectation first needs them.
  mutable std::unordered_map<std::string_view, std::uint32_t> numbers_;
  std::uint32_t stored_ = 0;
  Cursor cursor_;
  Deferred deferred_;
  std::size_t recorded_parts_ = 0;  ///< finish() has recorded the metadata of so many
  Finishing finishing_ = Finishing::make_row;
  EntryRow row_;
};

}  // namespace weir::broker
