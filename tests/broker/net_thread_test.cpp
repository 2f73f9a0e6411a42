// The ticks with which a net thread checks the deadlines of its connections.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/service/thread/tick_turns.hpp"
#include "tests/broker/net_thread_fixture.hpp"

namespace weir::broker {
namespace {

struct TickedClient final : Client {
  void tick(SteadyClock::time_point /*now*/) override { ++ticks; }
  void send_away() override {}
  void drain() override {}
  void kill() override {}
  [[nodiscard]] std::uint64_t number() const override { return 0; }
  [[nodiscard]] ConnectionInfo describe() const override { return {}; }

  int ticks = 0;
};

class Ticks : public test::NetThreadFixture {
 protected:
  static constexpr std::size_t kClients = 10'000;

  /// Runs the first turn of the first tick.
  Ticks() {
    thread->on_tick([this] { ++whole_ticks; });
    for (TickedClient& client : clients) { thread->add(&client); }
    while (ticked() == 0) { net.run_one(); }
  }
  [[nodiscard]] std::size_t ticked() const {
    return static_cast<std::size_t>(std::ranges::count(clients, 1, &TickedClient::ticks));
  }

  std::vector<TickedClient> clients{kClients};
  int whole_ticks = 0;
};

TEST_F(Ticks, ATurnChecksFewClientsAndAllTurnsCheckEachOnce) {
  EXPECT_LT(ticked(), kClients / 20);
  while (whole_ticks == 0) { net.run_one(); }
  EXPECT_EQ(ticked(), kClients);
  while (whole_ticks == 1) { net.run_one(); }
  EXPECT_THAT(clients, testing::Each(testing::Field(&TickedClient::ticks, 2)));
}

TEST_F(Ticks, ClientsMayEndBetweenTheTurns) {
  const std::size_t before = ticked();
  const std::size_t ended = 2 * before;
  for (std::size_t i = 0; i < ended; ++i) { thread->remove(&clients.at(i)); }
  while (whole_ticks == 0) { net.run_one(); }
  EXPECT_EQ(ticked(), before + kClients - ended);
}

class LateTicks : public test::NetThreadFixture {};

TEST_F(LateTicks, EachTurnLearnsWhenItsTickBegan) {
  std::vector<TickedClient> clients(10'000);
  for (TickedClient& client : clients) { thread->add(&client); }
  thread->tick_from(nullptr, SteadyClock::now() - std::chrono::hours(1));
  ASSERT_EQ(clients.back().ticks, 0);
  const TickedClient& of_second_turn = *std::ranges::find(clients, 0, &TickedClient::ticks);
  while (of_second_turn.ticks == 0) { net.run_one(); }
  EXPECT_EQ(clients.back().ticks, 1);
}

TEST(TickTurns, ATickThatWasHeldUpChecksTheRestAtOnce) {
  using std::chrono::milliseconds;
  EXPECT_EQ(ticked_in_a_turn(10'000, milliseconds(49)), 313U);
  EXPECT_EQ(ticked_in_a_turn(10'000, milliseconds(50)), 10'000U);
  EXPECT_GE(ticked_in_a_turn(100, milliseconds(0)), 100U);
}

}  // namespace
}  // namespace weir::broker
