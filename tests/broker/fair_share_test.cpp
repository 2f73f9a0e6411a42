// How clients share what they use together, as values: no socket, no clock (docs/design/limits.md#shares-of-clients).
#include <gtest/gtest.h>

#include <chrono>
#include <set>
#include <string>

#include "broker/http/api/problem.hpp"
#include "broker/service/quota/fair_pool.hpp"
#include "broker/service/quota/fair_refusal.hpp"
#include "broker/service/quota/fair_share.hpp"
#include "broker/service/session/fair_client.hpp"

namespace weir::broker::http {
namespace {

constexpr ClientPlace kGreedy{1};
constexpr ClientPlace kModest{2};

TEST(FairShare, NobodyIsLimitedWhileHalfIsFree) {
  EXPECT_EQ(admission_of({.room = 1600, .held = 800, .clients = 100, .own = 800}), Admission::granted);
  EXPECT_EQ(admission_of({.room = 1600, .held = 801, .clients = 100, .own = 800}), Admission::above_share);
}

TEST(FairShare, IsTheRoomDividedByThoseWhoWantIt) {
  EXPECT_EQ(fair_share(1600, 1), 1500U) << "a sixteenth is left over";
  EXPECT_EQ(fair_share(1600, 3), 500U);
  EXPECT_EQ(admission_of({.room = 1600, .held = 1500, .clients = 3, .own = 499}), Admission::granted);
  EXPECT_EQ(admission_of({.room = 1600, .held = 1500, .clients = 3, .own = 500}), Admission::above_share);
  EXPECT_EQ(admission_of({.room = 1600, .held = 1500, .clients = 1, .own = 1500}), Admission::full)
      << "nobody else wants room";
}

TEST(FairShare, OneRequestMayAlwaysBeUnderWay) {
  EXPECT_EQ(admission_of({.room = 1600, .held = 1600, .clients = 10'000, .own = 0}), Admission::granted);
}

TEST(FairPool, DividesByTheClientsOfTheLastSeconds) {
  FairPool pool(1600);
  pool.add(kGreedy, 1500);
  const FairPool::Clock::time_point begin(std::chrono::seconds(4000));
  EXPECT_EQ(pool.admit(kGreedy, 0, begin).admission, Admission::full);
  EXPECT_EQ(pool.admit(kModest, 0, begin).admission, Admission::granted);
  for (const int after_s : {0, 4, 7}) {
    const auto ruling = pool.admit(kGreedy, 0, begin + std::chrono::seconds(after_s));
    EXPECT_EQ(ruling.admission, Admission::above_share) << after_s;
    EXPECT_EQ(ruling.own, 1500U);
    EXPECT_EQ(ruling.share, 750U);
  }
  EXPECT_EQ(pool.admit(kGreedy, 0, begin + std::chrono::seconds(8)).admission, Admission::full)
      << "the other one has not come back";
  EXPECT_EQ(pool.admit(kGreedy, 1500, begin).admission, Admission::granted) << "its one request holds everything";
}

TEST(FairPool, GivesBackToWhomItWasCountedFor) {
  FairPool pool(1600);
  {
    PoolShare share(pool);
    share.belongs_to(kGreedy);
    share.add(100);
    share.belongs_to(kModest);
    EXPECT_EQ(pool.held_by(kGreedy), 0U);
    EXPECT_EQ(pool.held_by(kModest), 100U);
    EXPECT_EQ(share.take(1501).admission, Admission::full);
    EXPECT_EQ(share.take(1500).admission, Admission::granted);
    EXPECT_EQ(pool.held(), 1600U);
  }
  EXPECT_EQ(pool.held_by(kModest), 0U);
  EXPECT_EQ(pool.held(), 0U);
}

TEST(Seats, OneAddressDoesNotGetTheLastTenth) {
  EXPECT_EQ(seat_of(90, 90, 100), Seat::normal);
  EXPECT_EQ(seat_of(91, 91, 100), Seat::health_checks);
  EXPECT_EQ(seat_of(92, 1, 100), Seat::normal);
  EXPECT_EQ(seat_of(100, 10, 100), Seat::normal);
  EXPECT_EQ(seat_of(101, 1, 100), Seat::health_checks);
  EXPECT_EQ(seat_of(100 + kHealthSeats, 1, 100), Seat::health_checks);
  EXPECT_EQ(seat_of(101 + kHealthSeats, 1, 100), Seat::none);
}

TEST(Seats, APrincipalAloneGetsNineTenthsAndTheLastAreForAdmins) {
  EXPECT_TRUE(grants_connection(Rank::user, 8999, 1001, 10'000));
  EXPECT_FALSE(grants_connection(Rank::user, 9000, 1000, 10'000));
  EXPECT_FALSE(grants_connection(Rank::admin, 9000, 1000, 10'000)) << "an admin's program may leak too";
  EXPECT_FALSE(exceeds_connection_quota(9000, 1000));
  EXPECT_TRUE(grants_connection(Rank::user, 0, kHealthSeats + 1, 10'000));
  EXPECT_FALSE(grants_connection(Rank::user, 0, kHealthSeats, 10'000));
  EXPECT_TRUE(grants_connection(Rank::admin, 0, 1, 10'000));
  EXPECT_FALSE(grants_connection(Rank::admin, 0, 0, 10'000));
  EXPECT_FALSE(exceeds_connection_quota(10, 0)) << "a full node closes nothing of modest principals";
}

TEST(Seats, TwoGreedyPrincipalsSettleWithinAFactorOfThree) {
  constexpr std::size_t kMax = 10'000;
  std::size_t first = 9000;
  std::size_t second = 0;
  std::size_t closed = 0;
  for (std::size_t round = 0; round < 2 * kMax; ++round) {
    for (std::size_t* const own : {&first, &second}) {
      const std::size_t free = kMax - first - second;
      if (grants_connection(Rank::user, *own, free, kMax)) { ++*own; }
      if (exceeds_connection_quota(*own, free)) {
        --*own;
        ++closed;
      }
    }
  }
  EXPECT_GT(3 * second, first);
  EXPECT_EQ(closed, 9000 - first) << "none was closed and opened again";
  EXPECT_TRUE(grants_connection(Rank::user, 0, kMax - first - second, kMax)) << "a third finds capacity at once";
}

TEST(Seats, ThoseWhoHaveYetToSendATokenLeaveConnectionsForHealthChecks) {
  EXPECT_TRUE(may_await_token(916, 916, 1000));
  EXPECT_FALSE(may_await_token(917, 917, 1000));
  EXPECT_FALSE(may_await_token(1001, 1, 1000)) << "no token would get it a connection";
}

TEST(FairClient, AnAddressStandsForItsOwner) {
  const auto text_of = [](const char* address) { return client_text(boost::asio::ip::make_address(address)); };
  EXPECT_EQ(text_of("2001:db8:1:2::1"), text_of("2001:db8:1:2:ffff:ffff:ffff:ffff")) << "one network";
  EXPECT_NE(text_of("2001:db8:1:2::1"), text_of("2001:db8:1:3::1"));
  EXPECT_EQ(text_of("::ffff:192.0.2.1"), text_of("192.0.2.1"));
  EXPECT_NE(text_of("192.0.2.1"), text_of("192.0.2.2"));
  const ClientPlaces places;
  EXPECT_EQ(places.of("a"), places.of("a"));
}

TEST(FairRefusal, ClientsDoNotComeBackTogether) {
  std::set<std::string> seconds;
  std::set<std::uint32_t> times;
  for (int i = 0; i < 200; ++i) {
    const Failure failure = refusal({.admission = Admission::above_share, .own = 3000, .share = 1024});
    times.insert(failure.retry_after_ms.value());
    const std::string headers = to_response(failure).headers;
    const std::string name = "Retry-After: ";
    const std::size_t begin = headers.find(name) + name.size();
    seconds.insert(headers.substr(begin, headers.find('\r', begin) - begin));
  }
  EXPECT_EQ(seconds, (std::set<std::string>{"1", "2", "3"}));
  EXPECT_GT(times.size(), 100U);
}

TEST(FairRefusal, NamesTheShare) {
  const Failure greedy = refusal({.admission = Admission::above_share, .own = 3000, .share = 1024});
  EXPECT_EQ(problem_of(greedy).status, 429U);
  EXPECT_TRUE(greedy.detail.contains("has 3KiB under way, and its share is 1KiB")) << greedy.detail;
  EXPECT_TRUE(to_json(greedy).contains(R"("share_bytes":1024)")) << to_json(greedy);
  EXPECT_EQ(problem_of(refusal({.admission = Admission::full})).status, 503U);
}

}  // namespace
}  // namespace weir::broker::http
