#include "tests/sim/workload/other_cluster.hpp"

#include <algorithm>
#include <memory>
#include <string>

#include "broker/core/members/other_clusters.hpp"
#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

[[nodiscard]] bool votes_alone(const SimNode& node, const broker::NodeStatus& status) {
  const auto votes = [](const broker::MemberStatus& member) { return member.kind == wire::MemberKind::voter; };
  const auto voter = std::ranges::find_if(status.members, votes);
  return std::ranges::count_if(status.members, votes) == 1 && voter->node == node.id() &&
         voter->incarnation == node.incarnation();
}

[[nodiscard]] bool refuses_a_write(SimNode& node) {
  const auto is_refused = std::make_shared<bool>(false);
  node.node().write(
      wire::TokenChange{.name = "probe", .action = wire::TokenAction::remove}, 1'000,
      [is_refused](const wire::Outcome& outcome) { *is_refused = std::holds_alternative<wire::Refused>(outcome); });
  return *is_refused;
}

}  // namespace

void OtherCluster::start() {
  world_.timeline.after(dice_.between(100, 3'000) * kMillisecond, [this] {
    if (world_.timeline.now_us() >= world_.settings.faults_us) { return; }
    SimNode& node = *world_.nodes[dice_.below(world_.nodes.size())];
    if (node.running()) {
      node.later(0, [this, &node] { visit(node); });
    }
    start();
  });
}

bool OtherCluster::shake_hands(SimNode& node) {
  wire::Hello hello;
  hello.cluster_id = "other";
  hello.node = world_.nodes[dice_.below(world_.nodes.size())]->name();
  hello.has_leader = dice_.chance(1, 2);
  const bool misses_it = dice_.chance(1, 2);
  hello.missing_members = {misses_it ? node.name() : std::string("n99")};
  if (hello.node == node.name() || dice_.chance(1, 2)) {
    static_cast<void>(node.node().welcome(hello));
    return hello.has_leader && misses_it;
  }
  node.node().refused(wire::node_id(hello.node), {.hello = hello, .refusal = "it is of another cluster"});
  return hello.has_leader && std::ranges::count(node.peers(), hello.node) > 0;
}

void OtherCluster::visit(SimNode& node) {
  if (node.node().status().cluster_id.empty()) { return; }
  const bool is_rival = shake_hands(node);
  world_.history.note("other cluster", node.place(), is_rival ? 1U : 0U);
  if (is_rival) { may_refuse_until_us_[node.place()] = node.clock().deadline_us(broker::kSightingLastsMs); }
  const broker::NodeStatus status = node.node().status();
  const bool is_alone = votes_alone(node, status);
  Verdict& verdict = world_.checkers->verdict;
  if (is_rival && is_alone && !refuses_a_write(node)) {
    verdict.fail(node.name() + " votes alone and takes a write, although it has met another cluster with a leader");
  }
  if (status.warnings.is_second_cluster && !is_alone) {
    verdict.fail("another cluster stops " + node.name() + ", which is not the only voter");
  }
  if (status.warnings.is_second_cluster && node.clock().steady_us() >= may_refuse_until_us_[node.place()]) {
    verdict.fail(node.name() + " refuses writes without evidence of a second history");
  }
}

}  // namespace weir::sim
