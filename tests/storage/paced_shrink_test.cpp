// A removed file is freed in steps, but never under somebody who can still read it.
#include "storage/log/paced_shrink.hpp"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mman.h>

#include <filesystem>
#include <string>
#include <vector>

#include "storage/log/segment_files.hpp"
#include "tests/storage/flush_hook.hpp"
#include "tests/storage/sample.hpp"

namespace weir::storage {
namespace {

class PacedShrink : public testing::Test {
 protected:
  static constexpr std::uint64_t kWholeBytes = (2 * kShrinkStepBytes) + 100;

  PacedShrink() { write_file(path_, std::string(kWholeBytes, 'x')); }

  /// The size of the file at each pause, and in the end.
  std::vector<std::uint64_t> sizes_while_removed(std::size_t pauses_granted = SIZE_MAX) {
    const File file = File::open(path_, O_WRONLY).value();
    std::filesystem::remove(path_);
    std::vector<std::uint64_t> sizes;
    shrink_unlinked(file, folder_ / "", [&](auto /*took*/) {
      sizes.push_back(file.size().value());
      return sizes.size() <= pauses_granted;
    });
    sizes.push_back(file.size().value());
    return sizes;
  }

  const TempFolder folder_{Medium::memory};
  const std::string path_ = folder_ / "dropped.mdb";
};

TEST_F(PacedShrink, PausesAfterEachStep) {
  EXPECT_THAT(sizes_while_removed(), testing::ElementsAre(kShrinkStepBytes + 100, 100, 0, 0));
}

TEST_F(PacedShrink, EndsWhenTheSpaceIsNeeded) {
  EXPECT_THAT(sizes_while_removed(0), testing::ElementsAre(kShrinkStepBytes + 100, kShrinkStepBytes + 100));
}

TEST_F(PacedShrink, LeavesAFileWholeThatHasAnotherName) {
  std::filesystem::create_hard_link(path_, folder_ / "backup.mdb");
  EXPECT_THAT(sizes_while_removed(), testing::ElementsAre(kWholeBytes));
}

TEST_F(PacedShrink, LeavesAFileWholeThatSomebodyHasOpen) {
  const File reader = File::open(path_, O_RDONLY).value();
  EXPECT_THAT(sizes_while_removed(), testing::ElementsAre(kWholeBytes));
}

TEST_F(PacedShrink, LeavesAFileWholeThatSomebodyHasMapped) {
  void* const map = mmap(nullptr, kWholeBytes, PROT_READ, MAP_SHARED, File::open(path_, O_RDONLY)->descriptor(), 0);
  ASSERT_NE(map, MAP_FAILED);
  EXPECT_THAT(sizes_while_removed(), testing::ElementsAre(kWholeBytes));
  munmap(map, kWholeBytes);
}

TEST_F(PacedShrink, LeavesAFileWholeWhoseNameAPowerCutCouldBringBack) {
  const FolderFlushFails fails;
  EXPECT_THAT(sizes_while_removed(), testing::ElementsAre(kWholeBytes));
}

TEST_F(PacedShrink, IsOverWhenNoRemovalIsLeftAndHoldsUpNoNextFile) {
  SegmentFiles files({.folder = folder_ / "", .segment_bytes = std::uint64_t{1} << 20U});
  files.remove({path_});
  files.prepare();
  files.wait_until_idle();
  EXPECT_FALSE(files.has_removals());
  EXPECT_FALSE(std::filesystem::exists(path_));
  EXPECT_EQ(files.take(folder_ / "taken.mdb").value(), Taken::prepared);
}

}  // namespace
}  // namespace weir::storage
