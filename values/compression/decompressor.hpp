// Streaming decompression with a bound on the output. Its CMake target, weir_compression, is separate from weir_values,
// so that the client library needs none of the libraries. An object belongs to one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace weir::values {

enum class Compression : std::uint8_t {
  gzip = 1,         ///< RFC 1952: one member or several
  deflate = 2,      ///< RFC 1950, or RFC 1951 without that wrapper
  zstd = 3,         ///< RFC 8878: one frame or several
  snappy = 4,       ///< the framing format, or a single block
  lz4 = 5,          ///< the frame format: one frame or several
  java_snappy = 6,  ///< the stream format of snappy-java, or a single block
};

enum class DecompressError : std::uint8_t {
  malformed = 1,
  truncated = 2,
  too_long = 3,          ///< the output would exceed the limit; decompression stopped there (FAULTS 97)
  window_too_large = 4,  ///< a zstd frame needs more than 2^kZstdWindowLogMax bytes of history
  no_memory = 5,
};

/// 128 MiB: enough for every level and for `--long`, and the limit of the zstd command itself. Of a window, only as
/// much as the output so far is ever touched.
inline constexpr int kZstdWindowLogMax = 27;

/// detect_compression() needs at most this many bytes.
inline constexpr std::size_t kCompressionMagicBytes = 10;

/// The format whose magic number `start` begins with. Deflate and single snappy blocks have none.
[[nodiscard]] std::optional<Compression> detect_compression(std::string_view start);

[[nodiscard]] std::string_view name_of(Compression compression);
/// A predicate for "the gzip data ...", such as "is incomplete".
[[nodiscard]] std::string_view describe(DecompressError error);

/// Returns the next piece of compressed input, which must stay valid until the next call. An empty piece is the end.
using CompressedSource = std::function<std::string_view()>;

class Decoder;

/// Its memory does not depend on the input's length, except that a single snappy block is held as a whole.
class Decompressor {
 public:
  Decompressor(Compression compression, CompressedSource source, std::uint64_t bytes_max);
  ~Decompressor();
  Decompressor(Decompressor&&) noexcept;
  Decompressor& operator=(Decompressor&&) noexcept;

  /// Fills `out` and returns the number of bytes written. Fewer than `out.size()` means that the input has ended and
  /// all its checksums are right. An error is permanent.
  [[nodiscard]] std::expected<std::size_t, DecompressError> read(std::span<char> out);

 private:
  std::unique_ptr<Decoder> decoder_;
  std::uint64_t bytes_left_;
  std::optional<DecompressError> error_;
  bool ended_ = false;
};

/// Asked before the output grows to `bytes`. Returning false ends decompression with `no_memory`.
using ReserveOutput = std::function<bool(std::size_t bytes)>;

/// Decompresses input that is in memory as a whole.
[[nodiscard]] std::expected<std::string, DecompressError> decompress(Compression compression, std::string_view input,
                                                                     std::size_t bytes_max,
                                                                     const ReserveOutput& reserve = {});

}  // namespace weir::values
