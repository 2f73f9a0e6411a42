// The throttle alone, and with PackBacklog in a model of a packer and its publishers
// (docs/design/limits.md#backpressure).
#include "broker/service/quota/throttle.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <span>
#include <vector>

#include "broker/core/history/packer/pack_backlog.hpp"

namespace weir::broker {
namespace {

class ThrottleTest : public testing::Test {
 protected:
  static constexpr ClientPlace kAnn{1};
  static constexpr ClientPlace kBob{2};
  static constexpr std::size_t kMB = 1'000'000;

  ThrottleTest() { throttle_.set({.bytes_per_s = kMB, .member = "n2"}, now_); }

  void pass(int ms) { now_ += std::chrono::milliseconds(ms); }
  double charge(Throttle::Account& account, ClientPlace client, std::size_t bytes) {
    return throttle_.charge(account, client, bytes, now_).count();
  }
  double wait(const Throttle::Account& account) { return throttle_.wait(account, now_).count(); }

  Throttle::Clock::time_point now_{std::chrono::hours(1)};
  Throttle throttle_;
  Throttle::Account first_;
  Throttle::Account second_;
};

TEST_F(ThrottleTest, ADebtIsPaidOffAtTheRateInForce) {
  EXPECT_NEAR(charge(first_, kAnn, kMB), 1, 1e-6);
  pass(500);
  EXPECT_NEAR(charge(first_, kAnn, kMB), 1.5, 1e-6);
  throttle_.set({.bytes_per_s = 3 * kMB}, now_);
  EXPECT_NEAR(wait(first_), 0.5, 1e-6);
  pass(60'000);
  EXPECT_EQ(wait(first_), 0);
  EXPECT_NEAR(charge(first_, kAnn, 3 * kMB), 1, 1e-6) << "idle time earns nothing";
}

TEST_F(ThrottleTest, TheEndOfTheLimitCancelsAllDebts) {
  charge(first_, kAnn, 100 * kMB);
  throttle_.set({}, now_);
  EXPECT_FALSE(throttle_.is_on());
  EXPECT_EQ(charge(second_, kBob, kMB), 0);
  throttle_.set({.bytes_per_s = kMB}, now_);
  EXPECT_EQ(wait(first_), 0);
  EXPECT_TRUE(throttle_.admit(first_, kAnn, 100 * kMB, now_));
}

TEST_F(ThrottleTest, WhatOneDebtorNoLongerNeedsGoesToTheOthers) {
  charge(first_, kAnn, 2 * kMB);
  EXPECT_NEAR(charge(second_, kBob, kMB / 2), 1, 1e-6);
  pass(1'500);
  EXPECT_EQ(wait(second_), 0);
  EXPECT_NEAR(wait(first_), 1, 1e-6);
}

TEST_F(ThrottleTest, ManyConnectionsGiveAClientNoMoreOfTheRate) {
  std::vector<Throttle::Account> many(50);
  for (int round = 0; round < 2; ++round) {
    for (Throttle::Account& account : many) { charge(account, kAnn, kMB); }
  }
  EXPECT_NEAR(charge(second_, kBob, kMB), 2, 1e-6);
}

TEST_F(ThrottleTest, TheHeavyPublisherIsRefusedBeforeTheModestOne) {
  EXPECT_TRUE(throttle_.admit(first_, kAnn, 8 * kMB, now_)) << "or a large request could never be sent";
  charge(first_, kAnn, 8 * kMB);
  const Decision heavy = throttle_.admit(first_, kAnn, 100, now_);
  ASSERT_FALSE(heavy);
  EXPECT_EQ(heavy.error().kind, FailureKind::overloaded);
  EXPECT_EQ(heavy.error().retry, Retry::safe);
  EXPECT_TRUE(heavy.error().detail.starts_with("packing is behind on n2"));
  EXPECT_FALSE(throttle_.admit(second_, kAnn, 2 * kMB, now_)) << "a new connection does not help";
  EXPECT_TRUE(throttle_.admit(second_, kAnn, 200, now_)) << "a modest one at the same address";
  EXPECT_LT(Throttle::Seconds(charge(second_, kAnn, 200)), Throttle::kLead);
  EXPECT_TRUE(throttle_.admit_any());
  throttle_.set({.bytes_per_s = kMB, .member = "n1", .why_full = "it is full"}, now_);
  EXPECT_FALSE(throttle_.admit_any());
}

/// One node for some minutes, in steps of 10 ms. Its packer takes whole packs, merges for 3 seconds in every 30, and
/// loses up to half of its processor to the publishers. Those send as fast as they may, except for a modest one.
class PackingModel {
 public:
  static constexpr double kMiB = 1 << 20;
  struct Setup {
    std::uint64_t log_mib = 0;
    double packer_mib_per_s = 0;
    double burst_mib_per_s = 0;  ///< what the node takes without a limit
    std::size_t connections = 0;
  };

  explicit PackingModel(const Setup& setup)
      : setup_(setup), backlog_({.log_bytes = setup.log_mib << 20U}), heavy_(setup.connections) {}

  void run(int seconds) {
    for (int left = seconds * kStepsPerS; left > 0; --left, ++step_) {
      now_ += std::chrono::milliseconds(1000 / kStepsPerS);
      if (step_ % 20 == 0) { observe(); }
      if (step_ % (10 * kStepsPerS) == 0) { windows.push_back(0); }
      if (step_ % 10 == 0) { publish_modestly(); }
      const double bytes = publish();
      windows.back() += bytes;
      unpacked_ += bytes;
      pack(bytes);
    }
  }
  void set_packer(double mib_per_s) { setup_.packer_mib_per_s = mib_per_s; }
  [[nodiscard]] bool is_throttled() const { return throttle_.is_on(); }

  std::vector<double> windows;  ///< the bytes of each 10 seconds
  std::size_t refused = 0;
  bool was_full = false;
  Throttle::Seconds modest_wait_max{0};

 private:
  static constexpr int kStepsPerS = 100;
  static constexpr double kPackBytes = 64 * kMiB;
  static constexpr std::size_t kRequestBytes = 256 << 10;

  void observe() {
    backlog_.observe(static_cast<std::uint64_t>(unpacked_), PackBacklog::Packing::active);
    was_full = was_full || backlog_.is_full();
    throttle_.set({.bytes_per_s = publish_limit(backlog_.pressure())}, now_);
  }

  void publish_modestly() {
    refused += throttle_.admit(modest_, {}, 200, now_) ? 0 : 1;
    modest_wait_max = std::max(modest_wait_max, throttle_.charge(modest_, {}, 200, now_));
  }

  double publish() {
    const double step_bytes = setup_.burst_mib_per_s * kMiB / kStepsPerS;
    capacity_ = std::min(capacity_, 0.0) + step_bytes;
    double bytes = 0;
    for (std::size_t idle = 0; capacity_ > 0 && idle < heavy_.size();) {
      ++idle;
      Throttle::Account& account = heavy_[turn_++ % heavy_.size()];
      if (throttle_.wait(account, now_) > Throttle::kLead) { continue; }
      if (!throttle_.admit(account, {}, kRequestBytes, now_)) {
        ++refused;
        continue;
      }
      throttle_.charge(account, {}, kRequestBytes, now_);
      bytes += kRequestBytes;
      capacity_ -= kRequestBytes;
      idle = 0;
    }
    return bytes;
  }

  void pack(double published) {
    const bool merges = step_ % (30 * kStepsPerS) >= 27 * kStepsPerS;
    if (merges || unpacked_ < (static_cast<double>(setup_.log_mib) * kMiB) + kPackBytes) { return; }
    const double lost = 0.5 * published / (setup_.burst_mib_per_s * kMiB);
    packed_ += setup_.packer_mib_per_s * kMiB * ((1.0 / kStepsPerS) - lost);
    if (packed_ < kPackBytes) { return; }
    packed_ -= kPackBytes;
    unpacked_ -= kPackBytes;
  }

  Setup setup_;
  PackBacklog backlog_;
  Throttle throttle_;
  Throttle::Clock::time_point now_{std::chrono::hours(1)};
  std::vector<Throttle::Account> heavy_;
  Throttle::Account modest_;
  int step_ = 0;
  std::size_t turn_ = 0;
  double capacity_ = 0;  ///< what is left of this step
  double unpacked_ = 0;
  double packed_ = 0;  ///< of the pack that is being built
};

TEST(ThrottleModel, TheRateSettlesAtThePackersWithoutADipOrARefusal) {
  const std::vector<PackingModel::Setup> setups{{1024, 8, 40, 1},    {1024, 30, 80, 1}, {1024, 30, 80, 16},
                                                {1024, 200, 400, 4}, {128, 30, 80, 1},  {128, 60, 100, 4}};
  for (const PackingModel::Setup& setup : setups) {
    SCOPED_TRACE(testing::Message() << setup.log_mib << " MiB, a packer of " << setup.packer_mib_per_s << " MiB/s, "
                                    << setup.connections << " connections");
    PackingModel model(setup);
    model.run(600);
    const auto late = std::span(model.windows).last(30);
    const double sustained = std::accumulate(late.begin(), late.end(), 0.0) / 30;
    EXPECT_GT(sustained / 10, 0.6 * setup.packer_mib_per_s * PackingModel::kMiB) << "the packer is never idle";
    EXPECT_GT(std::ranges::min(std::span(model.windows).subspan(6)), 0.7 * sustained);
    EXPECT_LT(std::ranges::max(late), 1.3 * sustained) << "it does not oscillate";
    EXPECT_GT(model.windows.front() / 10, 0.8 * setup.burst_mib_per_s * PackingModel::kMiB) << "a burst passes";
    EXPECT_FALSE(model.was_full);
    EXPECT_EQ(model.refused, 0U);
    EXPECT_LT(model.modest_wait_max, Throttle::kLead);
  }
}

TEST(ThrottleModel, APackerThatStopsLeadsToTheBoundAndOneThatKeepsUpEndsTheLimit) {
  PackingModel model({1024, 0, 80, 1});
  model.run(300);
  EXPECT_TRUE(model.was_full);
  EXPECT_LT(model.windows.back(), 11 * PackingModel::kMiB);
  model.set_packer(400);
  model.run(60);
  EXPECT_FALSE(model.is_throttled());
}

}  // namespace
}  // namespace weir::broker
