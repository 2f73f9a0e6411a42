// A member whose packer lags has stretches in its log that the cluster has already compacted to nothing, and dropped.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "broker/core/history/shelf/local_packs.hpp"

namespace weir::broker::test {
namespace {

/// Each entry has one event. Three cuts of ten entries are not built, and the second is dropped.
class DroppedBeforeBuilt : public testing::Test {
 protected:
  static constexpr Position kCompacted{15};

  DroppedBeforeBuilt() {
    for (const std::uint64_t first : {1U, 11U, 21U}) { order(first + 100, first, first + 9, PackSource::log); }
    order(200, 11, 20, PackSource::packs, {kCompacted});
    packs_.drop(raft::Index{11}, raft::Index{20}, table_);
  }
  void order(std::uint64_t number, std::uint64_t first, std::uint64_t last, PackSource source,
             std::vector<Position> compacted = {}) {
    PackJob job;
    job.row.number = number;
    job.row.first_index = raft::Index{first};
    job.row.last_index = raft::Index{last};
    job.row.after = Position{first - 1};
    job.row.last_position = Position{last};
    job.source = source;
    job.compacted = std::make_shared<const wire::PositionSet>(std::move(compacted));
    packs_.order(std::move(job));
  }

  PackTable table_;
  LocalPacks packs_;
};

TEST_F(DroppedBeforeBuilt, ReadersOfTheLogStillSkipWhatWasCompacted) {
  EXPECT_TRUE(packs_.is_compacted(kCompacted));
  EXPECT_EQ(packs_.job(111), nullptr) << "the cut is not built any more";
}

TEST_F(DroppedBeforeBuilt, AMergeAcrossItLeavesThatOutToo) {
  order(300, 1, 30, PackSource::packs);
  EXPECT_TRUE(packs_.job(300)->compacted->contains(kCompacted));
  EXPECT_EQ(packs_.job(200), nullptr);
}

TEST_F(DroppedBeforeBuilt, ItsJobHasNothingToReadWhenItsTurnComes) {
  ASSERT_NE(packs_.job(200), nullptr);
  EXPECT_FALSE(packs_.can_build(*packs_.job(200)));
  packs_.finish(101, std::nullopt, {}, table_);
  EXPECT_TRUE(packs_.can_build(*packs_.job(200)));
  EXPECT_EQ(packs_.shelf()->last_index, raft::Index{20});
}

}  // namespace
}  // namespace weir::broker::test
