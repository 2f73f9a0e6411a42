// A failed read is no evidence until it has been repeated, and a copy that was set aside can be taken back (FAULTS 44;
// docs/design/log.md#damage).
#include "storage/quarantine.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "storage/file.hpp"
#include "storage/inspect.hpp"
#include "tests/storage/sample.hpp"
#include "tests/storage/unreadable.hpp"

namespace weir::storage {
namespace {

class Quarantined : public testing::Test {
 protected:
  Quarantined() {
    const auto store = must_open(data_);
    EXPECT_TRUE(store->create_cluster("c-1", founding()).has_value());
    EXPECT_TRUE(append_entries(*store, entries(2, 9, 1, 3'000)).has_value());
    incarnation_ = store->identity().incarnation;
    log_ = segment_file(data_);
  }
  [[nodiscard]] std::expected<std::unique_ptr<LmdbLogStore>, Error> open_member() const {
    return LmdbLogStore::open({.folder = data_, .node_name = "n1", .rejoin = true, .reread_pause = {}});
  }
  /// Returns the store of the empty generation.
  std::unique_ptr<LmdbLogStore> set_aside() {
    const UnreadableBytes unreadable(log_, 0, 1);
    return open_member().value();
  }
  void expect_own_data(const LmdbLogStore& store) const {
    EXPECT_EQ(store.identity().incarnation, incarnation_);
    EXPECT_EQ(store.read(raft::Index{2}, raft::Index{9}, SIZE_MAX).value(), entries(2, 9, 1, 3'000));
  }
  [[nodiscard]] Error garbled_read_error() const {
    return {.code = Errc::damaged, .text = "xyzzy", .path = log_, .is_failed_read = true};
  }
  [[nodiscard]] bool has(const std::string& name) const { return std::filesystem::exists(data_ + "/" + name); }

  TempFolder folder_{Medium::memory};
  const std::string data_ = folder_ / "data";
  std::string log_;
  std::uint64_t incarnation_ = 0;
};

TEST_F(Quarantined, AReadErrorThatPassesSetsNothingAside) {
  for (int times = 1; times <= kRereadsMax; ++times) {
    const UnreadableBytes unreadable(log_, 0, 1, times);
    expect_own_data(*open_member().value());
    EXPECT_FALSE(has("DAMAGED"));
  }
}

TEST_F(Quarantined, WrongBytesAreEvidenceAtOnce) {
  EXPECT_EQ(has_passed(data_, {.code = Errc::damaged, .text = log_ + ": " + kUnreadableText, .path = log_}), false);
}

TEST_F(Quarantined, AFailedReadIsRepeatedWhateverItsTextSays) {
  EXPECT_EQ(has_passed(data_, garbled_read_error(), {}), true);
  const UnreadableBytes unreadable(log_, 0, 1);
  EXPECT_EQ(has_passed(data_, garbled_read_error(), {}), false);
}

TEST_F(Quarantined, ACopyIsRefutableByItsFileAndNotByItsText) {
  ASSERT_TRUE(condemn_folder(data_, garbled_read_error()).has_value());
  EXPECT_TRUE(DataFolder::open(data_).value().damage().value().is_refutable());
  ASSERT_TRUE(std::filesystem::remove(data_ + "/DAMAGED"));
  ASSERT_TRUE(condemn_folder(data_, {Errc::damaged, log_ + ": differs from the majority's"}).has_value());
  EXPECT_FALSE(DataFolder::open(data_).value().damage().value().is_refutable());
}

TEST_F(Quarantined, TheMarkOfAnEarlierReleaseNamesItsFileInTheText) {
  const std::string why = log_ + ": " + kUnreadableText;
  write_file(data_ + "/DAMAGED", "gen-000001\ngen-000001\n" + why + "\n");
  const Damage damage = DataFolder::open(data_).value().damage().value();
  EXPECT_EQ(data_ + "/" + damage.file, log_);
  EXPECT_EQ(damage.why, why);
  expect_own_data(*must_open(data_));
}

TEST_F(Quarantined, ACopyIsTakenBackOnceItCanBeRead) {
  const Damage damage = set_aside()->loss().value();
  ASSERT_TRUE(damage.is_refutable());
  {
    const UnreadableBytes unreadable(log_, 0, 1);
    EXPECT_TRUE(verify_quarantined(data_, damage, "n1").error().is_failed_read);
  }
  ASSERT_TRUE(verify_quarantined(data_, damage, "n1").has_value());
  ASSERT_EQ(take_back_quarantined(data_), true);
  const auto store = open_member().value();
  expect_own_data(*store);
  EXPECT_TRUE(store->loss().value().is_taken_back());
  EXPECT_FALSE(has("gen-000002"));
  ASSERT_TRUE(store->forget_damage().has_value());
  store->wait_for_background();
  EXPECT_FALSE(has("DAMAGED"));
  expect_own_data(*store);
}

TEST_F(Quarantined, ACopyWithWrongBytesIsNotWhole) {
  const Damage damage = set_aside()->loss().value();
  poke(log_, read_file(log_).find(data_for(5, 1, 3'000)) + 10, "rot");
  const auto whole = verify_quarantined(data_, damage, "n1");
  ASSERT_FALSE(whole.has_value());
  EXPECT_EQ(whole.error().code, Errc::damaged);
}

TEST_F(Quarantined, ANodeThatHasJoinedAgainDoesNotGoBack) {
  ASSERT_TRUE(set_aside()->create_cluster("c-1", founding()).has_value());
  EXPECT_EQ(take_back_quarantined(data_), false);
  EXPECT_NE(open_member().value()->identity().incarnation, incarnation_);
}

TEST_F(Quarantined, ACopyThatWasSetAsideForItsContentIsNotTakenBack) {
  ASSERT_TRUE(condemn_folder(data_, {Errc::damaged, "this data folder is an older copy"}).has_value());
  EXPECT_FALSE(open_member().value()->loss().value().is_refutable());
  EXPECT_EQ(take_back_quarantined(data_), false);
}

TEST_F(Quarantined, AFailedReadDeletesNoSecondGeneration) {
  ASSERT_TRUE(set_aside()->create_cluster("c-1", founding()).has_value());
  {
    const UnreadableBytes unreadable(segment_file(data_), 0, 1);
    EXPECT_EQ(open_member().error().code, Errc::io);
  }
  EXPECT_EQ(open_member().value()->identity().cluster_id, "c-1");
  EXPECT_TRUE(has("gen-000001"));
}

TEST_F(Quarantined, ALoneNodeVerifiesItsDataAgainAtEachStart) {
  ASSERT_TRUE(condemn_folder(data_, garbled_read_error()).has_value());
  {
    const UnreadableBytes unreadable(log_, 0, 1);
    EXPECT_EQ(open_lmdb(data_).error().code, Errc::damaged);
  }
  expect_own_data(*must_open(data_));
}

TEST_F(Quarantined, ACopyOfAnotherClusterIsSavedInPlaceOfDeleted) {
  const auto store = set_aside();
  ASSERT_TRUE(store->create_cluster("c-2", founding()).has_value());
  const std::string saved = store->forget_damage().value().value();
  store->wait_for_background();
  expect_own_data(*must_open(saved));
}

TEST_F(Quarantined, BothCopiesAreListedWithTheirEnds) {
  ASSERT_TRUE(set_aside()->create_cluster("c-1", founding()).has_value());
  const std::vector<StoredCopy> copies = copies_in(data_).value();
  ASSERT_EQ(copies.size(), 2U);
  EXPECT_EQ(copies[0].end.value().index, raft::Index{1});
  EXPECT_EQ(copies[1].end.value().index, raft::Index{9});
  EXPECT_THAT(copies[1].why_set_aside, testing::HasSubstr(kUnreadableText));
}

TEST(DiskErrors, AreNoMistakesOfTheSetup) {
  for (const int code : {EROFS, EIO, ESTALE, EMFILE, ENOMEM}) {
    EXPECT_EQ(failure_code("data", "list", {code, std::generic_category()}).error().code, Errc::io) << code;
  }
}

}  // namespace
}  // namespace weir::storage
