#include "broker/core/writing/full_disk_growth.hpp"

#include <algorithm>
#include <variant>

namespace weir::broker {
namespace {

/// The log may grow by so many steps. After the first, the node begins to free it.
constexpr std::uint64_t kGrowthSteps = 2;

/// Whether the request may free space or withdraw a right.
[[nodiscard]] bool is_urgent_on_full_disk(const WriteRequest& request) {
  if (const auto* group = std::get_if<wire::GroupChange>(&request)) {
    return group->action == wire::GroupAction::remove;
  }
  if (const auto* token = std::get_if<wire::TokenChange>(&request)) {
    return token->action == wire::TokenAction::remove || token->is_revocation();
  }
  if (const auto* kafka = std::get_if<wire::KafkaChange>(&request)) {
    using enum wire::KafkaAction;
    return kafka->action == truncate || kafka->action == remove_group || kafka->action == configure ||
           kafka->action == abort_transaction || kafka->action == cancel_transaction;
  }
  const auto* topic = std::get_if<wire::TopicChange>(&request);
  return topic != nullptr && topic->action != wire::TopicAction::create;
}

}  // namespace

void FullDiskGrowth::observe(storage::DiskSpace space) {
  if (space == storage::DiskSpace::enough) { return lowest_.reset(); }
  const Sizes now = sizes();
  const Sizes before = lowest_.value_or(now);
  lowest_ = Sizes{.log = std::min(before.log, now.log), .state = std::min(before.state, now.state)};
}

/// Urgent requests have one step more than the others. A topic can be removed only once, so that needs no bound.
bool FullDiskGrowth::admits(const WriteRequest& request, std::uint64_t pending_bytes) const {
  if (!lowest_) { return true; }
  const auto* topic = std::get_if<wire::TopicChange>(&request);
  if (topic != nullptr && topic->action == wire::TopicAction::remove && state_.topics().find_live(topic->topic)) {
    return true;
  }
  const std::uint64_t extra = is_urgent_on_full_disk(request) ? step_bytes_ : 0;
  const Sizes now = sizes();
  return now.log + pending_bytes < lowest_->log + (kGrowthSteps * step_bytes_) + extra &&
         now.state < lowest_->state + step_bytes_ + extra;
}

FullDiskGrowth::Sizes FullDiskGrowth::sizes() const {
  const Tables& tables = state_.tables();
  const std::size_t transactions = tables.transactional_ids.saved_bytes() +
                                   tables.transaction_partitions.saved_bytes() + tables.staged_offsets.saved_bytes();
  return {.log = disk_.log_bytes(),
          .state = state_.topics().saved_bytes_max() + state_.groups().saved_bytes() + state_.kafka().saved_bytes() +
                   transactions};
}

}  // namespace weir::broker
