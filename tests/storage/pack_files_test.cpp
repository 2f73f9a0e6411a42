// Packs on a real disk: damage, a full disk, many files, and what runs beside them (FAULTS 42, 44, 46).
#include "storage/packs/pack_files.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <mutex>
#include <set>
#include <thread>

#include "storage/inspect.hpp"
#include "storage/log/segment_files.hpp"
#include "storage/scrub.hpp"
#include "tests/sim/memory_id_run.hpp"
#include "tests/storage/file_size_limit.hpp"
#include "tests/storage/flush_hook.hpp"
#include "tests/storage/free_space.hpp"
#include "tests/storage/sample_packs.hpp"
#include "tests/storage/unreadable.hpp"

namespace weir::storage {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Key;
using testing::SizeIs;

class LmdbPacks : public testing::Test {
 protected:
  LmdbPacks() { make_sendable(*store_); }
  static std::unique_ptr<LmdbLogStore> open(const std::string& data) {
    return LmdbLogStore::open({.folder = data, .node_name = "n1", .segment_bytes = 1 << 20}).value();
  }
  void reopen() {
    store_.reset();
    store_ = open(data_);
  }
  PackStore& packs() { return *store_->packs(); }
  std::string path_of(std::uint64_t number) { return store_->pack_files()->disk_pack(number)->file().path(); }
  IdRuns index(std::span<const IndexedPack> given, OldKeys old_keys) {
    keys_.read.clear();
    const IdRuns runs = packs().index(given, keys_.keys_of(), old_keys).value();
    EXPECT_TRUE(keys_.are_in(runs, given));
    return runs;
  }
  /// Reads the newest snapshot to its end, or to the first error.
  std::optional<Error> error_of_sending() {
    SnapshotData data;
    do {
      auto next = store_->read_snapshot(data.snapshot.number, data.offset + data.data.size(), 50'000);
      if (!next) { return next.error(); }
      data = *std::move(next);
    } while (data.offset + data.data.size() < data.snapshot.size);
    return std::nullopt;
  }
  std::unique_ptr<Scrub> scrub(std::uint64_t bytes_per_s) {
    return std::make_unique<Scrub>(*store_,
                                   Scrub::Options{.bytes_per_s = bytes_per_s, .poll = std::chrono::milliseconds(1)},
                                   Scrub::Hooks{.damaged = [](const Error& error) { ADD_FAILURE() << error.text; },
                                                .pack_damaged =
                                                    [this](std::uint64_t number, const Error&) {
                                                      const std::scoped_lock lock(mutex_);
                                                      reported_.insert(number);
                                                    }});
  }
  std::set<std::uint64_t> reported() {
    const std::scoped_lock lock(mutex_);
    return reported_;
  }

  TempFolder folder_{Medium::memory};
  const std::string data_ = folder_ / "data";
  std::unique_ptr<LmdbLogStore> store_ = open(data_);
  SampleKeys keys_;
  std::mutex mutex_;
  std::set<std::uint64_t> reported_;
};

TEST(ClosedRuns, AreNotDestroyedByWhoeverHeldThemLast) {
  const TempFolder folder(Medium::memory);
  const auto files = std::make_shared<SegmentFiles>(SegmentFiles::Options{.folder = folder / "."});
  std::optional<std::thread::id> destroyer;
  const auto destroy = [&destroyer](const IdRun* run) {
    destroyer = std::this_thread::get_id();
    delete run;
  };
  IdRuns runs{{new sim::MemoryIdRun(raft::Index{1}, raft::Index{2}, {}), destroy}};
  runs = SegmentFiles::closed_by(files, std::move(runs));
  EXPECT_EQ(runs.front()->last_index(), raft::Index{2});
  runs.clear();
  files->wait_until_idle();
  ASSERT_TRUE(destroyer.has_value());
  EXPECT_NE(*destroyer, std::this_thread::get_id());
}

TEST_F(LmdbPacks, FAULTS46_AStartKeepsTheHighestCopyAndReadsNone) {
  std::vector<PackFilePtr> held(11);
  for (std::uint64_t version = 0; version < held.size(); ++version) {
    held[version] = must_put(packs(), 3, 300, version);
  }
  const std::string newest = path_of(3);
  write_file(generation_of(data_) + "/pack.new", "half");
  {
    const UnreadableBytes unreadable(newest, 0, 1'000'000);
    reopen();
  }
  EXPECT_THAT(files_like(data_, "pack", ""), ElementsAre(newest));
  EXPECT_EQ(bytes_of_pack(*packs().find(3)), pack_bytes(3, 300, 10));
}

TEST_F(LmdbPacks, AFileGoesWithItsLastHolder) {
  PackFilePtr held = must_put(packs(), 3);
  remove_pack(packs(), 3);
  store_->wait_for_background();
  EXPECT_THAT(files_like(data_, "pack", ""), SizeIs(1));
  held.reset();
  store_->wait_for_background();
  EXPECT_THAT(files_like(data_, "pack", ""), IsEmpty());
}

TEST_F(LmdbPacks, FAULTS42_APackThatFindsNoRoomOrNoFlushChangesNothing) {
  must_put(packs(), 3);
  const std::string large = pack_bytes(3, 500'000);
  const auto given = keys_.packs(1);
  {
    const FileSizeLimit full(4'096);
    EXPECT_EQ(packs().put(3, large).error().code, Errc::disk_full);
    EXPECT_EQ(store_->space(0), DiskSpace::nearly_full) << "it has tried the reserve";
    EXPECT_EQ(packs().index(given, keys_.keys_of(), OldKeys::keep).error().code, Errc::disk_full);
  }
  {
    const FolderFlushFails fails;
    EXPECT_EQ(packs().put(3, large).error().code, Errc::io);
  }
  EXPECT_THAT(files_like(data_, "pack", ""), SizeIs(1));
  EXPECT_EQ(contents_of(*store_), (PackContents{{3, pack_bytes(3)}}));
  EXPECT_TRUE(packs().put(3, large).has_value());
  index(given, OldKeys::keep);
}

// If events took the space that the reserve has left, packing would fail, and nothing would free the disk.
TEST_F(LmdbPacks, FAULTS42_EventsLeaveTheReserveToPacking) {
  ASSERT_TRUE(append_entries(*store_, entries(6, 6, 1)).has_value());
  std::optional<FileSizeLimit> full(std::in_place, 4'096);
  int calls = 0;
  const KeysOf meanwhile = [&](const PackFilePtr& file, std::vector<KeyedPlace>& keys) {
    if (++calls == 2) {
      full.reset();
      EXPECT_TRUE(append_entries(*store_, entries(7, 7, 1)).has_value()) << "it fits into the file in use";
      EXPECT_EQ(append_entries(*store_, entries(8, 8, 1, 5'000'000)).error().code, Errc::disk_full);
      EXPECT_TRUE(append_entries(*store_, {entry(8, 1, 1'500'000, raft::Command::retain)}).has_value());
    }
    return keys_.keys_of()(file, keys);
  };
  ASSERT_TRUE(packs().index(keys_.packs(1), meanwhile, OldKeys::keep).has_value());
  EXPECT_EQ(calls, 2);
  store_->wait_for_background();  // which refills the reserve
  EXPECT_TRUE(append_entries(*store_, entries(9, 9, 1, 5'000'000)).has_value());
}

// The state before the snapshot holds its packs until the new ones are indexed.
TEST_F(LmdbPacks, FAULTS42_AnIndexWithoutRoomTakesThatOfTheReplacedGeneration) {
  const PackFilePtr held = must_put(packs(), 3);
  install_pieces(*store_, pieces_of(*store_, 50'000));
  const auto given = keys_.packs(1);
  store_->wait_for_background();
  ASSERT_TRUE(std::filesystem::exists(data_ + "/gen-000001"));
  {
    const FileSizeLimit full(4'096);
    EXPECT_EQ(packs().index(given, keys_.keys_of(), OldKeys::keep).error().code, Errc::disk_full);
  }
  EXPECT_FALSE(std::filesystem::exists(data_ + "/gen-000001"));
  std::string byte(1, '\0');
  EXPECT_EQ(held->read_at(0, byte).error().code, Errc::gone);
  index(given, OldKeys::keep);
}

TEST_F(LmdbPacks, FAULTS42_ASnapshotThatLeavesNoRoomForItsInstallIsRefused) {
  const auto pieces = pieces_of(*store_, 50'000);
  const auto follower = open(folder_ / "follower");
  {
    const FreeSpace full(1'000'000);
    std::expected<PieceAnswer, Error> answer = PieceAnswer::more;
    for (const raft::SnapshotPiece& piece : pieces) { answer = follower->receive(piece); }
    ASSERT_FALSE(answer.has_value());
    EXPECT_EQ(answer.error().code, Errc::disk_full);
  }
  install_pieces(*follower, pieces);
}

TEST_F(LmdbPacks, FAULTS42_TheReserveFollowsTheLargestPack) {
  store_->wait_for_background();
  const FreeSpace disk(100'000'000);
  const std::uint64_t before = store_->spare_bytes();
  const std::uint64_t size = must_put(packs(), 3, 3'000'000)->size();
  EXPECT_EQ(before - store_->spare_bytes(), size - (1U << 20U));
  remove_pack(packs(), 3);
  EXPECT_EQ(store_->spare_bytes(), before);
}

TEST_F(LmdbPacks, FAULTS44_TheScrubReportsFlippedUnreadableAndMissingPacksAlone) {
  for (const std::uint64_t number : {1U, 2U, 3U, 4U}) { must_put(packs(), number, 600'000); }
  const IdRuns runs = index(keys_.packs(2), OldKeys::keep);
  poke(path_of(1), 400'000, "rot");
  const UnreadableBytes unreadable(path_of(3), 400'000, 400'001);
  std::filesystem::remove(path_of(4));
  poke(files_like(data_, "packids-", "").front(), 4'200, "rot");
  const auto running = scrub(1 << 30);
  ASSERT_TRUE(is_soon([&] { return running->passes() > 0; }));
  EXPECT_THAT(reported(), ElementsAre(1, 3, 4));
  EXPECT_GT(running->bytes(), 600'000U);
  EXPECT_TRUE(has_damaged(runs));
}

TEST_F(LmdbPacks, FAULTS44_ADamagedPackHoldsBackSnapshotsUntilItIsReplaced) {
  const auto running = scrub(0);
  for (const std::uint64_t number : {1U, 2U, 3U}) { must_put(packs(), number, 200'000); }
  poke(path_of(2), 100'000, "rot");
  for (int again = 0; again < 2; ++again) { EXPECT_EQ(error_of_sending().value().code, Errc::gone); }
  ASSERT_TRUE(is_soon([&] { return reported().contains(2); })) << "without a pass";
  must_put(packs(), 2, 200'000);
  {
    const UnreadableBytes unreadable(path_of(3), 100'000, 100'001);
    EXPECT_EQ(error_of_sending().value().code, Errc::gone);
  }
  const auto follower = open(folder_ / "follower");
  install_pieces(*follower, pieces_of(*store_, 50'000));
  EXPECT_TRUE(contents_of(*follower) == contents_of(*store_));
}

// The sender compares only the checksum in the name, which here is that of the wrong bytes.
TEST_F(LmdbPacks, FAULTS44_TheReceiverVerifiesEachPackWhileTheNextArrives) {
  std::string rotten = pack_bytes(1, 2'000'000);
  rotten.replace(1'900'000, 3, "rot");
  write_file(generation_of(data_) + "/" + pack_file_name({.number = 1, .checksum = xxh3(rotten)}), rotten);
  reopen();
  for (const bool is_last : {true, false}) {
    if (!is_last) { must_put(packs(), 2, 3'000'000); }
    const auto follower = open(folder_ / "follower");
    const auto pieces = pieces_of(*store_, 200'000);
    const auto refused = std::ranges::find_if(
        pieces, [&](const auto& piece) { return follower->receive(piece).value() != PieceAnswer::more; });
    ASSERT_NE(refused, pieces.end());
    EXPECT_FALSE(std::filesystem::exists(folder_ / "follower/gen-000002"));
    if (is_last) { continue; }
    EXPECT_GT(refused->offset, 2'300'000U) << "no call verifies the whole pack";
    EXPECT_LT(refused->offset, 3'500'000U);
  }
}

TEST_F(LmdbPacks, FAULTS44_ADamagedRunIsReplacedForGoodOnlyWhenOldKeysMayGo) {
  const auto all = keys_.packs(4);
  for (const std::size_t count : {1U, 2U, 3U}) { index(std::span(all).first(count), OldKeys::keep); }
  const auto damage_last_run = [this] {
    poke(files_like(data_, "packids-", "").back(), 4'200, "rot");
    EXPECT_FALSE(find_ids(store_->pack_files()->runs(), {SampleKeys::kTopicKey}).has_value());
  };
  damage_last_run();
  EXPECT_FALSE(has_damaged(index(std::span(all).last(1), OldKeys::keep)));
  reopen();
  EXPECT_THAT(files_like(data_, "packids.", ""), IsEmpty());
  index(all, OldKeys::keep);
  EXPECT_THAT(keys_.read, ElementsAre(3, 4)) << "a start with older packs finds all of their keys";

  damage_last_run();
  index(std::span(all).last(3), OldKeys::keep);
  EXPECT_THAT(index(std::span(all).last(3), OldKeys::renew), SizeIs(1));
  EXPECT_THAT(files_like(data_, "packids", ""), SizeIs(1));
}

TEST_F(LmdbPacks, ARenewalThatFailsIsNotCompletedFromNewerPacks) {
  const auto all = keys_.packs(10);
  const IdRuns before = index(all, OldKeys::keep);
  keys_.unreadable = 9;
  ASSERT_FALSE(packs().index(std::span(all).last(3), keys_.keys_of(), OldKeys::renew).has_value());
  EXPECT_TRUE(keys_.are_in(before, all));
  keys_.unreadable = 0;
  index(std::span(all).last(1), OldKeys::keep);
  reopen();
  index(std::span(all).last(3), OldKeys::keep);
}

TEST_F(LmdbPacks, ManyKeysAreSortedInPartsThatLeaveNoFile) {
  const auto runs = PackRuns::open(generation_of(data_), 25).value();
  const auto all = keys_.packs(100);
  std::size_t held_max = 0;
  const KeysOf counting = [&](const PackFilePtr& file, std::vector<KeyedPlace>& keys) {
    held_max = std::max(held_max, keys.size());
    EXPECT_LE(files_like(data_, "packids", "").size(), IdRunFiles::kRunsMax);
    EXPECT_THAT(files_like(data_, "packids-", ""), IsEmpty());
    return keys_.keys_of()(file, keys);
  };
  ASSERT_TRUE(runs->update(all, counting, OldKeys::keep).has_value());
  EXPECT_LT(held_max, 25U);
  EXPECT_TRUE(keys_.are_in(runs->runs(), all));
  EXPECT_THAT(files_like(data_, "packids", ""), SizeIs(1));
}

TEST_F(LmdbPacks, TheKeysOfLargePacksWaitInMemoryUntilTheyFillARunAndAStartReadsThemAgain) {
  constexpr std::uint64_t kKeys = PackRuns::kPendingKeysMin;
  auto runs = PackRuns::open(generation_of(data_), 3 * kKeys).value();
  const auto all = keys_.packs(4, kKeys);
  const auto add_up_to = [&](std::size_t count) {
    keys_.read.clear();
    ASSERT_TRUE(runs->update(std::span(all).first(count), keys_.keys_of(), OldKeys::keep).has_value());
    EXPECT_THAT(keys_.read, testing::ElementsAre(count));
    EXPECT_EQ(keys_in(runs->runs()), count * kKeys);
  };
  add_up_to(1);
  add_up_to(2);
  EXPECT_THAT(files_like(data_, "packids", ""), IsEmpty());
  EXPECT_THAT(runs->runs(), SizeIs(1));
  EXPECT_TRUE(keys_.are_in(runs->runs(), std::span(all).first(2)));
  add_up_to(3);
  add_up_to(4);
  EXPECT_THAT(files_like(data_, "packids", ""), SizeIs(1));
  EXPECT_TRUE(keys_.are_in(runs->runs(), std::span(all).subspan(1, 1)));
  runs->forget_behind(all[2].last_index);
  add_up_to(4);
  runs = PackRuns::open(generation_of(data_), 3 * kKeys).value();
  add_up_to(4);
  EXPECT_TRUE(keys_.are_in(runs->runs(), std::span(all).last(1)));
}

TEST_F(LmdbPacks, AnInstallEndsTheCallsInFlightAndThenRemovesTheirFolder) {
  must_put(packs(), 3);
  const auto pieces = pieces_of(*store_, 50'000);
  const auto follower = open(folder_ / "follower");
  const auto old_store = follower->packs();
  std::atomic<int> puts = 0;
  std::jthread packer([&] {
    for (int left = 100'000; left > 0; --left, ++puts) {
      const auto put = old_store->put(4, pack_bytes(4));
      if (put) { continue; }
      EXPECT_EQ(put.error().code, Errc::gone) << put.error().text;
      return;
    }
  });
  ASSERT_TRUE(is_soon([&] { return puts > 0; }));
  install_pieces(*follower, pieces);
  packer.join();
  EXPECT_THAT(contents_of(*follower), ElementsAre(Key(3)));

  const KeysOf installing = [&](const PackFilePtr& file, std::vector<KeyedPlace>& keys) {
    install_pieces(*store_, pieces);
    return keys_.keys_of()(file, keys);
  };
  EXPECT_EQ(store_->packs()->index(keys_.packs(1), installing, OldKeys::keep).error().code, Errc::gone);
  store_->wait_for_background();
  follower->wait_for_background();
  EXPECT_FALSE(std::filesystem::exists(data_ + "/gen-000001"));
  EXPECT_FALSE(std::filesystem::exists(folder_ / "follower/gen-000001"));
  EXPECT_THAT(files_like(data_, "packids", ""), IsEmpty());
}

TEST_F(LmdbPacks, TenThousandAreOpenedReadAndSentWithFewDescriptors) {
  constexpr std::uint64_t kPacks = 10'000;
  store_.reset();
  const int status = status_of_child([&] {
    const rlimit few{48, 48};
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &few), 0);
    reopen();
    for (std::uint64_t number = 1; number <= kPacks; ++number) { must_put(packs(), number, 10); }
    reopen();
    const auto pieces = pieces_of(*store_, 4 << 20);
    EXPECT_GT(pieces.size(), kPacks / 300) << "a piece has few files";
    const auto follower = open(folder_ / "follower");
    install_pieces(*follower, pieces);
    EXPECT_EQ(follower->packs()->files().size(), kPacks);
    EXPECT_TRUE(contents_of(*follower) == contents_of(*store_));
  });
  EXPECT_EQ(status, 0);
}

TEST_F(LmdbPacks, CheckAndDumpKnowThem) {
  const PackFilePtr replaced = must_put(packs(), 3);
  poke(path_of(3), 50, "rot");
  must_put(packs(), 3);
  must_put(packs(), 4);
  const std::string path = path_of(4);
  store_.reset();
  std::vector<std::string> lines;
  const LinePrinter print = [&lines](const std::string& line) { lines.push_back(line); };
  EXPECT_TRUE(check_folder(data_, print).has_value());
  EXPECT_THAT(lines, Contains(AllOf(HasSubstr(".wpk  entries 1..4  events 1  ids 0"), HasSubstr("whole"))));
  EXPECT_THAT(lines, Contains(HasSubstr(".wpk  replaced")));
  EXPECT_TRUE(dump_folder(data_, print).has_value());
  EXPECT_THAT(lines, Contains(HasSubstr("slice  a  offsets 0..0")).Times(2));
  poke(path, 50, "rot");
  EXPECT_THAT(check_folder(data_, print).error().text, HasSubstr(path));
  EXPECT_THAT(lines, Contains(HasSubstr(".wpk  DAMAGED")).Times(1));
}

}  // namespace
}  // namespace weir::storage
