// Merges of runs that go on over several calls (IdRunFiles::pace_merges).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "storage/ids/id_buckets.hpp"
#include "storage/ids/id_run_files.hpp"
#include "tests/storage/sample.hpp"

namespace weir::storage {
namespace {

/// Entries 1 to 3 have many ids. The run of entry 4 makes their merge due.
class PacedMerge : public testing::Test {
 protected:
  static constexpr std::uint32_t kMany = 10'000;
  static constexpr std::uint64_t kStepIds = 2'000;

  PacedMerge() {
    std::filesystem::create_directory(generation_);
    files_ = open();
    for (const std::uint32_t count : {kMany, kMany, kMany, 10U}) { add(count); }
  }

  [[nodiscard]] std::shared_ptr<IdRunFiles> open() const {
    auto files = IdRunFiles::find(generation_, raft::Index{1}, raft::Index{UINT64_MAX}).value();
    files->pace_merges(kStepIds);
    return files;
  }
  void add(std::uint32_t count) {
    const raft::Index entry = files_->covered().next();
    std::vector<KeyedPlace> ids;
    for (std::uint32_t ordinal = 0; ordinal < count; ++ordinal) {
      const std::uint64_t mixed = ((entry.value * kMany) + ordinal) * 0x9e3779b97f4a7c15ULL;
      ids.push_back({.key = {mixed >> (64 - IdKey::kBits)}, .place = {.log_index = entry, .ordinal = ordinal}});
    }
    ASSERT_TRUE(files_->add(entry, IdBuckets(ids), {}).has_value());
    files_->merge({});
    added_.insert(added_.end(), ids.begin(), ids.end());
  }
  /// The files that are no runs.
  [[nodiscard]] std::size_t unfinished() const {
    const auto all = std::ranges::distance(std::filesystem::directory_iterator(generation_));
    return static_cast<std::size_t>(all) - files_->runs().size();
  }
  void expect_ids(std::size_t every) const {
    for (std::size_t number = added_.size() % every; number < added_.size(); number += every) {
      if (added_[number].place.log_index > files_->covered()) { continue; }
      ASSERT_THAT(find_ids(files_->runs(), {added_[number].key}).value(), testing::ElementsAre(added_[number]));
    }
  }

  TempFolder folder_{Medium::memory};
  const std::string generation_ = folder_ / "gen-000001";
  std::shared_ptr<IdRunFiles> files_;
  std::vector<KeyedPlace> added_;
};

TEST_F(PacedMerge, TakesAStepWithEachRunWhileLaterRunsAreMergedBehindIt) {
  std::uint64_t steps = 1;
  for (; files_->runs().front()->last_index() == raft::Index{1}; ++steps) {
    ASSERT_LE(steps, std::uint64_t{3} * kMany / kStepIds);
    ASSERT_EQ(unfinished(), 1U);
    ASSERT_LT(files_->runs().size(), 2U * IdRunFiles::kFanIn);
    expect_ids(101);
    add(10);
  }
  EXPECT_GT(steps, std::uint64_t{2} * kMany / kStepIds);
  EXPECT_EQ(files_->runs().front()->last_index(), raft::Index{4});
  expect_ids(1);
}

TEST_F(PacedMerge, KeepsUpWithLargeRuns) {
  add(kMany);
  EXPECT_EQ(files_->runs().size(), 2U);
  EXPECT_EQ(unfinished(), 0U);
}

TEST_F(PacedMerge, IsCompletedAtOnceWithoutAPace) {
  files_->pace_merges(UINT64_MAX);
  files_->merge({});
  EXPECT_EQ(files_->runs().size(), 1U);
  EXPECT_EQ(unfinished(), 0U);
  expect_ids(7);
}

TEST_F(PacedMerge, IsGivenUpWithAnyOfItsParts) {
  files_->forget_behind(raft::Index{3});
  EXPECT_EQ(unfinished(), 0U);
  files_->merge({});
  EXPECT_EQ(files_->runs().size(), 3U);
  expect_ids(7);
}

TEST_F(PacedMerge, LeavesNothingAfterACrash) {
  const auto crashed = files_;
  ASSERT_EQ(unfinished(), 1U);
  files_ = open();
  EXPECT_EQ(unfinished(), 0U);
  EXPECT_EQ(files_->runs().size(), 4U);
  expect_ids(7);
}

}  // namespace
}  // namespace weir::storage
