#include "tests/sim/checkers/intent_checker.hpp"

#include <utility>

#include "tests/sim/checkers/model_event.hpp"

namespace weir::sim {
namespace {

[[nodiscard]] std::string text_of_intent(IntentNumber number) {
  return "transaction " + std::to_string(number);
}

}  // namespace

IntentNumber IntentChecker::begin() {
  intents_.emplace_back();
  return static_cast<IntentNumber>(intents_.size());
}

std::string IntentChecker::add_record(IntentNumber number, const std::string& partition) {
  std::deque<Part>& records = intents_.at(number - 1).records;
  std::string body = text_of_intent(number) + "." + std::to_string(records.size());
  records.push_back({.partition = partition, .removals = removals_of(partition), .body = body});
  owners_[body] = number;
  return body;
}

void IntentChecker::set_offset(IntentNumber number, const wire::KafkaOffset& offset) {
  intents_.at(number - 1).offsets[offset.partition] = {
      .partition = offset.partition, .removals = removals_of(offset.partition), .offset = offset.offset};
}

void IntentChecker::commit_acknowledged(IntentNumber number) {
  if (!intents_.at(number - 1).is_committed) {
    verdict_.fail(text_of_intent(number) + " is acknowledged and not committed");
  }
}

void IntentChecker::took_effect(IntentNumber number, wire::Stamp transaction, std::string_view request) {
  const IntentNumber opener = openers_.try_emplace(transaction, number).first->second;
  const wire::Stamp before = std::exchange(intents_.at(number - 1).transaction, transaction);
  if (opener == number && (before == 0 || before == transaction)) { return; }
  verdict_.fail("a late " + std::string(request) + " of " + text_of_intent(number) +
                (opener == number ? " opens another one" : " changes " + text_of_intent(opener)));
}

void IntentChecker::committed(wire::Stamp transaction) {
  Intent& intent = intents_.at(openers_.at(transaction) - 1);
  intent.is_committed = true;
  for (Part& record : intent.records) { due_[record.partition].push_back(&record); }
}

void IntentChecker::published(const std::string& partition, std::string_view body) {
  std::deque<Part*>& due = due_[partition];
  while (!due.empty() && due.front()->body != body && may_be_dropped(*due.front())) { due.pop_front(); }
  if (due.empty() || due.front()->body != body) {
    return verdict_.fail("'" + std::string(body) + "' appears in " + partition +
                         (due.empty() ? " twice, or without a commit" : " in place of '" + due.front()->body + "'"));
  }
  due.front()->is_published = true;
  due.pop_front();
}

void IntentChecker::completed(wire::Stamp transaction, const Offsets& offsets) {
  const IntentNumber number = openers_.at(transaction);
  const Intent& intent = intents_.at(number - 1);
  for (const Part& record : intent.records) {
    if (!record.is_published && !may_be_dropped(record)) {
      verdict_.fail("'" + record.body + "' is committed and never appears");
    }
  }
  for (const auto& [partition, meant] : intent.offsets) {
    const auto stored = offsets.find(partition);
    if ((stored == offsets.end() || stored->second != meant.offset) && !may_be_dropped(meant)) {
      verdict_.fail(text_of_intent(number) + " ends without its last offset for " + partition);
    }
  }
}

std::uint64_t IntentChecker::removals_of(const std::string& partition) const {
  const auto known = removals_.find(topic_in(partition));
  return known == removals_.end() ? 0 : known->second;
}

}  // namespace weir::sim
