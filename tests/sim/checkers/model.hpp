// A second, simplest possible implementation of what the log means: the committed entries in order, a list of events
// and a table of ids. Nothing is ever dropped here: what retention removes is marked with the entry that removed it.
// Everything that clients are told is compared with this model. One thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/core/state/query/retention.hpp"
#include "raft/entry.hpp"
#include "tests/sim/checkers/consumer_model.hpp"
#include "tests/sim/checkers/group_model.hpp"
#include "tests/sim/checkers/id_model.hpp"
#include "tests/sim/checkers/model_event.hpp"
#include "tests/sim/checkers/predictions.hpp"
#include "tests/sim/checkers/producer_model.hpp"
#include "tests/sim/checkers/schedule_model.hpp"
#include "tests/sim/checkers/transaction_model.hpp"
#include "tests/sim/checkers/verdict.hpp"
#include "tests/sim/history.hpp"
#include "wire/dedup_entry.hpp"
#include "wire/group_entry.hpp"
#include "wire/kafka_entry.hpp"
#include "wire/pack_entry.hpp"
#include "wire/publish_entry.hpp"
#include "wire/retain_entry.hpp"
#include "wire/token_entry.hpp"
#include "wire/topic_entry.hpp"

namespace weir::sim {

/// What one entry has answered to a batch with a key.
struct BatchAnswer {
  raft::Index index;
  /// Of each event; 0 = it was a duplicate of one that is forgotten. Empty = the key is that of another batch.
  std::vector<std::uint64_t> positions;
};

/// The only admin. No other token can exist before it, and it cannot be removed.
inline constexpr const char* kAdminToken = "admin";

/// Only topics whose names begin with this expire. Their pattern is the only one with a default.
inline constexpr std::string_view kEndingPrefix = "e/";
/// It shares batches with them, and has keys with a time to live too.
inline constexpr const char* kLastingTopic = "lasting";
/// It is compacted too.
inline constexpr const char* kEndingKeysTopic = "e/k";
/// Each key that begins with this has a single event.
inline constexpr std::string_view kPersonPrefix = "person ";

class Model {
 public:
  /// `groups` gets the entries about the workers' group, and `intents` the effects of transactions.
  Model(Verdict& verdict, GroupModel& groups, IntentChecker& intents, Coverage& coverage)
      : verdict_(verdict),
        groups_(groups),
        coverage_(coverage),
        schedule_(verdict, coverage),
        producers_(verdict, coverage),
        consumers_(verdict, coverage),
        transactions_(verdict, coverage, intents, producers_, consumers_),
        predictions_(verdict) {}

  /// The limits of retention for topics without settings.
  void set_default_limits(const broker::RetentionLimits& limits) { default_limits_ = limits; }
  [[nodiscard]] const broker::RetentionLimits& default_limits() const { return default_limits_; }
  void set_transaction_bytes(std::size_t bytes) { transactions_.set_whole_bytes(bytes); }
  void apply(const raft::Entry& entry);
  /// Compares a node's tables with the model's, if it has applied as much. Call it after each of the node's steps.
  void check(const std::string& name, const broker::LocalState& state);
  /// The latest entry in the model.
  [[nodiscard]] raft::Index applied_index() const { return applied_index_; }
  [[nodiscard]] std::uint64_t time_ms() const { return time_ms_; }
  [[nodiscard]] wire::Level level() const { return level_; }
  [[nodiscard]] GroupModel::Log log() const {
    return {.events = events_, .time_ms = time_ms_, .index = applied_index_};
  }

