// Small appends that wait in the journal (docs/design/log.md#the-journal). power_cut_test.cpp cuts the power on them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "storage/inspect.hpp"
#include "tests/storage/disk_recorder.hpp"
#include "tests/storage/flush_hook.hpp"
#include "tests/storage/sample.hpp"

namespace weir::storage {
namespace {

using raft::Index;
using testing::Contains;
using testing::HasSubstr;

class JournalTest : public testing::Test {
 protected:
  static constexpr std::size_t kSize = 200;
  /// So many small appends go into the tree before the journal takes any.
  static constexpr std::uint64_t kBefore = 8;

  /// Its journal has 32 pages of 4 KiB.
  static LmdbLogStore::Options options(const std::string& folder, Durability durability = Durability::one_flush) {
    return {.folder = folder, .node_name = "n1", .segment_bytes = std::uint64_t{2} << 20U, .durability = durability};
  }
  /// One entry in each call.
  void append_to(std::uint64_t last, std::uint64_t term = 1, std::size_t size = kSize) {
    while (log_.size() < last) {
      log_.push_back(entry(log_.size() + 1, term, size));
      const auto done = append_one(*store_, {hard_state(term), std::nullopt, {&log_.back(), 1}});
      ASSERT_TRUE(done.has_value()) << done.error().text;
    }
  }
  /// What a process would leave that is killed now.
  std::string killed() {
    store_->wait_for_background();
    const std::string copy = folder_ / ("killed-" + std::to_string(++copies_));
    std::filesystem::copy(data_, copy, std::filesystem::copy_options::recursive);
    return copy;
  }
  static std::vector<std::string> dump_of(const std::string& folder) {
    std::vector<std::string> lines;
    EXPECT_TRUE(dump_folder(folder, [&](const std::string& line) { lines.push_back(line); }).has_value());
    return lines;
  }
  static std::ptrdiff_t chunks_outside_tree(const std::string& folder) {
    return std::ranges::count_if(dump_of(folder), [](const auto& line) { return line.ends_with("not in the tree"); });
  }
  /// The first entry that is in the journal is number 0.
  static void damage_in_journal(const std::string& folder, std::uint64_t number) {
    const std::string path = segment_file(folder);
    poke(path, read_file(path).rfind(data_for(kBefore + 1 + number, 1, kSize)), "!!");
  }

