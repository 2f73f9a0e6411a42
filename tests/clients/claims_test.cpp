// Claims that survive a lost response, commits that fetch the next claim, and several claims at once.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <condition_variable>
#include <mutex>

#include "clients/cpp/batch_publisher.hpp"
#include "clients/cpp/worker.hpp"
#include "tests/clients/fake_broker.hpp"

namespace weir::client {
namespace {

using test::FakeAnswer;
using test::FakeBroker;
using test::FakeRequest;
using ::testing::HasSubstr;

ClientOptions patient_options(const FakeBroker& broker) {
  return {.servers = {broker.endpoint()}, .deadline = std::chrono::seconds(30), .learning = Learning::off};
}

std::string claim_of_one(const std::string& lease) {
  return R"({"group":"g","lease":")" + lease + R"(","events":[{"topic":"t","offset":0,"data":1}],"cursor":"e7.1"})";
}

std::string claim_id_in(const FakeRequest& request) {
  const std::string rest = request.target.substr(request.target.find("claim_id="));
  return rest.substr(0, rest.find('&'));
}

FakeAnswer refused_with(unsigned status, const std::string& name, const std::string& detail) {
  return {.status = status, .body = R"({"type":"urn:weir:problem:)" + name + R"(","detail":")" + detail + "\"}"};
}

Result<void> do_nothing(const ReceivedEvent&) {
  return {};
}

TEST(Claims, KeepTheirIdUntilTheyHaveALease) {
  std::atomic<int> count = 0;
  const FakeBroker broker([&count](const FakeRequest&) {
    if (++count == 1) { return FakeAnswer{.then = FakeAnswer::Then::say_nothing_and_close}; }
    return count == 2 ? FakeAnswer{.status = 204} : FakeAnswer{.body = claim_of_one("L1")};
  });
  Client client(patient_options(broker));
  for (const bool has_lease : {false, true, true}) { EXPECT_EQ(claim(client, "g", {}).value().has_value(), has_lease); }
  const auto requests = broker.requests();
  ASSERT_EQ(requests.size(), 4U);
  EXPECT_EQ(claim_id_in(requests[1]), claim_id_in(requests[0]));
  EXPECT_EQ(claim_id_in(requests[2]), claim_id_in(requests[0]));
  EXPECT_NE(claim_id_in(requests[3]), claim_id_in(requests[0]));
}

TEST(Claims, ComeWithCommitsAndAStopGivesThePrefetchedOneBack) {
  std::atomic<Worker*> running = nullptr;
  const FakeBroker broker([&running](const FakeRequest& request) {
    if (request.target.contains("/claim?")) { return FakeAnswer{.body = claim_of_one("L1")}; }
    const bool is_second = request.body.contains("L2");
    if (is_second) { running.load()->stop(); }
    return FakeAnswer{.body = R"({"group":"g","next":)" + claim_of_one(is_second ? "L3" : "L2") + "}"};
  });
  Worker worker(patient_options(broker), "g");
  running = &worker;
  EXPECT_TRUE(worker.run(do_nothing));
  const auto requests = broker.requests();
  ASSERT_EQ(requests.size(), 4U) << "one claim, two commits, one nack";
  EXPECT_THAT(requests[1].target, HasSubstr("/commit?next=10&next_lease=30000ms&claim_id="));
  EXPECT_EQ(requests[3].body, R"({"lease":"L3","count":false})");
}

TEST(Claims, AreRetriedWhileTheGroupIsAtItsLimit) {
  std::atomic<int> count = 0;
  const FakeBroker broker([&count](const FakeRequest&) {
    return ++count == 1 ? refused_with(429, "quota", "too many wait") : FakeAnswer{.body = claim_of_one("L1")};
  });
  std::string heard;
  Worker worker(patient_options(broker), "g",
                {.limit = 1, .on_notice = [&heard](const WorkerNotice& notice) { heard += notice.detail; }});
  EXPECT_TRUE(worker.run(do_nothing));
  EXPECT_THAT(heard, HasSubstr("too many wait"));
}

TEST(Claims, RunAtOnceAndShareTheLimit) {
  const FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.body = claim_of_one("L1")}; });
  std::mutex mutex;
  std::condition_variable changed;
  int begun = 0;
  Worker worker(patient_options(broker), "g", {.max = 1, .limit = 21, .concurrency = 4});
  EXPECT_TRUE(worker.run([&](const ReceivedEvent&) -> Result<void> {
    EXPECT_TRUE(worker.keep_lease());
    std::unique_lock lock(mutex);
    ++begun;
    changed.notify_all();
    EXPECT_TRUE(changed.wait_for(lock, std::chrono::seconds(30), [&begun] { return begun >= 4; }));
    return {};
  }));
  EXPECT_EQ(begun, 21);
}

TEST(Claims, ThatAreLostAreNotHandled) {
  std::atomic<int> count = 0;
  const FakeBroker broker([&count](const FakeRequest& request) {
    if (!request.target.contains("/claim?")) { return refused_with(409, "lease-lost", "expired"); }
    return ++count == 1 ? FakeAnswer{.body = claim_of_one("L1")} : refused_with(404, "not-found", "removed");
  });
  // A lease this short is due for renewal at once.
  Worker worker(patient_options(broker), "g", {.lease = std::chrono::milliseconds(1)});
  const auto ran = worker.run([](const ReceivedEvent&) -> Result<void> {
    ADD_FAILURE() << "another worker may have later events of this key";
    return {};
  });
  EXPECT_EQ(ran.error().problem->name(), "not-found");
}

TEST(Claims, ComeWithABatchThatSchedulesEvents) {
  const FakeBroker broker([](const FakeRequest&) {
    return FakeAnswer{
        .status = 202,
        .body = R"({"results":[{"topic":"t","state":"scheduled","deliver_at":"T","duplicate":false}],"next":)" +
                claim_of_one("L2") + "}"};
  });
  Client client(patient_options(broker));
  const OutgoingEvent later{.data = "1", .delay = std::chrono::minutes(1)};
  const auto done =
      publish_and_claim(client, {.publish = {{"t", later}}, .commit = Batch::Commit{"g", "L1", "e7.1"}}, {});
  ASSERT_TRUE(done) << done.error().text;
  EXPECT_EQ(done->next.value().lease, "L2");
  EXPECT_EQ(done->published.scheduled, 1U);
  EXPECT_EQ(done->published.stored, 0U);
  EXPECT_THAT(broker.requests().at(0).body, HasSubstr(R"("delay":"60000ms")"));
  EXPECT_EQ(BatchPublisher(patient_options(broker)).publish("t", {&later, 1}).error().code, errc::bad_argument);
}

}  // namespace
}  // namespace weir::client
