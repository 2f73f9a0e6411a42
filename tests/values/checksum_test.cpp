// Stored files and older members have checksums that were computed without AVX2. The library is the reference.
#include "values/checksum.hpp"

#include <gtest/gtest.h>
#include <xxhash.h>

#include <random>
#include <string>

namespace weir {
namespace {

TEST(Checksum, IsTheLibrarysWhateverTheSizeTheSeedAndThePieces) {
  const std::uint32_t seed = std::random_device()();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937_64 random(seed);
  std::string all(100'000, '\0');
  for (char& byte : all) { byte = static_cast<char>(random()); }
  for (std::size_t size = 0; size < 90'000; size += size < 2'100 ? 1 : 997) {
    const std::string_view bytes = std::string_view(all).substr(random() % 64, size);
    const std::uint64_t key = size % 2 == 0 ? 0 : random();
    const std::uint64_t expected = XXH3_64bits_withSeed(bytes.data(), bytes.size(), key);
    ASSERT_EQ(xxh3(bytes, key), expected) << size;
    Xxh3 hash(key);
    for (std::string_view rest = bytes; !rest.empty();) {
      const std::string_view piece = rest.substr(0, random() % 3'000);
      hash.add(piece);
      rest.remove_prefix(piece.size());
    }
    ASSERT_EQ(hash.value(), expected) << size;
  }
}

TEST(Checksum, OfPartsIsThatOfTheWhole) {
  const std::string large(5'000, 'x');
  const std::array<std::string_view, 4> parts{"head", "", large, "tail"};
  EXPECT_EQ(xxh3(parts), xxh3("head" + large + "tail"));
}

}  // namespace
}  // namespace weir
