#include "broker/core/features/held_keys/held_keys.hpp"

#include <utility>
#include <vector>

#include "broker/core/features/held_keys/key_expiry.hpp"
#include "broker/core/kernel.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

constexpr std::uint32_t kHoldRoundMs = 1'000;

/// A timer outlasts the retention of its event, until an erasure.
bool is_below_floor(const Topics& topics, const HeldKey& key, const KeyTimers::Timer& timer) {
  const auto partition = topics.find(values::partition_name(key.topic, timer.partition.value_or(0)));
  return partition && timer.position <= topics[*partition].removed_to;
}

}  // namespace

HeldKeys::HeldKeys(const Kernel& kernel)
    : node_(kernel),
      expiry_(std::make_unique<KeyExpiry>(kernel.settings, kernel.state, kernel.replica, kernel.log_time, kernel.clock,
                                          kernel.self.config().tick_ms, kernel.write)) {}

HeldKeys::~HeldKeys() = default;

void HeldKeys::hold(HeldKey key, HoldLost lost) {
  const Position position = key.position;
  holds_.insert_or_assign(position, Hold{.key = std::move(key), .lost = std::move(lost)});
}

void HeldKeys::list_tasks(TaskList& tasks) {
  tasks.in(Section::members).add([this] { report_holds(); }, kEveryTick, DependsOn::log);
  tasks.in(Section::expiry).add(*expiry_, kEvery50Ms, DependsOn::role);
}

void HeldKeys::receive(raft::NodeId peer, const wire::PeerMessage& message) {
  const auto* const report = std::get_if<wire::HoldReport>(&message);
  if (report != nullptr && node_.replica.leads() && node_.roster.is_current(peer)) { expiry_->hear(*report); }
}

void HeldKeys::add_counters(Counters& counters) const {
  counters.tables.timed_keys = node_.state.tables().key_timers.queue().size();
  counters.held_keys = holds_.size();
  counters.ttl_checks = expiry_->visits();
}

void HeldKeys::report_holds() {
  if (!next_) {
    if (holds_.empty() || node_.clock.steady_us() < next_round_us_) { return; }
    next_round_us_ = node_.clock.deadline_us(kHoldRoundMs);
  }
  wire::HoldReport report;
  std::vector<std::pair<HoldLost, HoldLoss>> losses;
  auto each = holds_.lower_bound(next_.value_or(Position{}));
  while (each != holds_.end() && report.timers.size() + losses.size() < wire::kHoldsPerReportMax) {
    Hold& hold = each->second;
    if (const auto loss = loss_of(hold.key)) {
      losses.emplace_back(std::move(hold.lost), *loss);
      each = holds_.erase(each);
    } else {
      report.timers.emplace_back(hold.key.due_ms, hold.key.position);
      ++each;
    }
  }
  next_ = each == holds_.end() ? std::nullopt : std::optional(each->first);
  send(std::move(report));
  // Last, as a callback may hold or release a key.
  for (auto& [lost, loss] : losses) { lost(loss); }
}

std::optional<HoldLoss> HeldKeys::loss_of(const HeldKey& key) const {
  const StateView& state = node_.state;
  // The leader may acknowledge an event before this node has applied it.
  if (node_.life.is_installing() || state.is_applying() || state.last_position() < key.position) {
    return std::nullopt;
  }
  const auto topic = state.topics().find(key.topic);
  const KeyTimers::Timer* const timer = topic ? state.tables().key_timers.find(*topic, key.key) : nullptr;
  if (timer == nullptr || is_below_floor(state.topics(), key, *timer)) { return HoldLoss::ended; }
  return timer->position == key.position ? std::nullopt : std::optional(HoldLoss::taken);
}

void HeldKeys::send(wire::HoldReport report) {
  if (report.timers.empty()) { return; }
  const raft::NodeId leader = node_.replica.raft().leader();
  if (node_.replica.leads()) {
    expiry_->hear(report);
  } else if (leader != raft::kNobody) {
    static_cast<void>(node_.network.send(leader, std::move(report)));
  }
}

}  // namespace weir::broker
