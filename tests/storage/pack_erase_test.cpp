// After erase_dropped(), no file of the data folder has the bytes of what was dropped.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include "tests/storage/file_size_limit.hpp"
#include "tests/storage/flush_hook.hpp"
#include "tests/storage/free_space.hpp"
#include "tests/storage/sample_packs.hpp"

namespace weir::storage {
namespace {

using raft::Index;
using testing::IsEmpty;
using testing::Not;

class LmdbErase : public testing::Test {
 protected:
  LmdbErase() { make_sendable(*store_); }
  static std::unique_ptr<LmdbLogStore> open(const std::string& data,
                                            std::chrono::milliseconds idle = std::chrono::hours(1)) {
    return LmdbLogStore::open({.folder = data,
                               .node_name = "n1",
                               .segment_bytes = 16 << 20,
                               .durability = Durability::one_flush,
                               .rejoin = true,
                               .snapshot_idle = idle})
        .value();
  }
  static std::vector<std::string> files_with(const std::string& data, const std::string& marker) {
    std::vector<std::string> paths;
    for (const auto& file : std::filesystem::recursive_directory_iterator(data)) {
      if (file.is_regular_file() && read_file(file.path()).contains(marker)) { paths.push_back(file.path()); }
    }
    return paths;
  }
  static bool erases(LmdbLogStore& store) {
    return is_soon([&store] { return store.erase_dropped().value(); });
  }
  /// Whether it still says no when everything in the background is done.
  static bool waits(LmdbLogStore& store) {
    for (int again = 0; again < 3; ++again) {
      if (store.erase_dropped().value()) { return false; }
      store.wait_for_background();
    }
    return true;
  }
  /// Entries up to `last` one at a time, so that they pass through the journal; then a checkpoint that can be sent.
  void grow_to(std::uint64_t last) {
    for (; last_ < last; ++last_) { ASSERT_TRUE(append_entries(*store_, {entry(last_ + 1, 1, 100)}).has_value()); }
    ASSERT_TRUE(store_->save(checkpoint_at(last, 1)).has_value());
    ASSERT_TRUE(store_->roll().has_value());
  }
  static std::string entry_marker(std::uint64_t index) { return data_for(index, 1, 100); }
  static std::string state_marker(std::uint64_t index) { return std::string(checkpoint_at(index, 1).state.view()); }
  static std::string pack_marker(std::uint64_t number) { return pack_bytes(number).substr(100, 100); }

