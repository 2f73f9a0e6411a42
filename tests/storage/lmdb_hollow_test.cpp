// Files of the log with hollow entries, which older releases made by rewriting: they are opened, read, sealed,
// scrubbed, sent and checked (FAULTS 44, 46).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <thread>

#include "storage/inspect.hpp"
#include "storage/scrub.hpp"
#include "tests/storage/hollow_files.hpp"
#include "tests/storage/sample.hpp"

namespace weir::storage {
namespace {

using raft::Index;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr std::size_t kRewrittenBytes = 40'000;
constexpr std::uint64_t kLast = 120;

class LmdbHollow : public testing::Test {
 protected:
  LmdbHollow() {
    reopen();
    for (std::uint64_t index = 1; index <= kLast; ++index) {
      log_.push_back(entry(index, 1, kRewrittenBytes));
      EXPECT_TRUE(append_one(*store_, {hard_state(1), std::nullopt, {&log_.back(), 1}}).has_value());
    }
    files_ = store_->log_files();
    EXPECT_GE(files_.size(), 4U);
    // As far as the third of them: a truncation may begin right behind it.
    EXPECT_TRUE(store_->save(checkpoint_at(files_[2].end.value - 1, 1)).has_value());
  }
  LmdbLogStore::Options options(const std::string& folder) const {
    return {.folder = folder, .node_name = "n1", .segment_bytes = std::uint64_t{1} << 20U};
  }
  void reopen() {
    store_.reset();
    auto opened = LmdbLogStore::open(options(data_));
    ASSERT_TRUE(opened.has_value()) << opened.error().text;
    store_ = *std::move(opened);
  }
  /// Every tenth entry of the file stays.
  void rewrite(std::size_t number) {
    store_.reset();
    make_hollow(data_, number, log_, [](Index index) { return index.value % 10 == 0; });
    reopen();
  }
  [[nodiscard]] std::string path_of(std::size_t number) const { return store_->segment_paths()[number]; }
  /// Replaces the log by the snapshot of a store that has the same log.
  void install_snapshot() {
    const std::string sender = folder_ / "sender";
    std::filesystem::copy(data_, sender, std::filesystem::copy_options::recursive);
    auto opened = LmdbLogStore::open(options(sender));
    ASSERT_TRUE(opened.has_value()) << opened.error().text;
    const auto pieces = pieces_of(**opened, 100'000);
    ASSERT_FALSE(pieces.empty());
    for (const auto& piece : pieces) { ASSERT_TRUE(store_->receive(piece).has_value()); }
    LogWrite write{.hard_state = hard_state(1), .truncate_from = {}, .entries = {}};
    write.install = pieces.front().snapshot;
    ASSERT_TRUE(append_one(*store_, write).has_value());
    log_.resize(pieces.front().snapshot.index.value);
    store_->wait_for_background();
    std::filesystem::remove_all(sender);
  }
  [[nodiscard]] std::vector<std::string> lines_of(std::expected<void, Error> (*look)(const std::string&,
                                                                                     const LinePrinter&)) {
    store_.reset();
    std::vector<std::string> lines;
    const auto looked = look(data_, [&lines](const std::string& line) { lines.push_back(line); });
    if (!looked) { lines.push_back("ERROR " + looked.error().text); }
    return lines;
  }

  TempFolder folder_{Medium::memory};
  const std::string data_ = folder_ / "data";
  std::unique_ptr<LmdbLogStore> store_;
  std::vector<raft::Entry> log_;
  std::vector<LogFile> files_;
};

TEST_F(LmdbHollow, IsReadWithAndWithoutItsSeal) {
  ASSERT_EQ(store_->hollow_to(), Index{});
  rewrite(1);
  EXPECT_EQ(read_all(*store_), log_);
  EXPECT_TRUE(std::filesystem::exists(path_of(1) + ".seal")) << "the start has read all of it";
  EXPECT_LT(store_->log_files()[1].bytes, files_[1].bytes / 4);
  reopen();
  EXPECT_EQ(read_all(*store_), log_);
  EXPECT_EQ(store_->hollow_to(), files_[1].end.prev());
}

TEST_F(LmdbHollow, ManyHollowEntriesAreReadInParts) {
  rewrite(0);
  EXPECT_EQ(store_->read(Index{2}, Index{kLast}, 1)->size(), 1U);
  EXPECT_EQ(store_->read(Index{2}, Index{kLast}, kHollowBytes + 1)->size(), 2U);
}

TEST_F(LmdbHollow, ASnapshotOfItIsReceivedWhole) {
  rewrite(0);
  rewrite(2);
  install_snapshot();
  for (int start = 0; start < 2; ++start) {
    EXPECT_EQ(read_all(*store_), log_);
    EXPECT_EQ(store_->hollow_to(), files_[2].end.prev());
    reopen();
  }
}

TEST_F(LmdbHollow, CheckAndDumpUnderstandIt) {
  rewrite(0);
  rewrite(1);
  const auto checked = lines_of(check_folder);
  EXPECT_THAT(checked.back(), HasSubstr("entries 1..120  terms in 1 runs  whole"));
  EXPECT_THAT(checked, Not(Contains(HasSubstr("DAMAGED"))));
  const auto dumped = lines_of(dump_folder);
  EXPECT_THAT(dumped, Contains(HasSubstr("HOLLOW  data 0")));
  EXPECT_THAT(dumped, Contains(HasSubstr("rewritten to index " + std::to_string(files_[1].end.value - 1))));
}

TEST_F(LmdbHollow, ATruncationRightBehindItGoesOnWithTheOriginalChain) {
  rewrite(2);
  const std::uint64_t from = files_[2].end.value;
  const auto other = entries(from, from + 2, 2, 700);
  ASSERT_TRUE(append_one(*store_, {hard_state(2), Index{from}, other}).has_value());
  log_.resize(from - 1);
  log_.insert(log_.end(), other.begin(), other.end());
  EXPECT_EQ(read_all(*store_), log_);
  reopen();
  EXPECT_EQ(read_all(*store_), log_);
  EXPECT_THAT(lines_of(check_folder).back(), HasSubstr("whole"));
}

TEST_F(LmdbHollow, FAULTS44_DamageBehindTheSealIsFoundByReadsAndByCheck) {
  rewrite(1);
  store_->wait_for_background();
  const std::string path = path_of(1);
  const std::uint64_t kept = (files_[1].first.value + 9) / 10 * 10;
  const std::size_t place = read_file(path).find(data_for(kept, 1, kRewrittenBytes));
  ASSERT_NE(place, std::string::npos);
  poke(path, place + 100, "rot");
  reopen();
  const auto read = store_->read(Index{kept}, Index{kept}, 1);
  ASSERT_FALSE(read.has_value());
  EXPECT_EQ(read.error().code, Errc::damaged);
  EXPECT_THAT(lines_of(check_folder), Contains(HasSubstr("ERROR " + path)));
}

// Without its seal the file is read as a whole: no flipped bit makes of it another log.
TEST_F(LmdbHollow, FAULTS44_NoFlippedBitChangesWhatIsRead) {
  rewrite(1);
  const std::string path = path_of(1);
  store_.reset();
  std::filesystem::remove(path + ".seal");
  const std::string whole = read_file(path);
  std::mt19937_64 random{test_seed()};
  std::size_t damaged = 0;
  // A bit may lie in unused space, so some seeds need more rounds to do enough damage.
  for (std::size_t round = 0; round < 60 || (damaged <= 30 && round < 120); ++round) {
    std::string rotten = whole;
    // The head, the tree and the first chunk's beginning are in the first pages.
    const std::size_t at = random() % (round % 2 == 0 ? std::min<std::size_t>(whole.size(), 32'768) : whole.size());
    rotten[at] = static_cast<char>(rotten[at] ^ static_cast<char>(1U << (random() % 8)));
    write_file(path, rotten);
    const int status = status_of_child([&] {
      auto opened = LmdbLogStore::open(options(data_));
      if (!opened) {
        EXPECT_EQ(opened.error().code, Errc::damaged) << at << ": " << opened.error().text;
        return _exit(2);
      }
      EXPECT_EQ(read_all(**opened), log_) << at;
    });
    std::filesystem::remove(path + ".seal");
    ASSERT_TRUE(status == 0 || status == 2 << 8) << "byte " << at << ", status " << status;
    damaged += status == 0 ? 0 : 1;
  }
  EXPECT_GT(damaged, 30U);
  write_file(path, whole);
  reopen();
  EXPECT_EQ(read_all(*store_), log_);
}

TEST_F(LmdbHollow, FAULTS46_AFileThatWasBeingRewrittenGoesWithTheNextStart) {
  std::filesystem::copy(path_of(1), generation_of(data_) + "/rewrite.mdb");
  reopen();
  EXPECT_THAT(files_like(data_, "rewrite", ""), IsEmpty());
  EXPECT_EQ(read_all(*store_), log_);
}

TEST_F(LmdbHollow, TheScrubSealsItAndFindsNothingWrong) {
  rewrite(1);
  const std::string sealed = read_file(path_of(1) + ".seal");
  std::filesystem::remove(path_of(1) + ".seal");
  const Scrub scrub(*store_, {.bytes_per_s = 1 << 30, .seal_bytes_per_s = 0, .poll = std::chrono::milliseconds(1)},
                    {.damaged = [](const Error& error) { ADD_FAILURE() << error.text; }});
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (scrub.passes() == 0 && std::chrono::steady_clock::now() < end) { std::this_thread::yield(); }
  EXPECT_EQ(scrub.passes(), 1U);
  EXPECT_EQ(read_file(path_of(1) + ".seal"), sealed);
}

}  // namespace
}  // namespace weir::storage
