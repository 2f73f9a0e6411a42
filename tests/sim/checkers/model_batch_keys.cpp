// The keys of batches in the model: whose they are, and how long they hold.
#include <algorithm>
#include <iterator>
#include <utility>

#include "tests/sim/checkers/model.hpp"

namespace weir::sim {

bool Model::answer_by_key(const std::string& key, const Batch& batch) {
  const Batch* const before = find_batch(key, batch);
  if (before == nullptr) { return false; }
  const bool is_retry = before->events == batch.events;
  coverage_.packed_keys += before->index <= packed_to_ ? 1 : 0;
  coverage_.keys_of_other_tokens += is_retry && before->principal != batch.principal ? 1 : 0;
  answers_[key].push_back(
      {.index = applied_index_, .positions = is_retry ? recall(*before) : std::vector<std::uint64_t>()});
  return true;
}

/// No batch with a key commits for a group here.
const Model::Batch* Model::find_batch(const std::string& key, const Batch& batch) const {
  const auto known = batches_.find(key);
  if (known == batches_.end()) { return nullptr; }
  const auto topic_of = [](const auto& event) -> const std::string& { return std::get<0>(std::get<0>(event)); };
  const Batch* of_principal = nullptr;
  for (const Batch& before : known->second) {
    if (!holds_key(before)) { continue; }
    if (std::ranges::find_first_of(before.events, batch.events, {}, topic_of, topic_of) != before.events.end()) {
      return &before;
    }
    if (before.principal == batch.principal || before.principal == 0 || batch.principal == 0) {
      of_principal = &before;
    }
  }
  return of_principal;
}

/// A key holds while an event that it stored is retained or remembered. If it stored none, or is in a topic's window,
/// then while the history begins no later than its entry.
bool Model::holds_key(const Batch& batch) const {
  bool stored_any = false;
  for (const std::uint64_t position : batch.stored) {
    if (position != 0 && (!events_[position - 1].trimmed_by || !key_ids_.at(position)->to)) { return true; }
    stored_any = stored_any || position != 0;
  }
  const bool is_in_window = std::ranges::any_of(batch.windows, [](const KnownId* key) { return !key->to; });
  return (!stored_any || is_in_window) && batch.index >= first_index_;
}

/// What was a duplicate is looked up by its id again.
std::vector<std::uint64_t> Model::recall(const Batch& batch) const {
  std::vector<std::uint64_t> positions = batch.stored;
  for (std::size_t i = 0; i < positions.size(); ++i) {
    const KnownId* const known = positions[i] == 0 ? ids_.find(std::get<0>(batch.events[i])) : nullptr;
    if (known != nullptr) { positions[i] = known->position; }
  }
  return positions;
}

void Model::remember_batch(const std::string& key, Batch batch) {
  for (const auto& [id, body] : batch.events) {
    if (const KnownId* const known = ids_.add_key_in_window(std::get<0>(id))) { batch.windows.push_back(known); }
  }
  std::vector<Batch>& with_key = batches_[key];
  std::erase_if(with_key, [this](const Batch& before) { return !holds_key(before); });
  coverage_.shared_keys += with_key.empty() ? 0 : 1;
  with_key.push_back(std::move(batch));
}

std::vector<BatchAnswer> Model::answers_after(const std::string& key, raft::Index index) const {
  std::vector<BatchAnswer> found;
  if (const auto known = answers_.find(key); known != answers_.end()) {
    std::ranges::copy_if(known->second, std::back_inserter(found),
                         [index](const BatchAnswer& answer) { return answer.index > index; });
  }
  return found;
}

}  // namespace weir::sim
