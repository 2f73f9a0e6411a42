// Compares what the log makes of transactions with what their clients meant. It knows nothing of epochs, stamps and
// sequence numbers, so it also finds a rule that is wrong in both the broker and the model. One thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/checkers/verdict.hpp"
#include "wire/kafka.hpp"

namespace weir::sim {

/// A transaction as its client sees it, counted from 1.
using IntentNumber = std::uint32_t;

/// A change names its intent in the timeout, which the broker reads only for init_transactions.
[[nodiscard]] inline wire::Transactor with_intent(wire::Transactor by, IntentNumber intent) {
  by.timeout_ms = intent;
  return by;
}
[[nodiscard]] inline IntentNumber intent_of(const wire::Transactor& by) {
  return by.timeout_ms;
}

class IntentChecker {
 public:
  using Offsets = std::map<std::string, Offset>;  ///< by partition

  explicit IntentChecker(Verdict& verdict) : verdict_(verdict) {}

  // --- clients
  [[nodiscard]] IntentNumber begin();
  /// Returns its body, which no other record has.
  [[nodiscard]] std::string add_record(IntentNumber number, const std::string& partition);
  void set_offset(IntentNumber number, const wire::KafkaOffset& offset);
  void commit_acknowledged(IntentNumber number);

  // --- the log
  /// A request has opened, joined or ended the transaction.
  void took_effect(IntentNumber number, wire::Stamp transaction, std::string_view request);
  [[nodiscard]] IntentNumber intent_of_record(std::string_view body) const { return owners_.at(std::string(body)); }
  void committed(wire::Stamp transaction);
  /// Its commit has aborted it. The client may never get that response.
  void refused(wire::Stamp transaction) { intents_.at(openers_.at(transaction) - 1).is_refused = true; }
  [[nodiscard]] bool is_refused(IntentNumber number) const { return intents_.at(number - 1).is_refused; }
  /// Also if it was a duplicate by its id, or its topic is closed.
  void published(const std::string& partition, std::string_view body);
  /// Nothing more of it will be published.
  void completed(wire::Stamp transaction, const Offsets& offsets);
  void remove_topic(const std::string& topic) { ++removals_[topic]; }

 private:
  /// A record or an offset.
  struct Part {
    std::string partition;
    std::uint64_t removals = 0;  ///< of its topic, before the client made it
    std::string body = {};
    Offset offset = {};
    bool is_published = false;
  };
  struct Intent {
    std::deque<Part> records;
    std::map<std::string, Part> offsets;
    wire::Stamp transaction = 0;
    bool is_committed = false;
    bool is_refused = false;
  };

  [[nodiscard]] std::uint64_t removals_of(const std::string& partition) const;
  [[nodiscard]] bool may_be_dropped(const Part& part) const { return removals_of(part.partition) > part.removals; }

  Verdict& verdict_;
  std::deque<Intent> intents_;
  std::map<std::string, IntentNumber> owners_;  ///< by body
  std::map<wire::Stamp, IntentNumber> openers_;
  std::map<std::string, std::deque<Part*>> due_;  ///< by partition: committed records, in the order that readers expect
  std::map<std::string, std::uint64_t, std::less<>> removals_;
};

}  // namespace weir::sim
