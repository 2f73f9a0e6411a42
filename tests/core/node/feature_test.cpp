// A feature plugs in without a change of the kernel (docs/design.md#the-kernel-and-its-features).
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <variant>

#include "broker/core/kernel.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

/// A complete feature: its task makes sure that a topic exists, and its query counts the changes of topics.
class Greeter final : public Feature {
 public:
  explicit Greeter(const Kernel& kernel) : node_(kernel) {}

  [[nodiscard]] std::uint64_t topic_changes() const { return topic_changes_; }

  void list_tasks(TaskList& tasks) override {
    tasks.in(Section::delivery).add([this] { create_topic(); }, kEvery50Ms, DependsOn::state);
  }
  void applied(const DecodedEntry& entry, const Applied& /*applied*/) override {
    if (entry.topic() != nullptr) { topic_changes_ += entry.topic()->changes.size(); }
  }

 private:
  void create_topic() const {
    if (!node_.replica.leads() || node_.state.topics().find_live("welcome")) { return; }
    const wire::TopicChange create{.topic = "welcome", .action = wire::TopicAction::put, .settings = {}};
    node_.write(create, 1'000, [](const wire::Outcome& /*outcome*/) {});
  }

  const Kernel& node_;
  std::uint64_t topic_changes_ = 0;
};

void lead_with(NodeFixture& fixture, const FeatureList& features) {
  fixture.features = features;
  fixture.restart();
  fixture.join();
  fixture.lead();
}

TEST(Features, OneRowAddsATaskAndAQuery) {
  FeatureList features = standard_features();
  features.push_back(plug<Greeter>);
  NodeFixture three;
  lead_with(three, features);
  for (int round = 0; round < 3; ++round) {
    three.tick(5);
    three.settle();
  }
  EXPECT_TRUE(three.node->topic("welcome"));
  EXPECT_EQ(three.node->feature<Greeter>().topic_changes(), 1U);
}

TEST(Features, TheKernelStoresEventsWithoutAny) {
  NodeFixture three;
  lead_with(three, {});
  three.publish({.events = {{.topic = "t"}}});
  three.settle();
  EXPECT_EQ(three.node->topic("t").value().next_offset, Offset{1});
}

}  // namespace
}  // namespace weir::broker::test
