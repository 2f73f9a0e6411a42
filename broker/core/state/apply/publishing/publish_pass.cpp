#include "broker/core/state/apply/publishing/publish_pass.hpp"

#include <utility>

namespace weir::broker {

PublishPass::PublishPass(const EntryScope& scope, DeltaWriter& delta, const DecodedEntryPtr& entry,
                         const IdHashes& hashes, const Past& past)
    : request_count_(entry->publish()->request_count()),
      store_(scope, delta, *entry, hashes),
      check_(scope.state, store_, entry, hashes, past) {
  outcomes_.reserve(request_count_);
}

bool PublishPass::resume(std::size_t cost_max) {
  Budget budget(request_count_ == 1 ? cost_max : SIZE_MAX);
  while (outcomes_.size() < request_count_ && resume_request(budget)) { stage_ = Stage::begin; }
  store_.index_ids();
  return outcomes_.size() == request_count_ && store_.finish(budget);
}

bool PublishPass::resume_request(Budget& budget) {
  if (stage_ == Stage::begin) {
    store_.end_request();
    check_.begin(static_cast<std::uint32_t>(outcomes_.size()));
    if (!outcomes_.empty() && check_.searches_index()) { store_.index_ids(); }
    stage_ = Stage::check;
  }
  if (stage_ == Stage::check) {
    const PublishCheck::Progress progress = check_.resume(budget);
    if (progress == PublishCheck::Progress::unfinished) { return false; }
    if (progress == PublishCheck::Progress::responded) {
      store_.skip(check_.plan().request, check_.retried_events());
      outcomes_.push_back(check_.take_outcome());
      return true;
    }
    stage_ = Stage::store;
  }
  auto published = store_.store(check_.plan(), budget);
  if (!published) { return false; }
  outcomes_.emplace_back(*std::move(published));
  return true;
}

Applied PublishPass::take() {
  Applied applied = store_.take();
  applied.outcomes = std::move(outcomes_);
  return applied;
}

}  // namespace weir::broker
