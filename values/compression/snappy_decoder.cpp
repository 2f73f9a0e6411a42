// The snappy library knows single blocks only. The framing is that of framing_format.txt in its sources.
// snappy-java has its own: a magic number and two versions, then blocks, each behind its size as a big-endian u32.
#include <snappy.h>

#include <algorithm>
#include <bit>

#include "values/compression/crc32c.hpp"
#include "values/compression/decoder.hpp"
#include "values/little_endian.hpp"

namespace weir::values {

namespace {

using Step = std::expected<void, DecompressError>;

constexpr std::size_t kChunkHeaderBytes = 4;
constexpr std::size_t kChunkChecksumBytes = 4;
/// The format's limit for the uncompressed data of a chunk.
constexpr std::size_t kChunkDataBytesMax = 65536;
/// A block begins with its uncompressed size, as a varint of 32 bits.
constexpr std::size_t kBlockSizeBytesMax = 5;

constexpr std::string_view kJavaMagic{"\x82SNAPPY\0", 8};
constexpr std::size_t kJavaHeaderBytes = 16;

constexpr unsigned kCompressedChunk = 0x00;
constexpr unsigned kUncompressedChunk = 0x01;
constexpr unsigned kFirstSkippableChunk = 0x80;

std::uint32_t masked_crc32c(std::string_view data) {
  return std::rotr(crc32c(data), 15) + 0xa282ead8U;
}

std::optional<std::size_t> declared_size(std::string_view block) {
  std::size_t size = 0;
  if (!snappy::GetUncompressedLength(block.data(), block.size(), &size)) { return std::nullopt; }
  return size;
}

class SnappyDecoder final : public Decoder {
 public:
  SnappyDecoder(Compression compression, CompressedSource source, std::uint64_t bytes_max)
      : input_(std::move(source)), bytes_max_(bytes_max), is_java_(compression == Compression::java_snappy) {}

  std::expected<std::size_t, DecompressError> decode(std::span<char> out) override {
    while (delivered_ == data_.size()) {
      if (has_begun_ && input_.peek().empty()) { return 0; }
      data_.clear();
      delivered_ = 0;
      // No valid block begins like a stream.
      const std::string_view magic = is_java_ ? kJavaMagic : kSnappyStreamMagic;
      const bool is_framed = has_begun_ || input_.peek(magic.size()).starts_with(magic);
      has_begun_ = true;
      const auto read_piece = is_java_ ? &SnappyDecoder::read_java_block : &SnappyDecoder::read_chunk;
      if (const Step step = is_framed ? (this->*read_piece)() : read_block(); !step) {
        return std::unexpected(step.error());
      }
    }
    const std::size_t size = data_.copy(out.data(), out.size(), delivered_);
    delivered_ += size;
    return size;
  }

 private:
  Step read_block() {
    const auto size = declared_size(input_.peek(kBlockSizeBytesMax));
    if (!size) { return std::unexpected(DecompressError::malformed); }
    if (*size > bytes_max_) { return std::unexpected(DecompressError::too_long); }
    return take_block(input_.peek(snappy::MaxCompressedLength(*size) + 1), 0);
  }

  /// Validation comes first, so that a few bytes cannot make us allocate what they merely declare. `before` bytes of
  /// the input stand in front of the block.
  Step take_block(std::string_view block, std::size_t before) {
    const std::size_t size = declared_size(block).value_or(0);
    if (size > bytes_max_) { return std::unexpected(DecompressError::too_long); }
    if (block.size() > snappy::MaxCompressedLength(size) ||
        !snappy::IsValidCompressedBuffer(block.data(), block.size()) ||
        !snappy::Uncompress(block.data(), block.size(), &data_)) {
      return std::unexpected(DecompressError::malformed);
    }
    input_.consume(before + block.size());
    return {};
  }

  Step read_java_block() {
    std::string_view start = input_.peek(kJavaHeaderBytes);
    if (start.starts_with(kJavaMagic) && start.size() >= kJavaHeaderBytes) {
      input_.consume(kJavaHeaderBytes);
      return {};
    }
    if (start.size() < kChunkHeaderBytes) { return std::unexpected(DecompressError::truncated); }
    const std::size_t size = std::byteswap(little_endian::take<std::uint32_t>(start));
    if (size > snappy::MaxCompressedLength(bytes_max_)) { return std::unexpected(DecompressError::too_long); }
    const std::string_view block = input_.peek(kChunkHeaderBytes + size).substr(kChunkHeaderBytes, size);
    if (block.size() < size) { return std::unexpected(DecompressError::truncated); }
    return take_block(block, kChunkHeaderBytes);
  }

  Step read_chunk() {
    const std::string_view start = input_.peek(kChunkHeaderBytes);
    if (start.size() < kChunkHeaderBytes) { return std::unexpected(DecompressError::truncated); }
    const auto header = little_endian::load<std::uint32_t>(&start.front());
    const unsigned type = header & 0xffU;
    const std::size_t size = kChunkHeaderBytes + (header >> 8U);
    const std::string_view chunk = input_.peek(size).substr(0, size);
    if (chunk.size() < size) { return std::unexpected(DecompressError::truncated); }
    const bool is_identifier = chunk.front() == kSnappyStreamMagic.front();
    const bool is_valid = is_identifier
                              ? chunk == kSnappyStreamMagic
                              : type >= kFirstSkippableChunk || take_data(type, chunk.substr(kChunkHeaderBytes));
    if (!is_valid) { return std::unexpected(DecompressError::malformed); }
    input_.consume(size);
    return {};
  }

  bool take_data(unsigned type, std::string_view content) {
    if (content.size() < kChunkChecksumBytes) { return false; }
    const auto checksum = little_endian::take<std::uint32_t>(content);
    if (type == kUncompressedChunk && content.size() <= kChunkDataBytesMax) {
      data_ = content;
    } else if (type != kCompressedChunk || declared_size(content).value_or(0) > kChunkDataBytesMax ||
               !snappy::Uncompress(content.data(), content.size(), &data_)) {
      return false;
    }
    return masked_crc32c(data_) == checksum;
  }

  CompressedInput input_;
  std::uint64_t bytes_max_;
  bool is_java_;
  std::string data_;  ///< the last block or chunk, decompressed
  std::size_t delivered_ = 0;
  bool has_begun_ = false;
};

}  // namespace

std::unique_ptr<Decoder> make_snappy_decoder(Compression compression, CompressedSource source,
                                             std::uint64_t bytes_max) {
  return std::make_unique<SnappyDecoder>(compression, std::move(source), bytes_max);
}

}  // namespace weir::values