  /// The event at position p is at index p - 1, even if retention has removed it.
  [[nodiscard]] const std::vector<ModelEvent>& events() const { return events_; }
  /// The positions of the events below `k/` and of kEndingKeysTopic, by whole topic and key.
  using Keys = std::map<std::pair<std::string, std::string>, std::vector<std::uint64_t>>;
  [[nodiscard]] const Keys& keys() const { return keys_; }
  [[nodiscard]] bool is_stored(const std::string& body) const { return bodies_.contains(body); }
  [[nodiscard]] std::uint64_t next_offset(const std::string& topic) const;
  /// Returns the first retained offset.
  [[nodiscard]] std::uint64_t first_offset(const std::string& topic) const;
  /// Of the bodies from its floor on. Holes count too.
  [[nodiscard]] std::uint64_t bytes(const std::string& topic) const;
  /// The same without holes and with metadata, of all topics whose names begin so. A withdrawn event may count for as
  /// long as it is stored and, unless its topic is compacted, until a quota's next recount.
  struct Usage {
    std::uint64_t least = 0;
    std::uint64_t most = 0;
  };
  [[nodiscard]] Usage usage(std::string_view prefix) const;
  [[nodiscard]] bool is_closed(std::string_view topic) const;
  /// The entry that has created it; 0 if none has. Members may know an earlier one, unless it is below kEndingPrefix.
  [[nodiscard]] raft::Index incarnation(const std::string& topic) const {
    return topics_.contains(topic) ? topics_.at(topic).created_at : raft::Index{};
  }
  /// Without those that were removed, later partitions, and the broker's own.
  [[nodiscard]] std::size_t topic_count() const;
  /// The name of a topic of which retention has yet to remove something; empty if there is none.
  [[nodiscard]] std::string topic_beyond_limits() const;
  [[nodiscard]] const IdModel& ids() const { return ids_; }
  [[nodiscard]] const ScheduleModel& schedule() const { return schedule_; }
  /// Whether a pack that this entry has ordered has the event's id.
  [[nodiscard]] bool has_known_id(const ModelEvent& event, raft::Index as_of) const {
    const KnownId* const known = event_ids_[event.position - 1];
    return known != nullptr && (!known->to || *known->to > as_of) && (known->is_in_window || !event.is_trimmed(as_of));
  }
  /// Oldest first.
  [[nodiscard]] std::vector<BatchAnswer> answers_after(const std::string& key, raft::Index index) const;
  /// The names of all tokens.
  [[nodiscard]] const std::set<std::string>& tokens() const { return tokens_; }

  // --- removals of single events
  /// Whether it is compacted, or has ever been.
  [[nodiscard]] bool was_compacted(std::string_view topic) const;
  [[nodiscard]] bool has_exact_floors(raft::Index as_of) const { return exact_from_ && *exact_from_ <= as_of; }
  /// The log time of each withdrawal whose event is still stored, by position.
  [[nodiscard]] const std::map<std::uint64_t, std::uint64_t>& awaiting_erasure() const { return awaiting_erasure_; }

  // --- Kafka
  /// 0 if there is no such topic.
  [[nodiscard]] std::uint32_t partition_count(std::string_view topic) const;
  /// Null if there has never been one.
  [[nodiscard]] const ModelEvent* event_at(const std::string& partition, Offset offset) const;
  /// The last entry with a request whose events stood in the wrong partitions.
  [[nodiscard]] raft::Index misplaced_at() const { return misplaced_at_; }
  [[nodiscard]] const ProducerModel& producers() const { return producers_; }
  [[nodiscard]] const ConsumerModel& consumers() const { return consumers_; }
  [[nodiscard]] const TransactionModel& transactions() const { return transactions_; }
  [[nodiscard]] const Predictions& predictions() const { return predictions_; }

  // --- topics and keys that end
  /// 0 until the pattern has it.
  [[nodiscard]] std::uint64_t default_expire_ms() const { return default_expire_ms_; }
  /// The last event of any forgotten topic.
  [[nodiscard]] std::uint64_t forgotten_to() const { return forgotten_to_; }
  /// Whether an entry after `index` has refused this event because its topic was closed.
  [[nodiscard]] bool was_too_late(const std::string& body, raft::Index index) const {
    return too_late_.contains(body) && too_late_.at(body) > index;
  }
  /// What has yet to expire or to be forgotten; empty = nothing.
  [[nodiscard]] std::string ending_left() const;

