// Decides what a PUBLISH or BATCH entry stores. Runs on the core strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/core/state/apply/applied.hpp"
#include "broker/core/state/apply/transaction_rules.hpp"
#include "broker/core/state/query/id_search.hpp"
#include "broker/core/state/query/mark_check.hpp"
#include "broker/core/state/query/sibling_ids.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/state/query/stored_entry.hpp"
#include "broker/core/state/tables/ids/state_delta.hpp"

namespace weir::broker {

/// Checks each request (docs/design/publishing.md#the-order-of-checks) before it has any effect, and then gives its new
/// events offsets and positions. Requests see the effects of those before them in the same entry.
///
/// An entry of one request may have 65,536 events, each of a new topic. It is applied in several steps, and others look
/// at the state in between. All they see of the entry is that its new topics are there, without events, and
/// its delayed events: rows, commits and takes come last, and IdSearch finds no id before its entry is applied.
/// Requests that were merged are small (Coalescer), so their entry takes one step.
class PublishPass {
 public:
  PublishPass(const StateView& state, Tables& tables, TransactionRules& transactions, DeltaWriter& delta,
              const DecodedEntryPtr& entry, const IdHashes& hashes, const Past& past);
  /// Goes on until it has looked at `looks` events or topics. True: the entry is applied.
  bool go_on(std::size_t looks);
  /// What the entry did. Call once, at the end.
  Applied take() { return std::move(applied_); }

 private:
  /// What comes next: up to `store` for each request in turn, then for the whole entry.
  enum class Stage : std::uint8_t { begin, place, recall, check, store, write_down, add };
  /// What a request's ids say about one of its events.
  struct Finding {
    enum class Kind : std::uint8_t { fresh, duplicate, duplicate_of_sibling, dropped } kind = Kind::fresh;
    wire::EventResult original;  ///< the stored event, if this is a duplicate
    std::uint32_t sibling = 0;   ///< ordinal of an earlier event of the same request
  };
  /// An event that is a duplicate. Nothing is noted about fresh events, which are nearly all.
  struct Repeat {
    std::uint32_t ordinal = 0;
    Finding finding;
  };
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
    bool has_timers = false;            ///< its topic had keys with a time to live at its first event
    std::uint32_t partition_count = 0;  ///< of its whole topic, if that was looked up; also without events
  };

  /// Those of this step.
  struct Looks {
    std::size_t all = 0;
    std::size_t left = 0;
  };
  /// What was accepted with a request, but is not carried out yet.
  struct Accepted {
    std::vector<wire::GroupPosition> commits;
    std::vector<wire::Take> takes;
    std::vector<wire::Take> staged;  ///< takes of batches that transactions have staged
    std::vector<TopicId> closed;
  };

  /// The request that is being decided.
  struct Current {
    wire::RequestView request;
    std::uint32_t next = 0;                            ///< its event that is looked at next
    std::optional<IdMatch> batch;                      ///< stored before under the same key
    BatchDigest digest;                                ///< of the events before `next`, if there is such a batch
    BatchDigest stored_digest;                         ///< the same of that batch, unless it is packed
    std::uint32_t stored_first = 0;                    ///< the ordinal of its first event, unless it is packed
    std::vector<BatchResults::Stored> packed_results;  ///< what it stored, if it is
    SiblingIds siblings;
    std::vector<Repeat> repeats;      ///< by ascending ordinal
    std::size_t next_repeat = 0;      ///< the first of them that store() has not passed
    bool may_be_partitioned = false;  ///< the same for all requests of the entry
    std::size_t forever_bytes = 0;
    MarkCheck marks;
    std::optional<Staging> staging;  ///< what it has, if it is a batch of a transaction
    ScheduleBytes scheduled;         ///< of its new delayed events
    /// The first topic for whose ids there is no room.
    std::optional<std::string_view> without_room;
  };

  /// False: that must wait for another step. One step is enough for anything, if it has nothing else to look at.
  bool may_look(std::size_t looks = 1);

  // --- one request. Empty, or false, means that it takes another step.
  void begin_request();
  std::optional<wire::Outcome> decide();
  std::optional<wire::Outcome> store();
  wire::Outcome refuse(wire::Refused refused);
  /// For a request whose client has not chosen the partitions. The error is the refusal.
  std::expected<bool, wire::Refused> check_places();
  /// Finds out what the ids say about each event. The error is the refusal.
  std::expected<bool, wire::Refused> check_ids();
  std::expected<Finding, wire::Refused> check_id(std::uint32_t ordinal);
  /// What has had the id of this event before: in an earlier entry, or in an earlier request of this one.
  [[nodiscard]] std::optional<IdMatch> find_id(std::uint32_t ordinal);
  [[nodiscard]] bool is_same_id(std::uint32_t ordinal, std::uint32_t other) const;
  std::expected<Finding, wire::Refused> compare(const IdMatch& match, std::uint32_t ordinal, std::uint32_t in_request);
  [[nodiscard]] wire::Refused refuse_claimed(const IdMatch& match, std::uint32_t in_request) const;
  [[nodiscard]] bool has_same_content(const IdMatch& match, std::uint32_t ordinal) const;
  /// The place of the event that has this id, in this entry or before.
  [[nodiscard]] wire::EventResult original(const IdMatch& match);
  [[nodiscard]] const StoredEntry& earlier_entry(const DecodedEntryPtr& entry);
  /// Counts what a new event needs room for. Returns the refusal if it cannot be stored.
  [[nodiscard]] std::optional<wire::Refused> count_new(std::uint32_t ordinal);
  /// Counts the id of a new event if it is to be remembered forever, and notices when there is no more room.
  void count_forever(std::uint32_t ordinal);
  /// What can refuse a request once its ids are checked.
  [[nodiscard]] std::optional<wire::Refused> check_rest() const;
  [[nodiscard]] std::optional<wire::Refused> check_expectations() const;
  [[nodiscard]] std::string_view topic_of(std::uint32_t ordinal) const {
    return events_.topics()[events_.topic_number(ordinal)];
  }
  [[nodiscard]] EventId id_of(std::uint32_t ordinal) const;
  [[nodiscard]] Offset next_offset(std::string_view topic) const;
  void store_event(std::uint32_t ordinal);
  /// For an event without a body that was just stored.
  void note_delete(std::uint32_t ordinal);
  /// Gives the id of an event that was just stored a row that outlives it.
  void remember_forever(std::uint32_t ordinal);
  void skip_request();