  TempFolder folder_{Medium::memory};
  const std::string data_ = folder_ / "data";
  const std::string other_ = folder_ / "other";
  std::unique_ptr<LmdbLogStore> store_ = open(data_);
  std::uint64_t last_ = 5;
};

TEST_F(LmdbErase, EntriesStatesAndPacksGoAlthoughASnapshotHasThem) {
  must_put(*store_->packs(), 3);
  grow_to(40);
  grow_to(50);
  ASSERT_TRUE(store_->read_snapshot(0, 0, 100).has_value());
  grow_to(60);
  remove_pack(*store_->packs(), 3);
  ASSERT_TRUE(store_->drop_before(Index{41}).has_value());
  store_->wait_for_background();
  const auto markers = {entry_marker(2), entry_marker(35), state_marker(40), state_marker(50), pack_marker(3)};
  for (const std::string& marker : markers) { ASSERT_THAT(files_with(data_, marker), Not(IsEmpty())); }
  ASSERT_TRUE(erases(*store_));
  for (const std::string& marker : markers) { EXPECT_THAT(files_with(data_, marker), IsEmpty()); }

  const auto follower = open(other_);
  install_pieces(*follower, pieces_of(*store_, 50'000));
  store_.reset();
  store_ = open(data_);
  for (const LmdbLogStore* store : {store_.get(), follower.get()}) {
    EXPECT_EQ(store->read(Index{41}, Index{60}, 1 << 20).value(), entries(41, 60, 1, 100));
    EXPECT_EQ(store->checkpoint(Index{50}).value().delta, checkpoint_at(50, 1).delta);
    EXPECT_EQ(store->checkpoint(Index{60}).value().state, checkpoint_at(60, 1).state);
  }
}

TEST_F(LmdbErase, ASnapshotWithNothingDroppedGoesOn) {
  const raft::Snapshot sent = store_->read_snapshot(0, 0, 100).value().snapshot;
  must_put(*store_->packs(), 3);
  ASSERT_TRUE(erases(*store_));
  EXPECT_EQ(store_->read_snapshot(sent.number, 100, 100).value().snapshot, sent);
}

TEST_F(LmdbErase, ACheckpointWhoseSaveFailedGoesToo) {
  ASSERT_TRUE(append_entries(*store_, {entry(++last_, 1, 100)}).has_value());
  {
    const FolderFlushFails fails;
    ASSERT_FALSE(store_->save(checkpoint_at(6, 1)).has_value());
  }
  ASSERT_THAT(files_with(data_, state_marker(6)), Not(IsEmpty()));
  grow_to(10);
  ASSERT_TRUE(erases(*store_));
  EXPECT_THAT(files_with(data_, state_marker(6)), IsEmpty());
}

TEST_F(LmdbErase, ItWaitsForWhoeverHoldsAPackOfThisGenerationOrTheLast) {
  const auto follower = open(other_);
  for (const bool is_installed : {false, true}) {
    PackFilePtr held = must_put(*follower->packs(), 3);
    is_installed ? install_pieces(*follower, pieces_of(*store_, 50'000)) : remove_pack(*follower->packs(), 3);
    EXPECT_TRUE(waits(*follower));
    EXPECT_EQ(bytes_of_pack(*held), pack_bytes(3));
    held.reset();
    ASSERT_TRUE(erases(*follower));
    EXPECT_THAT(files_with(other_, pack_marker(3)), IsEmpty());
  }
}

TEST_F(LmdbErase, AGenerationBeforeTheLastGoesInAnyCase) {
  const auto follower = open(other_);
  const PackFilePtr held = must_put(*follower->packs(), 3);
  for (int again = 0; again < 2; ++again) { install_pieces(*follower, pieces_of(*store_, 50'000)); }
  ASSERT_TRUE(erases(*follower));
  EXPECT_THAT(files_with(other_, pack_marker(3)), IsEmpty());
  EXPECT_EQ(open_pack(held).error().code, Errc::gone);
}

TEST_F(LmdbErase, AHalfReceivedSnapshotGoesOnceItIsOfNoUse) {
  must_put(*store_->packs(), 3);
  must_put(*store_->packs(), 4, 300'000);
  const auto pieces = pieces_of(*store_, 100'000);
  for (const bool is_abandoned : {true, false}) {
    const auto follower = open(other_, std::chrono::hours(is_abandoned ? 0 : 1));
    ASSERT_EQ(follower->receive(pieces[0]).value(), PieceAnswer::more);
    ASSERT_THAT(files_with(other_, pack_marker(3)), Not(IsEmpty()));
    if (!is_abandoned) {
      EXPECT_TRUE(waits(*follower));
      ASSERT_EQ(follower->receive(pieces[1]).value(), PieceAnswer::more);
      make_sendable(*follower);
    }
    ASSERT_TRUE(erases(*follower));
    EXPECT_THAT(files_with(other_, pack_marker(3)), IsEmpty());
    EXPECT_EQ(follower->receive(pieces[2]).value(), PieceAnswer::refused);
  }
}

TEST_F(LmdbErase, DamagedDataStaysUntilTheNodeHasCaughtUp) {
  store_.reset();
  ASSERT_TRUE(condemn_folder(data_, {Errc::damaged, "as asked for"}).has_value());
  store_ = open(data_);
  EXPECT_TRUE(waits(*store_));
  EXPECT_THAT(files_with(data_, entry_marker(2)), Not(IsEmpty()));
  ASSERT_TRUE(store_->create_cluster("c-7hq2", founding()).has_value());
  ASSERT_TRUE(store_->forget_damage().has_value());
  ASSERT_TRUE(erases(*store_));
  EXPECT_THAT(files_with(data_, entry_marker(2)), IsEmpty());
}

TEST_F(LmdbErase, AnIdleSnapshotLetsGoOfItsFilesInAPause) {
  store_.reset();
  store_ = open(data_, std::chrono::milliseconds(0));
  ASSERT_TRUE(store_->read_snapshot(0, 0, 100).has_value());
  ASSERT_TRUE(store_->drop_before(Index{6}).has_value());
  store_->wait_for_background();
  ASSERT_THAT(files_with(data_, entry_marker(2)), Not(IsEmpty()));
  ASSERT_TRUE(store_->tidy_up().has_value());
  store_->wait_for_background();
  EXPECT_THAT(files_with(data_, entry_marker(2)), IsEmpty());
}

TEST_F(LmdbErase, FAULTS42_ASnapshotLetsGoOfItsFilesForAWriteThatHasNoRoom) {
  ASSERT_TRUE(store_->read_snapshot(0, 0, 100).has_value());
  ASSERT_TRUE(store_->drop_before(Index{6}).has_value());
  store_->wait_for_background();
  ASSERT_THAT(files_with(data_, entry_marker(2)), Not(IsEmpty()));
  const FreeSpace none(0);
  const FileSizeLimit full(std::uint64_t{1} << 20U);
  ASSERT_EQ(store_->spare_bytes(), 0U);
  const std::vector large{entry(last_ + 1, 1, 12 << 20)};
  const std::size_t files = files_like(data_, "segment-", ".mdb").size();
  EXPECT_TRUE(is_soon([&] {
    EXPECT_EQ(append_entries(*store_, large).error().code, Errc::disk_full);
    return files_like(data_, "segment-", ".mdb").size() < files;
  }));
}

TEST_F(LmdbErase, AFileThatRollsEarlyKeepsOnlyWhatItUses) {
  grow_to(40);
  // Half a segment has the next file preallocated, and the one after this roll is that file.
  ASSERT_TRUE(append_entries(*store_, {entry(++last_, 1, 9 << 20)}).has_value());
  store_->wait_for_background();
  ASSERT_THAT(files_like(data_, "next.mdb", ""), Not(IsEmpty()));
  for (const std::uint64_t last : {42U, 80U, 81U}) { grow_to(last); }
  store_->wait_for_background();
  EXPECT_THAT(files_like(data_, "next.mdb", ""), IsEmpty());
  const std::vector<LogFile> files = store_->log_files();
  for (std::size_t number = 0; number < files.size(); ++number) {
    struct stat status{};
    ASSERT_EQ(stat(store_->segment_paths()[number].c_str(), &status), 0);
    EXPECT_LE(static_cast<std::uint64_t>(status.st_blocks) * 512, files[number].bytes + 65'536);
    if (files[number].first != Index{41}) { EXPECT_LT(files[number].bytes, 200'000U); }
  }
}

}  // namespace
}  // namespace weir::storage
