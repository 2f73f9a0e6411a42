// What every LogStore must do with packs: the same cases against the real one and the simulator's.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "tests/storage/log_store_backends.hpp"
#include "tests/storage/sample_packs.hpp"

namespace weir::storage {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Key;

template <class Backend>
class PackContract : public LogStoreContract<Backend> {
 protected:
  PackStore& packs() { return *this->store_->packs(); }
  IdRuns index(std::span<const IndexedPack> given, OldKeys old_keys) {
    keys_.read.clear();
    const auto runs = packs().index(given, keys_.keys_of(), old_keys);
    EXPECT_TRUE(runs.has_value()) << runs.error().text;
    EXPECT_TRUE(keys_.are_in(runs.value_or(IdRuns{}), given));
    return runs.value_or(IdRuns{});
  }
  std::unique_ptr<LogStore> open_follower() { return follower_backend_.open().value(); }

  Backend follower_backend_;
  SampleKeys keys_;
};

using PackBackends = testing::Types<LmdbChainBackend, SimBackend>;
TYPED_TEST_SUITE(PackContract, PackBackends, BackendNames);

TYPED_TEST(PackContract, WhatWasPutComesBackInOrder) {
  for (const std::uint64_t number : {30U, 7U, 100U}) { must_put(this->packs(), number, number * 30'000); }
  for (int start = 0; start < 2; ++start) {
    const auto files = this->packs().files();
    ASSERT_EQ(files.size(), 3U);
    EXPECT_TRUE(std::ranges::is_sorted(files, {}, &PackFile::number));
    EXPECT_EQ(this->packs().bytes(), files[0]->size() + files[1]->size() + files[2]->size());
    for (const PackFilePtr& file : files) {
      EXPECT_TRUE(bytes_of_pack(*file) == pack_bytes(file->number(), file->number() * 30'000));
      EXPECT_EQ(this->packs().find(file->number()), file);
      EXPECT_EQ(open_pack(file).value().trailer().name.number, file->number());
    }
    std::string beyond(2, '\0');
    EXPECT_EQ(files[0]->read_at(files[0]->size() - 1, beyond).error().code, Errc::damaged);
    EXPECT_EQ(this->packs().find(8), nullptr);
    this->reopen();
  }
}

TYPED_TEST(PackContract, BytesThatAreNotThePackChangeNothing) {
  must_put(this->packs(), 7);
  std::string flipped = pack_bytes(7, 300, 1);
  flipped[100] = static_cast<char>(flipped[100] ^ 1);
  for (const std::string& bytes : {flipped, flipped.substr(0, 200), std::string(), pack_bytes(8)}) {
    const auto put = this->packs().put(7, bytes);
    ASSERT_FALSE(put.has_value());
    EXPECT_EQ(put.error().code, Errc::damaged);
  }
  EXPECT_EQ(contents_of(*this->store_), (PackContents{{7, pack_bytes(7)}}));
  this->reopen();
  EXPECT_EQ(contents_of(*this->store_), (PackContents{{7, pack_bytes(7)}}));
}

TYPED_TEST(PackContract, ACopyThatIsHeldStaysReadable) {
  const PackFilePtr replaced = must_put(this->packs(), 7);
  const PackFilePtr removed = must_put(this->packs(), 7, 300, 1);
  remove_pack(this->packs(), 7);
  remove_pack(this->packs(), 8);
  EXPECT_THAT(this->packs().files(), IsEmpty());
  EXPECT_EQ(this->packs().bytes(), 0U);
  must_put(this->packs(), 7, 300, 2);
  EXPECT_EQ(bytes_of_pack(*replaced), pack_bytes(7));
  EXPECT_EQ(bytes_of_pack(*removed), pack_bytes(7, 300, 1));
  this->reopen();
  EXPECT_EQ(contents_of(*this->store_), (PackContents{{7, pack_bytes(7, 300, 2)}}));
}

TYPED_TEST(PackContract, OnlyPacksBehindTheRunsAreRead) {
  std::vector given{this->keys_.pack(1, 5, 10), this->keys_.pack(2, 5, 10)};
  this->index(given, OldKeys::renew);
  EXPECT_THAT(this->keys_.read, ElementsAre(1, 2));
  for (std::uint64_t number = 3; number < 25; ++number) {
    given.push_back(this->keys_.pack(number, number * 100, number * 100 + 9));
    EXPECT_LE(this->index(given, number % 2 == 0 ? OldKeys::keep : OldKeys::renew).size(), 4U);
    EXPECT_THAT(this->keys_.read, ElementsAre(number));
  }
  this->reopen();
  this->index(given, OldKeys::renew);
  EXPECT_THAT(this->keys_.read, IsEmpty());
  EXPECT_THAT(this->store_->id_runs(), IsEmpty());
}

TYPED_TEST(PackContract, KeysGoOnlyWhenTheyMayAndMostAreUnused) {
  const auto all = this->keys_.packs(10);
  this->index(all, OldKeys::keep);
  EXPECT_TRUE(this->keys_.are_in(this->index({}, OldKeys::keep), all));
  EXPECT_EQ(keys_in(this->index(std::span(all).last(5), OldKeys::renew)), 100U);
  EXPECT_EQ(keys_in(this->index(std::span(all).subspan(2, 4), OldKeys::renew)), 40U);
  this->reopen();
  // The new runs do not claim the packs behind them.
  this->index(std::span(all).subspan(2), OldKeys::keep);
  EXPECT_THAT(this->keys_.read, ElementsAre(7, 8, 9, 10));
  EXPECT_THAT(this->index({}, OldKeys::renew), IsEmpty());
  this->reopen();
  EXPECT_THAT(this->index({}, OldKeys::keep), IsEmpty());
}

TYPED_TEST(PackContract, ThePacksOfAForgottenRunAreReadAgain) {
  const auto all = this->keys_.packs(4);
  this->index(std::span(all).first(1), OldKeys::keep);
  const IdRuns before = this->index(all, OldKeys::keep);

  this->packs().forget_runs_behind(all[1].last_index);

  EXPECT_TRUE(this->keys_.are_in(before, all));
  this->reopen();
  this->index(std::span(all).first(3), OldKeys::keep);
  EXPECT_THAT(this->keys_.read, ElementsAre(2, 3));
  this->packs().forget_runs_behind(all[2].last_index);
  this->index(all, OldKeys::keep);
  EXPECT_THAT(this->keys_.read, ElementsAre(4));
}

TYPED_TEST(PackContract, APackThatCannotBeReadLeavesNoRunThatClaimsIt) {
  const auto all = this->keys_.packs(4);
  const IdRuns before = this->index(std::span(all).first(1), OldKeys::keep);
  this->keys_.unreadable = 3;
  EXPECT_EQ(this->packs().index(all, this->keys_.keys_of(), OldKeys::keep).error().code, Errc::damaged);
  EXPECT_TRUE(this->keys_.are_in(before, std::span(all).first(1)));
  this->keys_.unreadable = 0;
  this->reopen();
  this->index(all, OldKeys::keep);
}

TYPED_TEST(PackContract, TheKeyOfATopicStandsInARunForEachOfItsPacks) {
  const auto all = this->keys_.packs(30'000, 2);
  IdRuns runs;
  for (std::size_t count = 5'000; count <= all.size(); count += 5'000) {
    runs = this->packs().index(std::span(all).first(count), this->keys_.keys_of(), OldKeys::renew).value();
  }
  auto found = find_ids(runs, {SampleKeys::kTopicKey}).value();
  std::ranges::sort(found);
  EXPECT_TRUE(std::ranges::equal(
      found, all, {}, [](const KeyedPlace& key) { return key.place.log_index; }, &IndexedPack::last_index));
}

TYPED_TEST(PackContract, ASnapshotBringsItsPacksInPlaceOfOthers) {
  make_sendable(*this->store_);
  for (const std::uint64_t number : {3U, 4U, 9U}) { must_put(this->packs(), number, number * 70'000); }
  remove_pack(this->packs(), 4);
  auto follower = this->open_follower();
  const std::shared_ptr<PackStore> old_store = follower->packs();
  const PackFilePtr held = must_put(*old_store, 2);
  const auto given = this->keys_.packs(1);
  ASSERT_TRUE(old_store->index(given, this->keys_.keys_of(), OldKeys::keep).has_value());

  install_pieces(*follower, pieces_of(*this->store_, 50'000));
  EXPECT_THAT(contents_of(*follower), ElementsAre(Key(3), Key(9)));
  EXPECT_EQ(old_store->put(5, pack_bytes(5)).error().code, Errc::gone);
  EXPECT_EQ(old_store->index(given, this->keys_.keys_of(), OldKeys::keep).error().code, Errc::gone);
  EXPECT_EQ(bytes_of_pack(*held), pack_bytes(2));
  EXPECT_THAT(follower->packs()->index({}, this->keys_.keys_of(), OldKeys::keep).value(), IsEmpty());
  follower.reset();
  EXPECT_TRUE(contents_of(*this->open_follower()) == contents_of(*this->store_));
}

TYPED_TEST(PackContract, ASnapshotHasAnotherNumberWithOtherPacks) {
  make_sendable(*this->store_);
  const auto newest = [this] { return this->store_->read_snapshot(0, 0, 100).value().snapshot.number; };
  std::set<std::uint64_t> numbers{newest()};
  for (const std::uint64_t version : {0U, 1U}) {
    must_put(this->packs(), 3, 300, version);
    EXPECT_TRUE(numbers.insert(newest()).second);
  }
  const std::uint64_t before = newest();
  this->reopen();
  EXPECT_EQ(newest(), before);
}

TYPED_TEST(PackContract, ASnapshotInFlightKeepsItsPacksAndOneThatBeginsAgainDoesNot) {
  make_sendable(*this->store_);
  must_put(this->packs(), 3, 200'000);
  const auto pieces = pieces_of(*this->store_, 50'000);
  remove_pack(this->packs(), 3);
  for (const auto& piece : std::span(pieces).subspan(1)) {
    EXPECT_TRUE(this->store_->read_snapshot(piece.snapshot.number, piece.offset, 50'000).value().data == piece.data);
  }
  const raft::Snapshot& sent = pieces.front().snapshot;
  EXPECT_LT(this->store_->read_snapshot(sent.number, 0, 100).value().snapshot.size, sent.size - 200'000);
}

TYPED_TEST(PackContract, WhatIsErasedIsNeitherSentNorBackAfterACrash) {
  make_sendable(*this->store_);
  must_put(this->packs(), 3, 200'000);
  const raft::Snapshot sent = this->store_->read_snapshot(0, 0, 100).value().snapshot;
  remove_pack(this->packs(), 3);
  ASSERT_TRUE(is_soon([this] { return this->store_->erase_dropped().value(); }));
  const SnapshotData next = this->store_->read_snapshot(sent.number, 100, 100).value();
  EXPECT_NE(next.snapshot.number, sent.number);
  EXPECT_EQ(next.offset, 0U);
  this->reopen();
  EXPECT_THAT(this->packs().files(), IsEmpty());
}

TYPED_TEST(PackContract, RunsOfTheLogsIdsGoWithItsEntriesAndThoseOfPacksStay) {
  make_sendable(*this->store_);
  const auto given = this->keys_.packs(1);
  this->index(given, OldKeys::keep);
  const IdsOf one_id = [](const Checkpoint&, std::vector<KeyedPlace>& ids) {
    ids.push_back({IdKey{1}, {raft::Index{2}, 0}});
    return std::expected<void, std::string>();
  };
  ASSERT_EQ(keys_in(this->store_->move_ids(raft::Index{5}, one_id).value()), 1U);
  this->reopen();
  EXPECT_EQ(keys_in(this->store_->id_runs()), 1U);
  ASSERT_TRUE(this->store_->drop_before(raft::Index{6}).has_value());
  EXPECT_THAT(this->store_->id_runs(), IsEmpty());
  this->reopen();
  EXPECT_EQ(keys_in(this->index(given, OldKeys::keep)), 10U);
  EXPECT_THAT(this->keys_.read, IsEmpty());
}

TEST(SimPacks, HaveTheFaultsThatAreAskedFor) {
  sim::SimDisk disk("n1", 77);
  auto store = sim::SimLogStore::open(disk, "n1").value();
  make_sendable(*store);
  disk.fail_next_pack(Errc::disk_full);
  EXPECT_EQ(store->packs()->put(3, pack_bytes(3)).error().code, Errc::disk_full);
  const PackFilePtr file = must_put(*store->packs(), 3);
  ASSERT_TRUE(disk.flip_bit_of_pack(3, 50));
  EXPECT_EQ(check_pack(open_pack(file).value()).error().code, Errc::damaged);
  EXPECT_EQ(store->read_snapshot(0, 0, 100).error().code, Errc::gone);
  must_put(*store->packs(), 3);
  EXPECT_TRUE(store->read_snapshot(0, 0, 100).has_value());
  remove_pack(*store->packs(), 3);
  store.reset();
  EXPECT_THAT(contents_of(*sim::SimLogStore::open(disk, "n1").value()), ElementsAre(Key(3)));
}

}  // namespace
}  // namespace weir::storage
