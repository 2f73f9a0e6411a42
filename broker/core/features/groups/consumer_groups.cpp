#include "broker/core/features/groups/consumer_groups.hpp"

#include <utility>

#include "broker/core/features/groups/dead_letter_writer.hpp"
#include "broker/core/features/groups/dispatcher.hpp"
#include "broker/core/kernel.hpp"
#include "broker/core/state/query/removed_search.hpp"

namespace weir::broker {

ConsumerGroups::ConsumerGroups(const Kernel& kernel)
    : node_(kernel),
      dispatcher_(std::make_unique<Dispatcher>(
          kernel.state, kernel.replica, kernel.reads, kernel.reading.turns, kernel.log_time, kernel.clock,
          Dispatcher::Hooks{.write = kernel.write,
                            .give_back = [this](WriteJob job) { node_.writes.give_back(std::move(job)); }})) {}

ConsumerGroups::~ConsumerGroups() = default;

std::optional<GroupInfo> ConsumerGroups::group(std::string_view name, GroupDetail detail) const {
  return node_.listings.group(name, detail);
}

std::optional<wire::Refused> ConsumerGroups::foresee(const wire::GroupChange& asked) const {
  if (node_.state.kafka().groups.find(asked.group) != nullptr) {
    return wire::refusal(wire::RefusalKind::conflict, "'" + asked.group + "' is a Kafka group; choose another name");
  }
  return node_.state.groups().refusal_of_put(asked, node_.state.level());
}

void ConsumerGroups::groups(GroupQuery query, Listings::GroupsDone done) {
  node_.listings.groups(std::move(query), std::move(done));
}

Offset ConsumerGroups::last_removal() const {
  return broker::last_removal(node_.state);
}

void ConsumerGroups::list_tasks(TaskList& tasks) {
  auto dead_letters = std::make_unique<DeadLetterWriter>(node_.state, node_.replica, node_.reading.log, node_.log_time,
                                                         node_.clock, node_.life, node_.write);
  tasks.in(Section::delivery).add(std::move(dead_letters), kEveryTick, DependsOn::state);
  tasks.in(Section::delivery).add([this] { dispatcher_->wake_due(); }, kEveryTick, DependsOn::nothing);
  tasks.in(Section::writers).add(*dispatcher_, kEvery50Ms, DependsOn::nothing);
}

void ConsumerGroups::responded(const DecodedEntry& entry) {
  dispatcher_->applied(entry);
}

void ConsumerGroups::peer_down(raft::NodeId peer) {
  dispatcher_->peer_down(peer);
}

bool ConsumerGroups::serve(WriteJob& job) {
  if (!std::holds_alternative<wire::GroupChange>(job.request)) { return false; }
  dispatcher_->take(std::move(job));
  return true;
}

void ConsumerGroups::add_counters(Counters& counters) const {
  counters.tables.groups = node_.state.groups().all().size();
  counters.group_checks = dispatcher_->checks();
}

}  // namespace weir::broker