  // --- the entry
  /// Adds its events to the tables. False: it takes another step.
  bool finish();
  [[nodiscard]] EntryRow make_row();

  // --- batches (publish_pass_batch.cpp)
  /// Only batches have keys and commits.
  [[nodiscard]] bool is_batch() const { return entry_->command == raft::Command::batch; }
  /// The batch that was stored under the same key.
  [[nodiscard]] std::optional<IdMatch> find_batch() const;
  /// The answer to that batch, or a refusal if it was a different one.
  std::optional<wire::Outcome> recall();
  /// Whether that batch may be the same, before its events are compared.
  [[nodiscard]] bool begin_recall();
  /// Compares the next event, and finds its place. False: it differs.
  [[nodiscard]] bool recall_next();
  [[nodiscard]] bool is_same_event(const wire::EventView& before, const wire::EventView& now) const;
  /// The place of an event in a repeated batch, as far as it is still known. `given` is what the first try stored it
  /// as.
  [[nodiscard]] wire::EventResult recall_event(std::uint32_t ordinal, const std::optional<wire::EventResult>& given);
  [[nodiscard]] std::optional<wire::Refused> check_commits(Groups::With with) const;
  void remember_key();
  /// Carries out the commits and takes of the last request that was stored.
  void commit();

  // --- Kafka's record batches (publish_pass_batch.cpp)
  /// Its outcome, unless it is to be stored.
  std::optional<wire::Outcome> check_batch();
  wire::Outcome repeat_batch(const Producers::Batch& batch, std::uint16_t partition);
  /// The result of a staged batch becomes what its first record is expected to get.
  void remember_batch(wire::Published& published);
  /// For the records of a committed transaction, which nothing refuses. False: it takes another step.
  bool check_committed();
  void take_staged();

  // --- delayed events (publish_pass_schedule.cpp)
  [[nodiscard]] bool is_envelope(std::uint32_t ordinal) const { return events_.topic_number(ordinal) == envelopes_; }
  /// Decides a request with takes, in place of all other checks. The ids of its events have counted since they were
  /// scheduled.
  [[nodiscard]] std::optional<wire::Refused> check_takes() const;
  [[nodiscard]] std::optional<wire::Refused> count_envelope(std::uint32_t ordinal);
  /// An envelope was just stored. Its result becomes that of a delayed event.
  void schedule_event(std::uint32_t ordinal);
  void carry_out_takes();

  // --- marks (publish_pass_schedule.cpp)
  [[nodiscard]] std::optional<wire::Refused> check_marks(std::uint32_t ordinal);
  /// For an event that was just stored.
  void follow_marks(std::uint32_t ordinal);
  /// Whether the event is the tombstone of a key whose time to live is over.
  [[nodiscard]] bool ends_timer(const wire::Take& take) const;
  void close_topics();
  [[nodiscard]] TopicId whole_topic_of(std::uint32_t ordinal) const;

  const StateView& state_;
  const IdSearch search_;
  Tables& tables_;
  TransactionRules& transactions_;
  Topics& topics_;
  DeltaWriter& delta_;
  DecodedEntryPtr entry_;
  const wire::PublishView& events_;
  const std::size_t envelopes_;  ///< the number of their topic in the entry; that of no topic if there are none
  const bool has_marks_;
  const Past& past_;
  Applied applied_;
  Stage stage_ = Stage::begin;
  Looks looks_;
  std::vector<Part> parts_;             ///< by the topic's number in the entry
  std::vector<std::uint32_t> skipped_;  ///< ascending
  const IdHashes& hashes_;
  const std::vector<bool> may_be_in_log_;   ///< by ordinal
  std::vector<wire::EventResult> results_;  ///< of this entry's events decided so far, by ordinal
  /// Earlier entries that have the originals of duplicates. They are kept because many duplicates often lead to the
  /// same few entries, and each entry costs a pass over it.
  std::map<raft::Index, StoredEntry> earlier_;
  /// The numbers of the entry's topics, by name. Filled when an expectation first needs them.
  mutable std::unordered_map<std::string_view, std::uint32_t> numbers_;
  std::uint32_t stored_ = 0;
  EntryRow row_;
  Accepted accepted_;
  Current current_;
};

}  // namespace weir::broker
