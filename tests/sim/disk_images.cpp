#include "tests/sim/disk_images.hpp"

#include <algorithm>
#include <utility>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_network.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

/// Messages that the faults have delayed have arrived by then.
constexpr std::uint64_t kImagesFromUs = 2 * kSecond;
/// Longer than a probe may wait for its reply.
constexpr std::uint64_t kImageRunsUs = 8 * kSecond;

[[nodiscard]] bool responds(SimNode& node) {
  return node.running() && !node.node().hello().cluster_id.empty() &&
         node.node().status().phase != broker::Phase::failed;
}

/// The row of this data directory in a node's list of members.
[[nodiscard]] const broker::MemberStatus* row_of(const broker::NodeStatus& status, raft::NodeId node,
                                                 std::uint64_t incarnation) {
  const auto row = std::ranges::find(status.members, node, &broker::MemberStatus::node);
  return row != status.members.end() && row->incarnation == incarnation ? &*row : nullptr;
}

}  // namespace

void DiskImages::start() {
  for (const auto& node : world_.nodes) {
    world_.timeline.after(kImagesFromUs + dice_.between(0, 3'000'000), [this, &node] {
      const auto image = take_image(*node);
      if (!image) { return; }
      run_beside(*image, world_.timeline.now_us() + kImageRunsUs);
      world_.timeline.after(kSecond, [this, image] { outdate(*image); });
    });
  }
}

std::optional<DiskImages::Image> DiskImages::take_image(SimNode& node) {
  if (!responds(node)) { return std::nullopt; }
  wire::Hello hello = node.node().hello();
  hello.boot_nonce = dice_.number();
  hello.raft_address = "image-of-" + hello.raft_address;
  hello.started_term = node.image().hard_state().current_term;
  hello.started_index = node.image().last_index();
  return Image{.of = &node, .hello = hello, .snapshots_installed = node.node().counters().snapshots_installed};
}

// --- beside the member

void DiskImages::run_beside(const Image& image, std::uint64_t until_us) {
  if (world_.timeline.now_us() >= until_us) { return; }
  for (const auto& node : world_.nodes) {
    if (node.get() != image.of) {
      node->later(0, [this, image, &node] { call(image, *node); });
    }
  }
  world_.timeline.after(dice_.between(50, 1'000) * kMillisecond,
                        [this, image, until_us] { run_beside(image, until_us); });
}

/// A node that blames the member for the image raises an alarm by itself (SimNode::beware_of).
void DiskImages::call(const Image& image, SimNode& called) {
  SimNode& member = *image.of;
  if (!responds(member) || !responds(called) || member.incarnation() != image.hello.incarnation ||
      !world_.network->are_connected(member.place(), called.place())) {
    return;
  }
  ++world_.history.coverage.duplicate_calls;
  world_.history.note("image", member.place(), called.place());
  const wire::Welcome answer = called.node().welcome(image.hello);
  if (answer.refusal.empty() || answer.replaced_at != raft::Index{}) {
    world_.checkers->verdict.fail("FAULTS 25: " + called.name() + " takes an image for " + member.name() +
                                  ", which responds");
  }
}

// --- in the member's place

void DiskImages::outdate(const Image& image) {
  // The reply to a snapshot moves the leader's match_index too, but is no evidence.
  if (!responds(*image.of) || image.of->node().counters().snapshots_installed != image.snapshots_installed) { return; }
  for (const auto& node : world_.nodes) {
    const auto before = witness(*node, image);
    if (!before) { continue; }
    const broker::NodeStatus status = before->leader->node().status();
    const raft::Index match = *row_of(status, image.of->id(), image.hello.incarnation)->match_index;
    const bool is_older =
        std::pair(image.hello.started_term, image.hello.started_index) < std::pair(status.term, match);
    if (!is_older || before->leader->image().term_at(match) != status.term) { continue; }
    node->later(kSecond, [this, image, before, &node] {
      if (witness(*node, image) == before) { come_back(image, *node); }
    });
  }
}

std::optional<DiskImages::Witness> DiskImages::witness(SimNode& follower, const Image& image) const {
  if (&follower == image.of || !responds(follower) || !responds(*image.of)) { return std::nullopt; }
  const broker::NodeStatus own = follower.node().status();
  const auto place =
      std::ranges::find_if(world_.nodes, [&own](const auto& node) { return node->name() == own.leader; });
  if (place == world_.nodes.end() || place->get() == &follower || !responds(**place)) { return std::nullopt; }
  SimNode& leader = **place;
  const broker::NodeStatus leaders = leader.node().status();
  const auto is_known_to_both = [&](const SimNode& node) {
    const auto* row = row_of(leaders, node.id(), node.incarnation());
    return row != nullptr && row->healthy == true && row_of(own, node.id(), node.incarnation()) != nullptr;
  };
  if (leaders.role != raft::Role::leader || leaders.level.in_force < wire::kLevelServed ||
      image.of->incarnation() != image.hello.incarnation || !is_known_to_both(leader) || !is_known_to_both(follower) ||
      !is_known_to_both(*image.of) || !world_.network->are_connected(leader.place(), follower.place())) {
    return std::nullopt;
  }
  return Witness{.follower = &follower, .boot = follower.boot(), .leader = &leader, .term = leaders.term};
}

/// The follower finds the image at the member's address, and the member itself right afterwards.
void DiskImages::come_back(const Image& image, SimNode& follower) {
  ++world_.history.coverage.older_images;
  world_.history.note("older image", image.of->place(), follower.place());
  const bool were_expected = std::exchange(world_.alarms_expected, true);
  const bool takes_image = follower.node().judge(image.hello).has_value();
  world_.alarms_expected = were_expected;
  // The leader of a later term may have truncated the log.
  wire::Hello truncated = image.hello;
  truncated.started_term = raft::Term{kNumberLimit - 1};
  const bool takes_member =
      follower.node().judge(truncated).has_value() && follower.node().judge(image.of->node().hello()).has_value();
  if (takes_image || !takes_member) {
    world_.checkers->verdict.fail("FAULTS 25: " + follower.name() + " does not tell " + image.of->name() +
                                  " from an older image, although its leader could");
  }
}

}  // namespace weir::sim