  // --- packs
  struct Pack {
    std::uint64_t number = 0;
    raft::Index first;
    raft::Index last;
  };
  /// In log order.
  [[nodiscard]] const std::vector<Pack>& packs() const { return packs_; }
  /// Every pack that was ever ordered, by number.
  [[nodiscard]] const std::map<std::uint64_t, Pack>& ordered() const { return ordered_; }
  [[nodiscard]] raft::Index packed_to() const { return packed_to_; }
  /// Where the cluster's history began after this entry. Requires one that is in the model.
  [[nodiscard]] raft::Index first_index(raft::Index as_of) const { return first_indexes_.at(as_of.value - 1); }
  /// The number of events that the entries before this one have stored.
  [[nodiscard]] std::uint64_t position_before(raft::Index index) const;
  /// Those that the entries from `first` to `last` have stored.
  [[nodiscard]] std::span<const ModelEvent> events_in(raft::Index first, raft::Index last) const {
    return std::span(events_).first(position_before(last.next())).subspan(position_before(first));
  }

  // --- copies in the bucket
  struct Copy {
    wire::PackCopy copy;
    raft::Index first;  ///< of its pack's stretch
    raft::Index stored_at;
    std::optional<raft::Index> left_table_at = {};
    /// The entry that dropped its stretch, or recorded another copy that has it.
    std::optional<raft::Index> needless_from = {};
  };
  /// Every copy that was ever recorded, oldest first.
  [[nodiscard]] const std::vector<Copy>& copies() const { return copies_; }

 private:
  struct Timer {
    std::uint64_t position = 0;
    std::uint64_t due_ms = 0;
    friend bool operator==(const Timer&, const Timer&) = default;
  };
  /// Or a later partition of one, which has its settings.
  struct Topic {
    std::vector<std::uint64_t> positions;  ///< by offset
    std::vector<std::uint64_t> sums{0};    ///< by offset: the bytes of all earlier bodies
    std::uint64_t first_offset = 0;
    std::uint64_t deleted_before = 0;
    std::uint64_t bytes = 0;   ///< as members count them
    bool has_omitted = false;  ///< a merge has left holes, whose sizes no member knows any more
    std::uint32_t partitions = 1;
    bool is_removed = false;
    /// Its settings since the start, latest last. A leader may have worked out a floor by any of them.
    std::vector<wire::TopicSettings> settings{{}};
    std::optional<std::uint64_t> expire_ms;  ///< its own
    raft::Index created_at;
    std::uint64_t created_after = 0;  ///< a position
    std::uint64_t since_ms = 0;       ///< its creation, its last event or its removal, whichever came last
    bool is_closed = false;
    bool is_pinned = false;               ///< it was ever deleted, or created below Level::expiry
    std::map<std::string, Timer> timers;  ///< by key
    std::set<wire::Hash128> erased_keys;

    [[nodiscard]] bool may_be_forgotten() const { return is_removed && !is_pinned; }
  };
  /// A batch that was stored with a key.
  struct Batch {
    raft::Index index;
    std::vector<std::tuple<IdModel::Id, std::string>> events;  ///< with their bodies
    std::vector<std::uint64_t> stored;                         ///< their positions; 0 = it was a duplicate
    std::uint64_t principal = 0;                               ///< 0 = its key counts for everybody
    std::vector<const KnownId*> windows = {};                  ///< its key, in the window of each topic that has one
  };

  void apply_content(const raft::Entry& entry);
  void pass(std::uint64_t time_ms);
  void apply(const wire::DedupEntry& entry);
  void apply(const wire::GroupEntry& entry);
  void check_start(const wire::GroupChange& change);
  void apply(const wire::TokenEntry& entry);

  // --- publishing (model_publishing.cpp)
  void apply(const wire::PublishView& entry);
  /// Returns the positions of its events; none if it is refused, or repeats a batch with a key.
  std::vector<std::uint64_t> apply(const wire::PublishView& entry, const wire::RequestView& request);
  /// A batch with a commit has one event: a worker's result, or a leader's dead letter.
  void apply_result(const wire::EventView& result, const wire::GroupPosition& commit);
  void apply_letter(const wire::EventView& letter, const wire::GroupPosition& commit);
  [[nodiscard]] bool accepts(const wire::PublishView& entry, const wire::RequestView& request);
  [[nodiscard]] bool meets_expectations(const wire::PublishView& entry, const wire::RequestView& request) const;
  [[nodiscard]] bool may_copy(const wire::PublishView& entry, const wire::RequestView& request,
                              raft::Index read_after) const;
  std::uint64_t store(const wire::EventView& event);

