// When publishers must wait for packing (docs/guides/disks.md#packs).
#include "broker/core/history/packer/pack_backlog.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::broker {
namespace {

class PackBacklogTest : public ::testing::Test {
 protected:
  using Packing = PackBacklog::Packing;

  bool is_full_at(std::uint64_t bytes, Packing packing = Packing::active) {
    backlog_.observe(bytes, packing);
    return backlog_.is_full();
  }

  PackBacklog backlog_{{.log_bytes = 100, .segment_bytes = 10}};
};

TEST_F(PackBacklogTest, TheLogMayGrowToFourTimesItsLimitAndAFile) {
  EXPECT_FALSE(is_full_at(0));
  EXPECT_FALSE(is_full_at(410));
  EXPECT_TRUE(is_full_at(411));
  EXPECT_THAT(backlog_.why_full(), testing::HasSubstr("has 411 bytes, and may have 410 (pack.log_bytes)"));
  EXPECT_FALSE(is_full_at(410));
}

TEST_F(PackBacklogTest, ThePressureRisesOnTheLastPartOfTheWay) {
  const auto pressure_at = [this](std::uint64_t bytes, Packing packing = Packing::active) {
    backlog_.observe(bytes, packing);
    return backlog_.pressure();
  };
  EXPECT_EQ(pressure_at(0), 0U);
  EXPECT_EQ(pressure_at(210), 0U);
  EXPECT_EQ(pressure_at(260), 250U);
  EXPECT_EQ(pressure_at(410), 1000U);
  EXPECT_EQ(pressure_at(9000), 1000U);
  EXPECT_EQ(pressure_at(400, Packing::blocked), 0U);
  EXPECT_EQ(pressure_at(400, Packing::unavailable), 0U);
}

TEST(PublishLimit, FallsAsThePressureRisesAndNeverStopsPublishers) {
  EXPECT_EQ(publish_limit(0), 0U);
  EXPECT_GT(publish_limit(1), std::uint64_t{10} << 30U) << "it begins above what any node takes";
  for (std::uint32_t pressure = 2; pressure <= 1001; ++pressure) {
    ASSERT_LE(publish_limit(pressure), publish_limit(pressure - 1));
  }
  EXPECT_EQ(publish_limit(1000), 1U << 20U);
}

TEST_F(PackBacklogTest, TheBoundOfALongLogFollowsItDownButNeverUp) {
  EXPECT_FALSE(is_full_at(9'000));
  EXPECT_FALSE(is_full_at(9'300));
  EXPECT_TRUE(is_full_at(9'301));
  EXPECT_FALSE(is_full_at(5'000));
  EXPECT_TRUE(is_full_at(5'301));
  EXPECT_FALSE(is_full_at(50));
  EXPECT_EQ(backlog_.bytes_max(), 410U);
}

TEST_F(PackBacklogTest, WhatCameWhilePackingWasUnavailableCountsAsALongLog) {
  EXPECT_FALSE(is_full_at(0));
  EXPECT_FALSE(is_full_at(9'000, Packing::unavailable));
  EXPECT_EQ(backlog_.bytes_max(), 0U);
  EXPECT_FALSE(is_full_at(9'000));
  EXPECT_EQ(backlog_.bytes_max(), 9'300U);
}

TEST_F(PackBacklogTest, NothingIsRefusedWhileWaitingWouldNotHelp) {
  EXPECT_FALSE(is_full_at(0));
  EXPECT_FALSE(is_full_at(9'000, Packing::blocked));
  EXPECT_TRUE(is_full_at(9'000));
}

}  // namespace
}  // namespace weir::broker
