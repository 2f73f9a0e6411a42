// What topics say of the programs that send to them (docs/design/state.md#settings-for-senders).
#include "broker/core/state/tables/topics/senders.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

using testing::IsEmpty;
using testing::SizeIs;
using wire::LineForm;
using wire::SenderChange;
using wire::SenderSettings;
using wire::TopicAction;

using Texts = std::vector<std::string>;
const SenderChange kWebhook{.lines = {}, .id_from = Texts{"header:x-id"}, .keep = Texts{"x-event", "x-sum"}};

wire::TopicChange topic_change(TopicAction action, SenderChange senders, const std::string& topic = "t") {
  return {.topic = topic, .action = action, .settings = {}, .senders = std::move(senders)};
}

class SendersTest : public testing::Test {
 protected:
  void SetUp() override { log.apply(level_entry(wire::Level::sender_settings)); }
  std::string ask(TopicAction action, const SenderChange& senders, const std::string& topic = "t") {
    const Applied applied = log.change(topic_change(action, senders, topic));
    if (const auto* changed = std::get_if<wire::TopicChanged>(&applied.outcomes.at(0))) { last = changed->senders; }
    return text_of(applied.outcomes.at(0));
  }
  [[nodiscard]] SenderSettings in_force() const { return log.state.senders().of("t"); }
  Applying log;
  SenderSettings last;  ///< as the last answer said
};

TEST_F(SendersTest, AChangeKeepsWhatItDoesNotNameAndAPutResetsIt) {
  EXPECT_EQ(ask(TopicAction::put, kWebhook), "created 0-0");
  const SenderSettings webhook{.lines = LineForm::events, .id_from = {"header:x-id"}, .keep = {"x-event", "x-sum"}};
  EXPECT_EQ(in_force(), webhook);
  EXPECT_EQ(last, webhook);
  EXPECT_EQ(ask(TopicAction::put, kWebhook), "unchanged 0-0");
  EXPECT_EQ(ask(TopicAction::change, {.lines = LineForm::data, .id_from = {}, .keep = Texts{}}), "changed 0-0");
  EXPECT_EQ(in_force(), (SenderSettings{.lines = LineForm::data, .id_from = {"header:x-id"}, .keep = {}}));
  EXPECT_EQ(ask(TopicAction::change, {}), "unchanged 0-0");
  EXPECT_EQ(ask(TopicAction::put, {}), "changed 0-0");
  EXPECT_EQ(in_force(), SenderSettings{});
  EXPECT_TRUE(log.state.senders().empty());
}

TEST_F(SendersTest, ATopicIsOnlyCreatedIfTheyAreTheSame) {
  ask(TopicAction::put, kWebhook);
  EXPECT_EQ(ask(TopicAction::create, kWebhook), "unchanged 0-0");
  EXPECT_EQ(ask(TopicAction::create, {}), "conflict(0)");
  EXPECT_EQ(ask(TopicAction::change, kWebhook, "missing"), "no_topic(0)");
  EXPECT_THAT(log.state.senders().table()->topics, SizeIs(1));
}

TEST_F(SendersTest, GoWithTheTopic) {
  ask(TopicAction::put, kWebhook);
  EXPECT_EQ(ask(TopicAction::remove, {}), "removed 0-0");
  EXPECT_TRUE(log.state.senders().empty());
  log.publish({{.events = {{}}}});
  EXPECT_EQ(in_force(), SenderSettings{}) << "when it comes back";
}

TEST_F(SendersTest, AreBounded) {
  for (std::size_t i = 0; i < kSenderTopicsMax; ++i) {
    ASSERT_EQ(ask(TopicAction::put, kWebhook, "t/" + std::to_string(i)), "created 0-0") << i;
  }
  EXPECT_EQ(ask(TopicAction::put, kWebhook), "quota(0)");
  EXPECT_FALSE(log.state.topics().find("t")) << "a refusal changes nothing";
  EXPECT_EQ(ask(TopicAction::put, {}), "created 0-0") << "a topic without any";
  EXPECT_EQ(ask(TopicAction::change, {.lines = LineForm::data, .id_from = {}, .keep = {}}, "t/7"), "changed 0-0");
  ask(TopicAction::put, {}, "t/7");
  EXPECT_EQ(ask(TopicAction::change, kWebhook), "changed 0-0");
}

TEST_F(SendersTest, Fault044ComeBackFromTheSavedStateOrNotAtAll) {
  ask(TopicAction::put, kWebhook);
  ask(TopicAction::put, {.lines = LineForm::data, .id_from = {}, .keep = {}}, "u");
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  EXPECT_EQ(restored.senders().table()->topics, log.state.senders().table()->topics);
  EXPECT_EQ(restored.senders().digest(), log.state.senders().digest());
  EXPECT_EQ(restored.save(), log.state.save());
  ImageWriter image;
  log.state.senders().save(image);
  const std::string whole(image.content());
  for (std::size_t size = 0; size <= whole.size(); ++size) {
    ImageWriter cut;
    cut.text(std::string_view(whole).substr(0, size));
    const std::string bytes = cut.finish(kStateMagic);
    auto reader = ImageReader::open(bytes, kStateMagic);
    ASSERT_TRUE(reader);
    Senders senders;
    EXPECT_EQ(senders.restore(*reader) && reader->whole(), size == whole.size()) << size;
  }
}

TEST_F(SendersTest, AreInTheDigest) {
  std::set<std::uint64_t> seen{log.state.senders().digest()};
  const auto is_new = [&] { return seen.insert(log.state.senders().digest()).second; };
  ask(TopicAction::put, kWebhook);
  EXPECT_TRUE(is_new());
  ask(TopicAction::put, kWebhook, "u");
  EXPECT_TRUE(is_new());
  ask(TopicAction::change, {.lines = LineForm::data, .id_from = {}, .keep = {}});
  EXPECT_TRUE(is_new());
  ask(TopicAction::change, {});
  EXPECT_FALSE(is_new());
}

TEST(NodeSenders, AreToldOfWhenTheyChangeAndAfterAStart) {
  NodeFixture alone({"n1"});
  alone.adapt = [](NodeConfig& config) { config.checkpoints.applied_bytes = 1; };
  alone.restart();
  alone.join();
  alone.lead();
  EXPECT_THAT(alone.senders, IsEmpty()) << "there are none";
  const auto settle = [&alone] {
    alone.settle();
    while (!alone.disk.saves.empty()) { alone.disk.finish_save(); }
  };
  alone.write(topic_change(TopicAction::put, {}));
  settle();
  EXPECT_THAT(alone.senders, IsEmpty());
  alone.write(topic_change(TopicAction::put, kWebhook));
  settle();
  ASSERT_THAT(alone.senders, SizeIs(1));
  EXPECT_TRUE(alone.senders[0]->topics.contains("t"));
  alone.write(topic_change(TopicAction::change, {}));
  settle();
  EXPECT_THAT(alone.senders, SizeIs(1)) << "nothing has changed";

  alone.restart();
  alone.join();
  ASSERT_THAT(alone.senders, SizeIs(2));
  EXPECT_EQ(alone.senders[1]->topics, alone.senders[0]->topics) << "from the checkpoint";
}

}  // namespace
}  // namespace weir::broker::test
