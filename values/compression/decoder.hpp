// What Decompressor needs of each format. Private to this directory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "values/compression/decompressor.hpp"

namespace weir::values {

/// The unread input, whatever pieces the source delivers it in.
class CompressedInput {
 public:
  explicit CompressedInput(CompressedSource source) : source_(std::move(source)) {}

  /// At least `size` contiguous bytes, or all that is left if that is less. Valid until the next peek().
  [[nodiscard]] std::string_view peek(std::size_t size = 1);
  /// Requires that peek() returned as much.
  void consume(std::size_t size) { unread_.remove_prefix(size); }

 private:
  CompressedSource source_;
  std::string_view unread_;  ///< in the source's last piece, or in joined_
  std::string joined_;
  bool ended_ = false;
};

class Decoder {
 public:
  Decoder() = default;
  virtual ~Decoder() = default;
  Decoder(const Decoder&) = delete;
  Decoder& operator=(const Decoder&) = delete;

  /// Writes at least one byte into `out`, which is not empty, or returns 0 at the verified end of the input.
  [[nodiscard]] virtual std::expected<std::size_t, DecompressError> decode(std::span<char> out) = 0;
};

inline constexpr std::string_view kGzipMagic = "\x1f\x8b";
inline constexpr std::string_view kSnappyStreamMagic{"\xff\x06\0\0sNaPpY", kCompressionMagicBytes};

/// `compression` is gzip or deflate.
[[nodiscard]] std::unique_ptr<Decoder> make_zlib_decoder(Compression compression, CompressedSource source);
[[nodiscard]] std::unique_ptr<Decoder> make_zstd_decoder(CompressedSource source);
[[nodiscard]] std::unique_ptr<Decoder> make_lz4_decoder(CompressedSource source);
/// `compression` is snappy or java_snappy. A block that declares more than `bytes_max` is refused before anything is
/// allocated for it.
[[nodiscard]] std::unique_ptr<Decoder> make_snappy_decoder(Compression compression, CompressedSource source,
                                                           std::uint64_t bytes_max);

}  // namespace weir::values