  // --- keys of batches (model_batch_keys.cpp)
  /// Returns whether the key is known, and notes the answer if so.
  bool answer_by_key(const std::string& key, const Batch& batch);
  /// The batch that this one repeats, or whose key it reuses; null if there is none.
  [[nodiscard]] const Batch* find_batch(const std::string& key, const Batch& batch) const;
  [[nodiscard]] bool holds_key(const Batch& batch) const;
  [[nodiscard]] std::vector<std::uint64_t> recall(const Batch& batch) const;
  void remember_batch(const std::string& key, Batch batch);

  // --- delayed events (model_schedule.cpp)
  /// The waiting event that a request with this id finds; null if there is none.
  [[nodiscard]] const ModelDelayed* find_delayed(std::string_view topic, std::string_view id) const;
  void schedule_event(const wire::EventView& envelope);
  /// It was replaced or removed, and keeps its id.
  void end_delayed(const ModelDelayed& event);
  void apply_takes(const wire::PublishView& entry, const wire::RequestView& request);

  // --- topics and keys that end (model_endings.cpp)
  /// Creates it, or brings it back, if need be.
  Topic& open_topic(const std::string& name);
  /// Of the event that was stored last.
  void follow_marks(const wire::EventView& event, Topic& topic);
  void expire_keys(const wire::PublishView& entry, const wire::RequestView& request);
  /// 0 = never.
  [[nodiscard]] std::uint64_t expire_ms(const std::string& name, const Topic& topic) const;
  void end_topics(const wire::RetainEntry& entry);
  void forget(std::uint32_t number);
  /// Entries name topics by the numbers that members give them.
  void learn_numbers(const broker::Topics& topics);
  /// Empty if there is none.
  [[nodiscard]] std::string difference_of(const std::string& name, const Topic& topic,
                                          const broker::LocalState& state) const;
  void check_endings(const std::string& node, const broker::LocalState& state);
  /// Requires that the last entry is an erasure.
  void check_erased_keys(const std::string& node, const broker::LocalState& state);

  // --- Kafka (model_kafka.cpp)
  [[nodiscard]] bool has_partition(std::string_view name) const {
    return partition_in(name) < partition_count(topic_in(name));
  }
  void check_kafka(const std::string& name, const broker::LocalState& state);
  /// Whether each event stands in a partition that exists, and in that of its key if it has one and its client has
  /// not chosen.
  [[nodiscard]] bool is_placed(const wire::PublishView& entry, const wire::RequestView& request) const;
  [[nodiscard]] wire::Outcome apply_record_batch(const wire::PublishView& entry, const wire::RequestView& request);
  void apply(const wire::KafkaEntry& entry, raft::Term term);
  /// One round: a group, a transactional id and a few producers whose time was over by then.
  void end_idle_rows(std::uint64_t as_of_ms);
  [[nodiscard]] wire::Outcome truncate(const wire::KafkaOffset& before);
  [[nodiscard]] wire::Outcome change_group_or_transaction(wire::KafkaChange change, raft::Term term, wire::Stamp now);

  // --- transactions (model_transactions.cpp)
  [[nodiscard]] wire::Outcome stage_batch(const wire::EventView& envelope, const wire::ProducerBatch& batch);
  void take_staged(const wire::PublishView& entry, const wire::RequestView& request);
  void move_staged(const wire::PublishView& entry, const wire::RequestView& request);

  // --- retention and packs (model_retention.cpp)
  void apply(const wire::RetainEntry& entry);
  void check_refused_puts(const std::string& name, const broker::LocalState& state);
  void check_floor(const Topic& topic, const wire::Floor& floor);
  void check_floor_bytes(const Topic& topic, const wire::Floor& floor);
  /// Whether one of the limits removes the event. `bytes`: what the topic has from the event's entry on.
  [[nodiscard]] bool is_beyond(const Topic& topic, const ModelEvent& event, std::uint64_t bytes,
                               const wire::TopicSettings& settings) const;
  [[nodiscard]] const std::vector<wire::TopicSettings>& settings_of(std::string_view partition) const {
    return topics_.find(topic_in(partition))->second.settings;
  }
  void raise_floor(Topic& topic, std::uint64_t first_offset);
  void apply(const wire::TopicEntry& entry);
  [[nodiscard]] bool meets_condition(const wire::TopicChange& change) const;
  void remove_topic(const std::string& name, Topic& topic, broker::LossCause cause);
  void apply(const wire::PackEntry& entry);
  void cut(raft::Index last);
  void follow_floors();

