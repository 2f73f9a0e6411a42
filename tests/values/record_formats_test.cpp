// What Kafka's records need of values/: two more codecs, a checksum, and the names of partitions.
#include <gtest/gtest.h>
#include <lz4frame.h>
#include <snappy.h>

#include <boost/crc.hpp>
#include <random>

#include "values/compression/crc32c.hpp"
#include "values/compression/decompressor.hpp"
#include "values/partition_name.hpp"

namespace weir::values {
namespace {

std::string lz4_frame(const std::string& plain) {
  std::string frame(LZ4F_compressFrameBound(plain.size(), nullptr), '\0');
  frame.resize(LZ4F_compressFrame(frame.data(), frame.size(), plain.data(), plain.size(), nullptr));
  return frame;
}

/// Requires a block below 256 bytes.
std::string java_block(const std::string& plain) {
  std::string block;
  snappy::Compress(plain.data(), plain.size(), &block);
  return std::string(3, '\0').append(1, static_cast<char>(block.size())).append(block);
}

TEST(RecordCodecs, Lz4FramesAreWholeAndBounded) {
  const std::string plain(300'000, 'a');
  const std::string frame = lz4_frame(plain);
  EXPECT_EQ(decompress(Compression::lz4, frame + lz4_frame("b"), plain.size() + 1).value(), plain + "b");
  EXPECT_EQ(decompress(Compression::lz4, frame, plain.size() - 1).error(), DecompressError::too_long);
  for (std::size_t size = 0; size < frame.size(); size += 97) {
    EXPECT_EQ(decompress(Compression::lz4, frame.substr(0, size), plain.size()).error(), DecompressError::truncated);
  }
  EXPECT_EQ(decompress(Compression::lz4, "not a frame of lz4", 100).error(), DecompressError::malformed);
}

TEST(RecordCodecs, SnappyComesInJavasStreamOrAsOneBlock) {
  const std::string header("\x82SNAPPY\0\0\0\0\1\0\0\0\1", 16);
  const std::string stream = header + java_block("one") + java_block(std::string(1000, 'a'));
  EXPECT_EQ(decompress(Compression::java_snappy, stream + stream, 2006).value().size(), 2006);
  EXPECT_EQ(decompress(Compression::java_snappy, java_block("one").substr(4), 3).value(), "one");
  EXPECT_EQ(decompress(Compression::java_snappy, stream, 1002).error(), DecompressError::too_long);
  EXPECT_EQ(decompress(Compression::java_snappy, stream.substr(0, stream.size() - 1), 2000).error(),
            DecompressError::truncated);
  EXPECT_EQ(decompress(Compression::java_snappy, header + "\x7f\xff\xff\xff", 2000).error(), DecompressError::too_long);
}

TEST(Crc32c, HasTheValuesOfItsSpecification) {
  EXPECT_EQ(crc32c(""), 0U);
  EXPECT_EQ(crc32c("123456789"), 0xe3069283U);
  EXPECT_EQ(crc32c(std::string(32, '\xff')), 0x62a8ab43U);
}

TEST(Crc32c, OfLongTextsIsThatOfATable) {
  std::mt19937 random(1);
  std::string bytes(100'000, '\0');
  for (char& byte : bytes) { byte = static_cast<char>(random()); }
  // Around multiples of 24 KiB, which are taken in three stripes.
  for (const std::size_t size : {24'575U, 24'576U, 24'577U, 49'152U, 73'735U, 99'999U}) {
    const std::string_view part = std::string_view(bytes).substr(1, size);
    boost::crc_optimal<32, 0x1edc6f41, 0xffffffff, 0xffffffff, true, true> table;
    table.process_bytes(part.data(), part.size());
    EXPECT_EQ(crc32c(part), table.checksum()) << size;
  }
}

TEST(PartitionName, OnlyADollarWithANumberNamesAPartition) {
  for (const std::uint32_t number : {0U, 1U, 10U, 999U}) {
    const std::string name = partition_name("a/7", number);
    EXPECT_EQ(whole_topic(name), "a/7");
    EXPECT_EQ(split_partition(name).number, number);
  }
  for (const char* name : {"", "1", "$1", "a$", "a$0", "$replay/1", "a1234"}) { EXPECT_EQ(whole_topic(name), name); }
}

}  // namespace
}  // namespace weir::values
