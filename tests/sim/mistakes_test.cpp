// Do the checkers check? Mistakes that a disk, a network or a deployment could make are built into the harness; the
// checkers must see each of them within a few seeds. What the core's own WEIR_CHECKs see first does not count here.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "tests/sim/child_runs.hpp"

namespace weir::sim {
namespace {

constexpr std::uint64_t kSeedsMax = 60;

/// These mistakes concern only the log, and runs without packs are cheaper.
bool is_caught(Mistake mistake, std::uint64_t seed) {
  ChildRuns runs;
  runs.start(
      {.seed = seed, .without = {Feature::early_packs, Feature::compaction, Feature::bucket}, .mistake = mistake});
  const ChildRuns::Ending ending = runs.wait();
  return !ending.has_aborted && !ending.result.violation.empty();
}

class Mistakes : public testing::TestWithParam<Mistake> {};

TEST_P(Mistakes, AreSeenByTheCheckers) {
  for (std::uint64_t seed = 1; seed <= kSeedsMax; ++seed) {
    if (is_caught(GetParam(), seed)) {
      RecordProperty("seeds", std::to_string(seed));
      return;
    }
  }
  FAIL() << "not seen within " << kSeedsMax << " seeds";
}

std::string name_of(const testing::TestParamInfo<Mistake>& info) {
  switch (info.param) {
    case Mistake::none:
      return "None";
    case Mistake::flush_lies:
      return "Fault048AFlushThatLies";
    case Mistake::vote_not_kept:
      return "Fault002AVoteThatIsNotKept";
    case Mistake::tail_lost:
      return "Fault003ASyncedTailThatIsLost";
    case Mistake::wiped_unnoticed:
      return "Fault024AWipedFolderUnderItsOldIncarnation";
    case Mistake::forward_repeated:
      return "AForwardedWriteDeliveredTwice";
    case Mistake::refusal_flipped:
      return "ARefusedVoteReadAsGranted";
    case Mistake::reply_inflated:
      return "AnAppendReplyThatClaimsTooMuch";
    case Mistake::frame_unchecked:
      return "AFrameWithOtherBodies";
    case Mistake::digest_miscomputed:
      return "ACarriedDigestThatIsWrong";
  }
  return "Unknown";
}

INSTANTIATE_TEST_SUITE_P(All, Mistakes,
                         testing::Values(Mistake::flush_lies, Mistake::vote_not_kept, Mistake::tail_lost,
                                         Mistake::wiped_unnoticed, Mistake::forward_repeated, Mistake::refusal_flipped,
                                         Mistake::reply_inflated, Mistake::frame_unchecked,
                                         Mistake::digest_miscomputed),
                         name_of);

}  // namespace
}  // namespace weir::sim
