#include "tests/sim/checkers/predictions.hpp"

#include <utility>

namespace weir::sim {
namespace {

[[nodiscard]] std::string text_of_outcome(const wire::Outcome& outcome) {
  if (const auto* const refused = std::get_if<wire::Refused>(&outcome)) {
    return "refusal " + std::to_string(static_cast<int>(refused->kind));
  }
  if (const auto* const changed = std::get_if<wire::KafkaChanged>(&outcome)) {
    return "result " + std::to_string(static_cast<int>(changed->result)) + " with " + std::to_string(changed->number) +
           " in epoch " + std::to_string(changed->epoch);
  }
  std::string text = "offsets";
  for (const wire::EventResult& result : std::get<wire::Published>(outcome).results) {
    text += " " + std::to_string(result.partition) + ":" + std::to_string(result.offset.value);
  }
  return text;
}

[[nodiscard]] bool comes_from_apply(const wire::Outcome& outcome) {
  using enum wire::RefusalKind;
  const auto* const refused = std::get_if<wire::Refused>(&outcome);
  if (refused == nullptr) { return true; }
  const wire::RefusalKind kind = refused->kind;
  return kind != outcome_unknown && kind != no_leader && kind != overloaded && kind != draining && kind != disk_full &&
         kind != level_too_low && kind != unfit;
}

}  // namespace

std::string text_of_request(const wire::KafkaChange& change) {
  std::string text = "action " + std::to_string(static_cast<int>(change.action)) + " on '" + change.name + "'";
  if (const wire::Transactor& by = change.transactor; change.is_of_transaction()) {
    text += " by '" + by.id + "' in epoch " + std::to_string(by.epoch) + " after " + std::to_string(by.observed);
  }
  for (const wire::KafkaOffset& each : change.offsets) {
    text += ", " + each.partition + " at " + std::to_string(each.offset.value) + " " + each.metadata;
  }
  return text;
}

std::string text_of_request(const wire::ProducerBatch& batch, const std::string& partition) {
  return "batch " + std::to_string(batch.sequence) + " of producer " + std::to_string(batch.id) + " in epoch " +
         std::to_string(batch.epoch) + " for " + partition;
}

void Predictions::add(raft::Index index, std::string request, const wire::Outcome& outcome) {
  all_.push_back({.index = index, .request = std::move(request), .outcome = text_of_outcome(outcome)});
}

void Predictions::check(raft::Index begun_at, const std::string& request, const wire::Outcome& outcome) const {
  if (!comes_from_apply(outcome)) { return; }
  const std::string told = text_of_outcome(outcome);
  std::string expected = "nothing";
  for (auto each = all_.rbegin(); each != all_.rend() && each->index > begun_at; ++each) {
    if (each->request != request) { continue; }
    if (each->outcome == told) { return; }
    expected = each->outcome;
  }
  verdict_.fail(request + " gets " + told + ", and the log says " + expected);
}

}  // namespace weir::sim
