// The model's transactional ids, and what their transactions have staged. It predicts what members store and respond,
// and reports each effect to the IntentChecker. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "broker/core/ports/node_config.hpp"
#include "broker/core/ports/transaction_info.hpp"
#include "broker/core/state/tables/transactions/staging.hpp"
#include "tests/sim/checkers/consumer_model.hpp"
#include "tests/sim/checkers/intent_checker.hpp"
#include "tests/sim/checkers/producer_model.hpp"

namespace weir::sim {

/// The only group for which transactions send offsets. It has no members.
inline constexpr const char* kTransactionsGroup = "transformers";

class TransactionModel {
 public:
  TransactionModel(Verdict& verdict, Coverage& coverage, IntentChecker& intents, ProducerModel& producers,
                   ConsumerModel& consumers)
      : verdict_(verdict), coverage_(coverage), intents_(intents), producers_(producers), consumers_(consumers) {}

  /// Up to this size, a transaction must appear at once.
  void set_whole_bytes(std::size_t bytes) { whole_bytes_ = bytes; }

  // --- changes
  void pass(std::uint64_t time_ms) { time_ms_ = time_ms; }
  /// Requires a change that is of a transaction.
  [[nodiscard]] wire::Outcome apply(const wire::KafkaChange& change, wire::Stamp now);
  /// The group has stored an offset outside any transaction.
  void offset_stored(const std::string& partition, wire::Stamp now) { offsets_sent_[partition] = now; }
  /// The outcome of a batch that is refused or a retry; empty if it is to be staged.
  [[nodiscard]] std::optional<wire::Outcome> decide(const wire::ProducerBatch& batch,
                                                    const broker::StagedRecords& staged);
  /// Returns how many records its transaction has staged in that partition before.
  [[nodiscard]] std::uint32_t stage(const wire::ProducerBatch& batch, const broker::StagedRecords& staged,
                                    std::uint64_t envelope, std::map<std::string, std::string> reserved);
  /// From now on, a transaction with records there cannot commit.
  void close_topic(const std::string& topic);
  /// Only an expired topic is forgotten, and none expires with a staged batch.
  void forget_topic(const std::string& topic) { removals_.erase(topic); }
  void raise(wire::Level level) { level_ = level; }
  /// False: the leader's request is out of date, and changes nothing.
  [[nodiscard]] bool publish(const wire::PublishView& entry, const wire::RequestView& request);
  void move(std::uint64_t envelope, std::uint64_t to);
  void remove_topic(const std::string& topic, wire::Stamp now);
  /// Forgets the id that has been idle for longest, if its time is over.
  void end_idle(std::uint64_t time_ms);

  // --- questions
  [[nodiscard]] bool is_staged(std::uint64_t envelope) const { return owners_.contains(envelope); }
  /// Whether a batch waits in an envelope at or before this position.
  [[nodiscard]] bool waits_up_to(std::uint64_t position) const {
    return !owners_.empty() && owners_.begin()->first <= position;
  }
  [[nodiscard]] bool has_other_body(std::string_view topic, const std::string& id, std::string_view body) const;
  [[nodiscard]] bool has_batches_in(const std::string& partition) const;
  /// Whether a committed transaction has records there, and is not complete.
  [[nodiscard]] bool is_publishing_to(const std::string& partition) const;
  /// An id whose transaction is open or being published; empty if there is none.
  [[nodiscard]] std::string active_id() const;
  [[nodiscard]] bool has_rows_of(const broker::LocalState& state) const;

 private:
  using State = broker::TransactionState;
  struct Batch {
    std::uint64_t envelope = 0;
    std::string partition;
    std::size_t bytes = 0;
    std::map<std::string, std::string> reserved = {};  ///< bodies, by id
  };
  struct Partition {
    std::uint32_t first_sequence = 0;
    std::uint32_t records = 0;
    bool is_closed = false;  ///< since the records were staged
  };
  struct Content {
    std::map<std::string, Partition> partitions = {};
    std::deque<Batch> batches = {};
    std::map<std::string, std::pair<wire::KafkaOffset, wire::Stamp>> offsets = {};
    bool is_small = false;  ///< at its commit
  };
  struct Row {
    wire::ProducerBatch producer = {};
    wire::ProducerBatch previous = {};
    State state = State::empty;
    std::uint64_t idle_since_ms = 0;
    wire::Stamp opened = 0;
    wire::Stamp decided = 0;
    wire::Stamp aborted = 0;
    wire::Stamp sent_offsets = 0;
    Content content = {};

    [[nodiscard]] bool is_active() const { return state == State::open || state == State::publishing; }
  };

  [[nodiscard]] std::optional<wire::Outcome> refuse_fenced(const std::string& id, std::uint64_t producer_id,
                                                           std::uint16_t epoch);
  [[nodiscard]] wire::Outcome init(const wire::Transactor& by);
  [[nodiscard]] wire::Outcome cancel(const wire::Transactor& by);
  [[nodiscard]] wire::Outcome extend(Row& row, const wire::KafkaChange& change, wire::Stamp now);
  [[nodiscard]] wire::Outcome stage_offsets(Row& row, const wire::KafkaChange& change, wire::Stamp now);
  [[nodiscard]] wire::Outcome end(Row& row, const wire::KafkaChange& change, wire::Stamp now);
  void fence(Row& row);
  void become_idle(Row& row, State state);
  void complete_if_published(Row& row);
  [[nodiscard]] bool has_turn(const Row& row, const std::string& partition) const;

  Verdict& verdict_;
  Coverage& coverage_;
  IntentChecker& intents_;
  ProducerModel& producers_;
  ConsumerModel& consumers_;
  std::size_t whole_bytes_ = broker::PendingLimits{}.transaction_bytes;
  std::uint64_t time_ms_ = 0;
  wire::Level level_ = wire::Level::first;
  std::map<std::string, Row> rows_;
  std::map<std::uint64_t, Row*> owners_;             ///< by envelope
  std::map<std::string, wire::Stamp> offsets_sent_;  ///< by partition: when the stored offset was sent
  std::map<std::string, wire::Stamp> removals_;      ///< by topic
};

}  // namespace weir::sim