  TempFolder folder_{Medium::memory};
  const std::string data_ = folder_ / "data";
  std::unique_ptr<LmdbLogStore> store_ = LmdbLogStore::open(options(data_)).value();
  std::vector<raft::Entry> log_;
  int copies_ = 0;
};

TEST_F(JournalTest, ASmallAppendWritesOnePageAndFlushesOnce) {
  append_to(kBefore + 1);
  store_->wait_for_background();
  DiskRecorder recorder(data_);
  append_to(kBefore + 2);
  const auto ops = recorder.stop();
  ASSERT_EQ(ops.size(), 2U);
  EXPECT_EQ(ops[0].bytes.size(), static_cast<std::size_t>(getpagesize()));
  EXPECT_EQ(ops[1].kind, DiskOp::Kind::flush);
}

TEST_F(JournalTest, ReadsDoNotShowWhereTheTreeEnds) {
  append_to(20);
  ASSERT_EQ(chunks_outside_tree(killed()), 12);
  for (std::uint64_t first = 1; first <= 20; ++first) {
    for (std::uint64_t last = first; last <= 21; ++last) {
      const auto wanted = entries(first, std::min<std::uint64_t>(last, 20), 1, kSize);
      ASSERT_EQ(store_->read(Index{first}, Index{last}, SIZE_MAX).value(), wanted) << first << ".." << last;
      ASSERT_EQ(store_->read(Index{first}, Index{99}, (last - first) * kSize + 1).value(), wanted);
    }
  }
}

TEST_F(JournalTest, ItsEntriesCountAsLogAndShareAChunkInTheTree) {
  append_to(kBefore);
  const std::uint64_t before = store_->log_bytes();
  append_to(kBefore + 32);
  EXPECT_EQ(store_->log_bytes(), before + 32 * record_size(kSize));
  append_to(kBefore + 33);
  EXPECT_THAT(dump_of(killed()), Contains(HasSubstr("chunk  9..40  sequence 40 ")));
  EXPECT_EQ(read_all(*store_), log_);
}

TEST_F(JournalTest, AfterAKillItIsCommittedWhereItIs) {
  for (const std::uint64_t last : {9U, 40U, 41U, 90U}) {
    append_to(last);
    const std::string copy = killed();
    ASSERT_GT(chunks_outside_tree(copy), 0);
    EXPECT_EQ(read_all(*LmdbLogStore::open(options(copy)).value()), log_) << last;
    EXPECT_EQ(segment_files(copy).size(), 1U) << "a start needs no room on the disk";
    EXPECT_EQ(chunks_outside_tree(copy), 0);
  }
}

TEST_F(JournalTest, APauseOrAnEndEmptiesIt) {
  append_to(20);
  ASSERT_TRUE(store_->tidy_up().has_value());
  append_to(21);
  EXPECT_EQ(chunks_outside_tree(killed()), 0) << "an event now and then goes into the tree";
  append_to(40);
  store_.reset();
  EXPECT_EQ(chunks_outside_tree(data_), 0);
  EXPECT_EQ(read_all(*LmdbLogStore::open(options(data_)).value()), log_);
}

TEST_F(JournalTest, OnlyOneFlushHasOne) {
  for (const Durability durability : {Durability::two_flushes, Durability::os}) {
    store_.reset();
    store_ = LmdbLogStore::open(options(data_, durability)).value();
    append_to(log_.size() + 20);
    EXPECT_EQ(chunks_outside_tree(killed()), 0) << to_string(durability);
  }
}

TEST_F(JournalTest, WhatIsTruncatedThereDoesNotReturn) {
  for (const std::uint64_t cut : {kBefore + 1, kBefore + 5}) {
    append_to(30);
    ASSERT_TRUE(append_one(*store_, {std::nullopt, Index{cut}, {}}).has_value());
    log_.resize(cut - 1);
    EXPECT_EQ(read_all(*store_), log_);
    EXPECT_EQ(read_all(*LmdbLogStore::open(options(killed())).value()), log_) << cut;
  }
}

TEST_F(JournalTest, FilesRollAndKeepTheirSize) {
  append_to(700, 1, 7'000);
  EXPECT_EQ(segment_files(data_).size(), 3U);
  for (const std::string& path : segment_files(data_)) {
    EXPECT_LE(std::filesystem::file_size(path), options(data_).segment_bytes);
  }
  EXPECT_EQ(read_all(*store_), log_);
  EXPECT_EQ(read_all(*LmdbLogStore::open(options(killed())).value()), log_);
}

TEST_F(JournalTest, FAULTS44_AChunkThatIsMissingBeforeOthersIsDamage) {
  append_to(kBefore + 5);
  for (std::uint64_t number = 0; number < 4; ++number) {
    const std::string copy = killed();
    damage_in_journal(copy, number);
    const auto opened = LmdbLogStore::open(options(copy));
    ASSERT_FALSE(opened.has_value()) << number;
    EXPECT_EQ(opened.error().code, Errc::damaged);
    EXPECT_THAT(opened.error().text, HasSubstr("entry " + std::to_string(kBefore + 1 + number) + " is missing"));
  }
}

TEST_F(JournalTest, FAULTS47_ALastChunkThatIsTornWasNeverAcknowledged) {
  append_to(kBefore + 5);
  const std::string copy = killed();
  damage_in_journal(copy, 4);
  log_.pop_back();
  EXPECT_EQ(read_all(*LmdbLogStore::open(options(copy)).value()), log_);
}

TEST_F(JournalTest, FAULTS41_AfterAFailedFlushNothingIsWrittenAgain) {
  append_to(20);
  store_->wait_for_background();
  {
    const FlushHook hook([](int) { return EIO; });
    EXPECT_EQ(append_entries(*store_, entries(21, 21, 1)).error().code, Errc::io);
  }
  EXPECT_EQ(read_all(*store_), log_);
  DiskRecorder recorder(data_);
  EXPECT_FALSE(store_->tidy_up().has_value());
  EXPECT_FALSE(append_entries(*store_, entries(21, 21, 1)).has_value());
  store_.reset();
  EXPECT_TRUE(recorder.stop().empty());
}

// The process died after the commit of a journal, and before its meta page was flushed.
TEST_F(JournalTest, AStartFlushesTheTreeBeforeAnythingOverwritesTheJournal) {
  append_to(20);
  store_.reset();
  std::vector<std::string> flushed;
  const FlushHook hook([&](int file) {
    flushed.push_back(std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(file)).filename());
    return 0;
  });
  store_ = LmdbLogStore::open(options(data_)).value();
  EXPECT_THAT(flushed, Contains(std::filesystem::path(segment_file(data_)).filename().string()));
}

TEST_F(JournalTest, AReaderSeesEveryEntryWhileJournalsAreCommitted) {
  std::atomic<std::uint64_t> appended = 0;
  const std::jthread reader([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const std::uint64_t last = appended;
      const std::uint64_t first = last > 40 ? last - 40 : 1;
      ASSERT_EQ(store_->read(Index{first}, Index{last}, SIZE_MAX).value(), entries(first, last, 1, kSize));
    }
  });
  for (std::uint64_t last = 1; last <= 2'000; ++last) {
    append_to(last);
    appended = last;
  }
}

}  // namespace
}  // namespace weir::storage
