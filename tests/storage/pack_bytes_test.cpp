// A pack in pieces reads like the same bytes in one.
#include "storage/packs/pack_bytes.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <string_view>

namespace weir::storage::packs {
namespace {

constexpr std::string_view kAlphabet = "abcdefghij";

PackBytes alphabet_in_pieces() {
  PackBytes bytes;
  for (const std::string_view piece : {"", "a", "bcd", "", "", "efghi", "j", ""}) {
    bytes.append(raft::Bytes::copy_of(piece));
  }
  return bytes;
}

TEST(PackBytes, EveryRangeIsReadAndComparedAcrossPieces) {
  const PackBytes bytes = alphabet_in_pieces();
  ASSERT_EQ(bytes.size(), kAlphabet.size());
  for (std::size_t offset = 0; offset <= kAlphabet.size(); ++offset) {
    for (std::size_t size = 0; offset + size <= kAlphabet.size(); ++size) {
      std::string read(size, '?');
      ASSERT_TRUE(bytes.read_at(offset, read).has_value());
      EXPECT_EQ(read, kAlphabet.substr(offset, size));
      EXPECT_TRUE(bytes.has_at(offset, read));
      for (std::size_t wrong = 0; wrong < size; ++wrong) {
        EXPECT_FALSE(bytes.has_at(offset, std::string(read).replace(wrong, 1, "?")));
      }
    }
  }
}

TEST(PackBytes, NothingLiesBeyondTheEnd) {
  const PackBytes bytes = alphabet_in_pieces();
  std::string two(2, '?');
  EXPECT_EQ(bytes.read_at(9, two).error().code, Errc::damaged);
  EXPECT_EQ(bytes.read_at(UINT64_MAX, two).error().code, Errc::damaged);
  EXPECT_EQ(two, "??");
  EXPECT_FALSE(bytes.has_at(9, "jk"));
  EXPECT_FALSE(PackBytes().has_at(0, "a"));
}

}  // namespace
}  // namespace weir::storage::packs
