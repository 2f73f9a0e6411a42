// Reading some rows of an LMDB file without LMDB.
#include "storage/lmdb/page_file.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "storage/lmdb/env.hpp"
#include "storage/schema.hpp"
#include "tests/storage/sample.hpp"

namespace weir::storage {
namespace {

class ReadRows : public testing::Test {
 protected:
  using Rows = std::vector<std::pair<std::string, std::string>>;
  static constexpr std::uint64_t kKeysMax = 20'000;

  /// Long keys make a deep tree of few rows.
  static std::string key_of(std::uint64_t number) { return segment_key(raft::Index{number}) + std::string(200, 'k'); }

  /// Cuts off the end, as a truncation does, and puts rows anywhere. Some values fit into a page, and some do not.
  void change(std::size_t count) {
    ASSERT_TRUE(env_.reserve(count * 16'384).has_value());
    auto txn = WriteTxn::begin(env_).value();
    const std::string end = key_of(kKeysMax - (random_() % (kKeysMax / 2)));
    ASSERT_TRUE(txn.erase_from(end).has_value());
    model_.erase(model_.lower_bound(end), model_.end());
    for (std::size_t i = 0; i < count; ++i) {
      const std::string key = key_of(1 + (random_() % kKeysMax));
      model_[key] = std::string(random_() % (i % 8 == 0 ? 9'000 : 500), static_cast<char>(random_()));
      ASSERT_TRUE(txn.put(key, model_[key]).has_value());
    }
    ASSERT_TRUE(txn.commit().has_value());
  }

  [[nodiscard]] std::expected<Rows, Error> read(const std::string& from, std::size_t count, std::uint64_t used) const {
    Rows rows;
    const auto keep = [&](std::string_view key, const raft::Bytes& value) {
      rows.emplace_back(key, value.view());
      return rows.size() < count;
    };
    const auto done = read_rows(File::open(env_.path(), O_RDONLY).value(), used, from, keep);
    if (!done) { return std::unexpected(done.error()); }
    return rows;
  }

  [[nodiscard]] Rows expected(const std::string& from, std::size_t count) const {
    auto row = model_.upper_bound(from);
    if (row != model_.begin()) { --row; }
    Rows rows;
    for (; row != model_.end() && rows.size() < count; ++row) { rows.emplace_back(*row); }
    return rows;
  }

  const TempFolder folder_;
  Env env_ = Env::open({.path = folder_ / "table.mdb", .map_bytes = 1U << 28U, .flush = Flush::none}).value();
  std::mt19937_64 random_{test_seed()};
  std::map<std::string, std::string> model_;
};

TEST_F(ReadRows, GivesWhatLmdbHasStoredFromAnyKey) {
  EXPECT_EQ(read(key_of(1), 1, env_.used_bytes()).value(), Rows());
  for (const std::size_t count : {1U, 10U, 100U, 2'000U, 300U, 1U}) {
    change(count);
    EXPECT_TRUE(read(key_of(0), SIZE_MAX, env_.used_bytes()).value() == expected(key_of(0), SIZE_MAX)) << count;
    for (int i = 0; i < 200; ++i) {
      const std::string from = key_of(random_() % (kKeysMax + 100));
      const std::size_t wanted = 1 + (random_() % 30);
      ASSERT_TRUE(read(from, wanted, env_.used_bytes()).value() == expected(from, wanted)) << count << ' ' << i;
    }
  }
}

TEST_F(ReadRows, AFileThatHasGrownIsDamaged) {
  change(10);
  const std::uint64_t used = env_.used_bytes();
  change(100);
  const auto rows = read(key_of(0), 1, used);
  ASSERT_FALSE(rows.has_value());
  EXPECT_EQ(rows.error().code, Errc::damaged);
}

TEST_F(ReadRows, FAULTS44_NoFlippedBitCrashesItOrKeepsItFromEnding) {
  change(300);
  const std::uint64_t used = env_.used_bytes();
  File file = File::open(env_.path(), O_RDWR).value();
  const auto flip = [&](std::uint64_t place, unsigned bit) {
    char byte = 0;
    ASSERT_TRUE(file.read_at(place, {&byte, 1}).has_value());
    byte = static_cast<char>(static_cast<unsigned char>(byte) ^ (1U << bit));
    ASSERT_TRUE(file.write_at(place, {&byte, 1}).has_value());
  };
  std::size_t reported = 0;
  for (int i = 0; i < 2'000; ++i) {
    // Half of them hit the head of a page.
    const std::uint64_t page = random_() % (used / env_.page_size());
    const std::uint64_t place = (page * env_.page_size()) + (random_() % (i % 2 == 0 ? 48 : env_.page_size()));
    const auto bit = static_cast<unsigned>(random_() % 8);
    flip(place, bit);
    if (const auto rows = read(key_of(random_() % kKeysMax), SIZE_MAX, used); !rows) {
      ASSERT_EQ(rows.error().code, Errc::damaged) << rows.error().text;
      ++reported;
    }
    flip(place, bit);
  }
  EXPECT_GT(reported, 0U);
}

}  // namespace
}  // namespace weir::storage
