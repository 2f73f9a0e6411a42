#include "broker/app/arrival.hpp"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "broker/runtime/standard_output.hpp"

namespace weir::broker {
namespace {

/// How many ticks pass between two looks at the node.
constexpr int kTicksPerLook = 5;

}  // namespace

void say(const std::string& line) {
  write_briefly(STDOUT_FILENO, line + "\n");
}

Arrival::Arrival(const Node& node, storage::LmdbLogStore& store, DiskThread& disk, Log& log, std::string console,
                 std::function<void()> arrived)
    : node_(node),
      store_(store),
      disk_(disk),
      log_(log),
      console_(std::move(console)),
      arrived_(std::move(arrived)),
      is_damaged_(store.loss().has_value()) {}

void Arrival::tick() {
  if (quarantine_) { quarantine_->tick(); }
  if ((is_announced_ && !is_damaged_) || --ticks_to_look_ > 0) { return; }
  ticks_to_look_ = kTicksPerLook;
  const NodeStatus status = node_.status();
  if (!status.leader || !status.caught_up) { return; }
  if (!is_announced_) { announce_leader(status); }
  if (is_damaged_) { notice_recovery(status); }
}

void Arrival::announce_leader(const NodeStatus& status) {
  is_announced_ = true;
  const std::string term = std::to_string(status.term.value);
  const bool leads = status.role == raft::Role::leader;
  const std::string role = leads ? "leader of term " + term : "follower of " + *status.leader + " in term " + term;
  const std::string members = status.members.size() == 1 ? "alone" : std::to_string(status.members.size()) + " members";
  say(role + ", " + members + ", " + std::to_string(status.position.value) + " events; console " + console_ + "/ui/");
  arrived_();
}

/// The damaged copy can go once this node is a voter again. One that was taken back is accepted as any kind of member.
void Arrival::notice_recovery(const NodeStatus& status) {
  const auto self = std::ranges::find(status.members, status.node, &MemberStatus::node);
  if (self == status.members.end() || self->incarnation != store_.identity().incarnation) { return; }
  if (self->kind != wire::MemberKind::voter && !store_.loss()->is_taken_back()) { return; }
  is_damaged_ = false;
  disk_.between_writes([this] {
    const auto saved = store_.forget_damage();
    if (!saved) { return log_.warn(saved.error().text); }
    if (*saved) {
      return log_.warn("has all data again; the copy that was set aside is of another cluster, and was saved",
                       {{"folder", **saved}});
    }
    log_.info(store_.loss()->keeps_data() ? "has all data again; the damaged copy was removed" : "has all data again");
  });
}

}  // namespace weir::broker
