// What a Worker commits and gives back, and that a client creates its group once.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stdexcept>

#include "clients/cpp/worker.hpp"
#include "tests/clients/fake_broker.hpp"

namespace weir::client {
namespace {

using test::FakeAnswer;
using test::FakeBroker;
using test::FakeRequest;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

FakeAnswer problem_response(unsigned status, const std::string& name) {
  return {.status = status, .body = R"({"type":"urn:weir:problem:)" + name + R"(","title":")" + name + "\"}"};
}

/// A group whose first claim has the events 1, 2 and 3. After that, it is removed.
class Workers : public testing::Test {
 protected:
  FakeAnswer respond(const FakeRequest& request) {
    if (!request.target.contains("/claim")) { return {.body = R"({"group":"g"})"}; }
    if (std::exchange(is_claimed, true)) { return problem_response(404, "not-found"); }
    std::string events;
    for (const std::string n : {"1", "2", "3"}) {
      events.append(events.empty() ? "" : ",")
          .append(R"({"topic":"t","offset":0,"cursor":"e7.)")
          .append(n)
          .append(R"(","data":)")
          .append(n)
          .append("}");
    }
    return {.body = R"({"group":"g","lease":"L1",)" + gap + R"("events":[)" + events + R"(],"cursor":"e7.9"})"};
  }
  [[nodiscard]] ClientOptions options() const {
    return {.servers = {broker.endpoint()}, .deadline = std::chrono::seconds(30), .learning = Learning::off};
  }
  /// The bodies of commits and nacks.
  [[nodiscard]] std::vector<std::string> settled() const {
    std::vector<std::string> bodies;
    for (const auto& request : broker.requests()) {
      if (request.target.contains("/commit") || request.target.contains("/nack")) { bodies.push_back(request.body); }
    }
    return bodies;
  }
  static Result<void> succeed(const ReceivedEvent&) { return {}; }

  std::string gap;
  bool is_claimed = false;
  FakeBroker broker{[this](const FakeRequest& request) { return respond(request); }};
  Worker worker{options(), "g", {.topics = {"t"}}};
};

constexpr const char* kUncounted = R"({"lease":"L1","count":false})";

TEST_F(Workers, CreateTheirGroupOnce) {
  for (int run = 0; run < 2; ++run) { EXPECT_EQ(worker.run(succeed).error().problem->name(), "not-found"); }
  EXPECT_THAT(settled(), ElementsAre(R"({"cursor":"e7.9","lease":"L1"})"));
  const auto requests = broker.requests();
  EXPECT_EQ(std::ranges::count(requests, "PUT", &FakeRequest::method), 1);
  for (const auto& request : requests) { EXPECT_THAT(request.target, Not(HasSubstr("topic="))); }
}

TEST_F(Workers, ThatClaimByHandNameTheirTopicsOnce) {
  Client client(options());
  const ClaimOptions wanted{.topics = {"t"}, .wait = std::chrono::seconds(1)};
  EXPECT_TRUE(claim(client, "g", wanted));
  EXPECT_FALSE(claim(client, "g", wanted));
  EXPECT_THAT(broker.requests().at(0).target, HasSubstr("/claim?max=10&lease=30000ms&topic=t&claim_id="));
  EXPECT_THAT(broker.requests().at(1).target, HasSubstr("/claim?max=10&lease=30000ms&wait=1000ms&claim_id="));
}

TEST_F(Workers, ThatStopFinishTheirEventAndGiveTheRestBackUncounted) {
  EXPECT_TRUE(worker.run([&](const ReceivedEvent& event) -> Result<void> {
    if (event.data == "2") { worker.stop(); }
    return {};
  }));
  EXPECT_THAT(settled(), ElementsAre(R"({"cursor":"e7.2","lease":"L1"})", kUncounted));
}

TEST_F(Workers, CountAFailureWithItsReason) {
  const auto ran = worker.run([](const ReceivedEvent& event) -> Result<void> {
    if (event.data == "1") { return {}; }
    return failure(errc::refused, "no price \xff");
  });
  EXPECT_EQ(ran.error().problem->name(), "not-found") << "it went on to the next claim";
  EXPECT_THAT(settled(), ElementsAre(R"({"cursor":"e7.1","lease":"L1"})",
                                     R"({"lease":"L1","delay":"1000ms","reason":"no price ?"})"));
}

TEST_F(Workers, GiveEventsBackBeforeAnExceptionLeaves) {
  const Worker::Handler throws = [](const ReceivedEvent&) -> Result<void> { throw std::runtime_error("broken"); };
  EXPECT_THROW(EXPECT_TRUE(worker.run(throws)), std::runtime_error);
  EXPECT_THAT(settled(), ElementsAre(HasSubstr(R"("reason":"broken")")));
}

TEST_F(Workers, DoNotPassAGapThatNobodyHearsOf) {
  gap = R"("gap":{"detail":"t was deleted"},)";
  EXPECT_THAT(worker.run(succeed).error().text, HasSubstr("t was deleted"));
  EXPECT_THAT(settled(), ElementsAre(kUncounted));
}

}  // namespace
}  // namespace weir::client