  // --- copies (model_copies.cpp)
  enum class Stretch : std::uint8_t { needs_them = 1, needs_none = 2 };
  void record(const wire::PackEntry& entry);
  /// The copies of the packs from `first` to `last` leave the table.
  void end_copies(raft::Index first, raft::Index last, Stretch stretch);

  // --- compaction (model_compaction.cpp)
  void compact(const wire::PackEntry& entry);

  // --- removals of single events (model_removal.cpp)
  void withdraw(const wire::TopicChange& change);
  [[nodiscard]] bool keeps_latest(std::string_view topic) const;
  [[nodiscard]] bool is_overtaken(const wire::TopicChange& change) const;
  void withdraw(ModelEvent& event, const wire::EventRemoval::Event& named);
  [[nodiscard]] bool is_latest_of_key(const ModelEvent& event) const;
  /// Requires an event that was just withdrawn.
  void check_key_ends(const ModelEvent& event);
  /// The event that was stored last is a copy of the one at this position.
  void note_copy(std::uint64_t source);
  /// Packs leave the event out from now on.
  void omit(ModelEvent& event);

  Verdict& verdict_;
  GroupModel& groups_;
  Coverage& coverage_;
  ScheduleModel schedule_;
  ProducerModel producers_;
  ConsumerModel consumers_;
  TransactionModel transactions_;
  Predictions predictions_;
  raft::Index misplaced_at_;
  std::map<std::string, raft::Index> compared_at_;  ///< by node
  broker::RetentionLimits default_limits_;
  std::set<std::string> with_refused_put_;  ///< topics whose last PUT left out too much
  raft::Index applied_index_;
  std::uint64_t time_ms_ = 0;
  wire::Level level_ = wire::Level::first;
  std::vector<ModelEvent> events_;
  std::vector<KnownId*> event_ids_;            ///< like events_; null = no id was remembered
  std::map<std::uint64_t, KnownId*> key_ids_;  ///< of the events of batches with keys, by position
  std::set<std::string> with_outlived_ids_;    ///< topics
  Keys keys_;
  std::map<std::uint64_t, std::uint64_t> awaiting_erasure_;
  IdModel ids_;
  std::map<std::string, Topic, std::less<>> topics_;
  std::set<std::string> bodies_;                       ///< clients never use a body twice, except to repeat an event
  std::map<std::string, std::vector<Batch>> batches_;  ///< by key, oldest first
  std::map<std::string, std::vector<BatchAnswer>> answers_;
  std::set<std::string> tokens_;
  std::uint64_t default_expire_ms_ = 0;
  bool has_quota_ = false;                      ///< the compacted topics have one
  std::map<std::uint64_t, std::string> names_;  ///< of topics, by number
  TopicId next_number_;
  std::map<std::string, std::uint64_t> forgotten_;  ///< the last forgotten position of each name
  std::uint64_t forgotten_to_ = 0;
  std::map<std::string, raft::Index> too_late_;  ///< by body
  std::deque<raft::Index> claim_entries_;        ///< unpacked ones that retention has not passed, ascending
  std::vector<Pack> packs_;
  std::map<std::uint64_t, Pack> ordered_;
  std::vector<Copy> copies_;
  raft::Index packed_to_;
  std::optional<raft::Index> exact_from_;
  raft::Index erasure_at_;  ///< the latest ERASE entry
  raft::Index erasure_to_;
  raft::Index last_removal_;
  raft::Index removal_before_loss_;  ///< last_removal_ before the last entry that may have ended events otherwise
  raft::Index selects_from_{kNumberLimit};  ///< the entry that raised the level to Level::selected_removals
  raft::Index first_index_{1};
  std::vector<raft::Index> first_indexes_;  ///< after each entry
};

}  // namespace weir::sim
