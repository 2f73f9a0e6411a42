// FAULTS 42. The disk's free space, and the reserve: events are accepted again once there is room, whoever made it.
#include "storage/log/segment_files.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <memory>
#include <thread>

#include "tests/storage/file_size_limit.hpp"
#include "tests/storage/flush_hook.hpp"
#include "tests/storage/free_space.hpp"
#include "tests/storage/sample.hpp"

namespace weir::storage {
namespace {

constexpr std::uint64_t kFileBytes = std::uint64_t{1} << 20U;
constexpr std::uint64_t kEventsBytes = 500'000;
/// Its base, a pack, and a checkpoint.
constexpr std::uint64_t kReserveBytes = (kFileBytes / 2) + kFileBytes + (kFileBytes / 8);

bool takes_events_soon(const SegmentFiles& files) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (files.space(kEventsBytes) != DiskSpace::enough && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::yield();
  }
  return files.space(kEventsBytes) == DiskSpace::enough;
}

class SegmentFilesTest : public testing::Test {
 protected:
  const TempFolder folder_{Medium::memory};
  FreeSpace disk_{kReserveBytes + (2 * kFileBytes) + (kEventsBytes / 2)};  // no room for these events
  const std::shared_ptr<SegmentFiles> files_ = std::make_shared<SegmentFiles>(SegmentFiles::Options{
      .folder = folder_ / "", .segment_bytes = kFileBytes, .retry = std::chrono::milliseconds(1)});
};

// The pages of a removed file are free when its last reader closes it. That may be after the thread has looked.
TEST_F(SegmentFilesTest, FAULTS42_SpaceThatARemovedFileFreesLaterIsNoticed) {
  write_file(folder_ / "dropped.mdb", "events");
  files_->remove({folder_ / "dropped.mdb"});
  files_->wait_until_idle();
  ASSERT_FALSE(std::filesystem::exists(folder_ / "dropped.mdb"));
  ASSERT_EQ(files_->space(0), DiskSpace::enough);
  ASSERT_EQ(files_->space(kEventsBytes), DiskSpace::nearly_full);
  disk_.set(100 * kFileBytes);
  EXPECT_TRUE(takes_events_soon(*files_)) << "nothing is written any more, as events are refused";
}

TEST_F(SegmentFilesTest, FAULTS42_SpaceThatOthersFreeIsNoticedAfterTheFirstWrite) {
  files_->took(1'000);
  ASSERT_EQ(files_->space(kEventsBytes), DiskSpace::nearly_full);
  disk_.set(100 * kFileBytes);
  EXPECT_TRUE(takes_events_soon(*files_));
}

TEST_F(SegmentFilesTest, AFileSystemThatNamesNoSizeIsNotFull) {
  disk_.set(FreeSpace::kNoSize);
  EXPECT_GT(files_->spare_bytes(), 1'000 * kFileBytes);
  EXPECT_EQ(files_->space(kEventsBytes), DiskSpace::enough);
  EXPECT_FALSE(files_->is_filling_up());
  EXPECT_EQ(LmdbLogStore::segment_bytes_for(folder_ / "data"), LmdbLogStore::kSegmentBytes);
}

// A preparation that finds too little room has taken what there was until it gives up.
TEST_F(SegmentFilesTest, FAULTS42_WhoeverUsesTheReserveWaitsForAPreparationUnderWay) {
  std::atomic<bool> has_begun = false;
  std::atomic<bool> has_ended = false;
  const FlushHook hook([&](int /*file*/) {
    has_begun = true;
    has_begun.notify_all();
    while (files_->space(0) == DiskSpace::enough) { std::this_thread::yield(); }  // until somebody wants the reserve
    has_ended = true;
    return 0;
  });
  files_->prepare();
  has_begun.wait(false);
  {
    const SegmentFiles::ReserveUse use(files_);
    EXPECT_TRUE(has_ended);
  }
  files_->wait_until_idle();
}

// What the operation waits for may be written only after the events that wait for it.
TEST_F(SegmentFilesTest, FAULTS42_EventsDoNotWaitForeverForAnOperationThatDoesNotGoOn) {
  EXPECT_FALSE(files_->is_reserve_needed());
  {
    const SegmentFiles::ReserveUse use(files_);
    EXPECT_TRUE(files_->is_reserve_needed());
  }
  files_->wait_until_idle();
  EXPECT_FALSE(files_->is_reserve_needed());
  const TempFolder other{Medium::memory};
  const auto impatient = std::make_shared<SegmentFiles>(SegmentFiles::Options{
      .folder = other / "", .segment_bytes = kFileBytes, .reserve_wait = std::chrono::milliseconds(1)});
  const SegmentFiles::ReserveUse use(impatient);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (impatient->is_reserve_needed() && std::chrono::steady_clock::now() < deadline) { std::this_thread::yield(); }
  EXPECT_FALSE(impatient->is_reserve_needed());
}

// A pack frees nothing before a checkpoint and a new file have followed it.
TEST_F(SegmentFilesTest, FAULTS42_EventsWaitUntilTheReserveIsRefilled) {
  {
    const FileSizeLimit full(4'096);
    static_cast<void>(SegmentFiles::ReserveUse(files_));
    EXPECT_TRUE(files_->is_reserve_needed());
  }
  files_->wait_until_idle();
  EXPECT_FALSE(files_->is_reserve_needed());
}

TEST_F(SegmentFilesTest, FAULTS42_EventsLeaveRoomToPackAFileAndToRewriteTheLargestPack) {
  disk_.set(10 * kFileBytes);
  const std::uint64_t spare = files_->spare_bytes();
  EXPECT_EQ(spare, (10 * kFileBytes) - kReserveBytes) << "also before the reserve is made";
  files_->set_largest_log_file(3 * kFileBytes);
  EXPECT_EQ(files_->spare_bytes(), spare - (2 * kFileBytes));
  files_->set_largest_pack(7 * kFileBytes);
  EXPECT_EQ(files_->spare_bytes(), spare - (6 * kFileBytes));
  EXPECT_EQ(files_->space(0), DiskSpace::enough);
  files_->set_largest_pack(8 * kFileBytes);
  EXPECT_EQ(files_->space(0), DiskSpace::nearly_full);
}

TEST_F(SegmentFilesTest, FAULTS42_ASnapshotThatTakesAllItsRoomCanBeReceivedAndInstalled) {
  constexpr std::uint64_t kDataBytes = 1'000 * kFileBytes;
  for (const std::uint64_t largest_pack : {kFileBytes, 100 * kFileBytes}) {
    files_->set_largest_pack(largest_pack);
    disk_.set(0);
    const std::uint64_t room = files_->snapshot_room_without(kDataBytes);
    EXPECT_GT(room, kDataBytes * 3 / 4);
    disk_.set(kDataBytes - room);
    EXPECT_TRUE(files_->has_room_to_install());
    EXPECT_GE(files_->spare_bytes(), kFileBytes) << "the reserve and the next file fit beside it";
  }
  disk_.set(0);
  EXPECT_EQ(files_->snapshot_room_without(kFileBytes), 0U);
}

TEST_F(SegmentFilesTest, FAULTS42_TheNextFileIsSpareAndGoesWithTheReserve) {
  files_->prepare();
  files_->wait_until_idle();
  disk_.set(0);
  EXPECT_GE(files_->spare_bytes(), kFileBytes);
  {
    const SegmentFiles::ReserveUse use(files_);
    EXPECT_TRUE(std::filesystem::is_empty(folder_ / ""));
    EXPECT_EQ(files_->take(folder_ / "taken.mdb").value(), Taken::none_ready);
  }
  files_->wait_until_idle();
  EXPECT_EQ(files_->take(folder_ / "taken.mdb").value(), Taken::prepared);
}

TEST_F(SegmentFilesTest, FAULTS42_APackLeavesSomeOfTheReserveToACheckpoint) {
  disk_.set(1'000'000);
  files_->checkpoint_took(100'000);
  EXPECT_TRUE(files_->may_take_pack(1'000'000)) << "the reserve is still there";
  const SegmentFiles::ReserveUse use(files_);
  EXPECT_TRUE(files_->may_take_pack(550'000));
  EXPECT_FALSE(files_->may_take_pack(650'000));
  disk_.set(102'400);
  EXPECT_TRUE(files_->may_take_pack(51'200));
  EXPECT_FALSE(files_->may_take_pack(51'201));
}

}  // namespace
}  // namespace weir::storage
