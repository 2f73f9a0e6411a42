#include "tests/sim/workload/consumer.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/core/features/kafka/kafka.hpp"
#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/workload/kafka_write.hpp"

namespace weir::sim {
namespace {

using broker::ConsumerAction;
using broker::ConsumerError;

constexpr std::uint32_t kRebalanceTimeoutMs = 1'500;
/// A sync may wait for that timeout, and then five seconds for the log.
constexpr std::uint32_t kCoordinateTimeoutMs = kRebalanceTimeoutMs + 5'500;

}  // namespace

Consumer::Consumer(World& world, std::string name, std::string instance_id, Dice dice)
    : world_(world),
      name_(std::move(name)),
      dice_(dice),
      call_(world,
            {.broken = [this] { go_on(dice_.between(5, 100)); }, .text = [this] { return "consumer " + name_; }}),
      self_{.instance_id = std::move(instance_id)},
      session_ms_(dice_.between(1'500, 3'000)) {}

bool Consumer::works_in(const wire::KafkaGeneration& generation) const {
  return next_ == ConsumerAction::heartbeat && self_.generation == generation.number &&
         std::ranges::find(generation.members, self_.member_id, &wire::KafkaMember::id) != generation.members.end();
}

void Consumer::go_on(std::uint64_t delay_ms) {
  world_.timeline.after(delay_ms * kMillisecond, [this] { attempt(); });
}

/// A deposed leader is as good as any, while it does not know.
SimNode* Consumer::find_coordinator() {
  if (coordinator_ != nullptr && coordinator_->running() && !coordinator_->paused()) { return coordinator_; }
  const std::size_t first = dice_.below(world_.nodes.size());
  for (std::size_t i = 0; i < world_.nodes.size(); ++i) {
    SimNode& node = *world_.nodes[(first + i) % world_.nodes.size()];
    if (node.running() && (node.node().status().role == raft::Role::leader || misbehaves(20))) { return &node; }
  }
  return nullptr;
}

void Consumer::attempt() {
  if (is_retired_) { return; }
  coordinator_ = world_.checkers->model.level() >= wire::Level::kafka ? find_coordinator() : nullptr;
  if (coordinator_ == nullptr) { return go_on(dice_.between(50, 200)); }
  if (dice_.chance(1, 5)) { commit(); }
  if (misbehaves(30)) { administer(); }
  if (misbehaves(60)) {
    if (dice_.chance(2, 3)) { restart(); }
    return go_on(dice_.chance(1, 2) ? dice_.between(0, 300) : dice_.between(1'000, 5'000));
  }
  SimNode& node = *coordinator_;
  const std::uint64_t number = call_.begin(node, kCoordinateTimeoutMs);
  node.later(dice_.between(0, 500), [this, &node, number, call = draw_call()] {
    node.node().feature<broker::Kafka>().coordinate(
        call, [this, number, action = call.action](const broker::ConsumerReply& reply) {
          if (!call_.open(number)) { return world_.checkers->verdict.fail("consumer " + name_ + " is answered twice"); }
          call_.end();
          // In a later step, when the model has what this one has committed.
          world_.timeline.after(0, [this, action, reply] { answered(action, reply); });
        });
  });
}

broker::ConsumerCall Consumer::draw_call() {
  broker::ConsumerCall call{.action = next_,
                            .group = kConsumersGroup,
                            .member = {.id = self_.member_id, .instance_id = self_.instance_id},
                            .generation = self_.generation};
  if (!self_.member_id.empty() && misbehaves(100)) {
    call.action = ConsumerAction::leave;
  } else if (next_ == ConsumerAction::join) {
    call.member.client_id = name_;
    call.member.session_ms = session_ms_;
    call.member.rebalance_ms = kRebalanceTimeoutMs;
    call.member.protocols = {{.name = "range", .bytes = misbehaves(8) ? "other topics" : "topics"}};
    call.protocol_type = "consumer";
    call.takes_id_first = dice_.chance(2, 3);
  } else if (next_ == ConsumerAction::sync) {
    call.assignments = assignments_;
  }
  return call;
}

void Consumer::answered(ConsumerAction action, const broker::ConsumerReply& reply) {
  world_.history.note("consumer", static_cast<std::uint64_t>(action), static_cast<std::uint64_t>(reply.error));
  world_.history.say([&] {
    return "consumer " + name_ + " '" + self_.member_id + "': call " + std::to_string(static_cast<int>(action)) +
           " gets error " + std::to_string(static_cast<int>(reply.error)) + ", generation " +
           std::to_string(reply.generation.number);
  });
  if (misbehaves(30)) {
    // The response is lost.
  } else if (reply.error != ConsumerError::none) {
    refused(reply);
  } else if (action == ConsumerAction::join) {
    joined(reply);
  } else if (action == ConsumerAction::leave) {
    restart();
  } else if (action == ConsumerAction::sync) {
    world_.checkers->model.consumers().check_assigned(kConsumersGroup, self_, reply.assignment);
    next_ = ConsumerAction::heartbeat;
  }
  const bool pauses = next_ == ConsumerAction::heartbeat || coordinator_ == nullptr;
  go_on(pauses ? dice_.between(100, 400) : dice_.between(1, 40));
}

/// No two assignments of a run are the same, so a member that gets another generation's is noticed.
void Consumer::joined(const broker::ConsumerReply& reply) {
  self_.member_id = reply.member_id;
  self_.generation = reply.generation.number;
  next_ = ConsumerAction::sync;
  assignments_.clear();
  for (const wire::KafkaMember& member : reply.generation.members) {
    assignments_.push_back({.name = member.id, .bytes = name_ + " " + std::to_string(++last_number_)});
  }
}

void Consumer::refused(const broker::ConsumerReply& reply) {
  switch (reply.error) {
    case ConsumerError::not_coordinator:
    case ConsumerError::unavailable:
      coordinator_ = nullptr;
      if (next_ == ConsumerAction::sync && dice_.chance(1, 2)) { next_ = ConsumerAction::join; }
      return;
    case ConsumerError::id_required:
      self_.member_id = reply.member_id;
      return;
    case ConsumerError::old_generation:
    case ConsumerError::rebalancing:
      if (next_ == ConsumerAction::heartbeat) { former_ = self_; }
      next_ = ConsumerAction::join;
      return;
    case ConsumerError::unknown_member:
    case ConsumerError::fenced_instance:
      return restart();
    default:
      world_.checkers->verdict.fail("an error no consumer should see: " +
                                    std::to_string(static_cast<int>(reply.error)));
  }
}

void Consumer::restart() {
  if (next_ == ConsumerAction::heartbeat) { former_ = self_; }
  self_.member_id.clear();
  self_.generation = -1;
  next_ = ConsumerAction::join;
}

/// Its metadata tells it from all others.
wire::KafkaOffset Consumer::draw_offset() {
  return {.partition = partition_name("b", dice_.below(3)),
          .offset = Offset{dice_.below(1'000)},
          .metadata = name_ + " " + std::to_string(++last_number_)};
}

void Consumer::commit() {
  SimNode* const node = draw_ready_node(world_, dice_);
  if (node == nullptr) { return; }
  write_checked(world_, *node,
                {.action = wire::KafkaAction::commit,
                 .name = kConsumersGroup,
                 .committer = misbehaves(3) ? former_ : self_,
                 .offsets = {draw_offset()}});
}

void Consumer::administer() {
  using enum wire::KafkaAction;
  constexpr std::array kActions{commit, commit, forget_offsets, remove_group};
  SimNode* const node = draw_ready_node(world_, dice_);
  if (node == nullptr) { return; }
  wire::KafkaChange change{.action = kActions[dice_.below(kActions.size())],
                           .name = dice_.chance(1, 2) ? kConsumersGroup : "without members"};
  if (change.action != remove_group) { change.offsets.push_back(draw_offset()); }
  write_checked(world_, *node, change);
}

}  // namespace weir::sim
