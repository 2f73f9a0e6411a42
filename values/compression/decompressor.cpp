#include "values/compression/decompressor.hpp"

#include <algorithm>
#include <utility>

#include "values/compression/decoder.hpp"

namespace weir::values {

namespace {

std::unique_ptr<Decoder> make_decoder(Compression compression, CompressedSource source, std::uint64_t bytes_max) {
  if (compression == Compression::zstd) { return make_zstd_decoder(std::move(source)); }
  if (compression == Compression::lz4) { return make_lz4_decoder(std::move(source)); }
  if (compression == Compression::snappy || compression == Compression::java_snappy) {
    return make_snappy_decoder(compression, std::move(source), bytes_max);
  }
  return make_zlib_decoder(compression, std::move(source));
}

/// RFC 8878 §3.1.2. The parallel compressor pzstd begins its files with such a frame.
bool is_skippable_zstd_frame(std::string_view start) {
  return !start.empty() && (start.front() & 0xf0) == 0x50 && start.substr(1).starts_with("\x2a\x4d\x18");
}

}  // namespace

std::optional<Compression> detect_compression(std::string_view start) {
  if (start.starts_with(kGzipMagic)) { return Compression::gzip; }
  if (start.starts_with("\x28\xb5\x2f\xfd") || is_skippable_zstd_frame(start)) { return Compression::zstd; }
  if (start.starts_with(kSnappyStreamMagic)) { return Compression::snappy; }
  return std::nullopt;
}

std::string_view name_of(Compression compression) {
  switch (compression) {
    case Compression::gzip:
      return "gzip";
    case Compression::deflate:
      return "deflate";
    case Compression::zstd:
      return "zstd";
    case Compression::lz4:
      return "lz4";
    case Compression::snappy:
    case Compression::java_snappy:
      break;
  }
  return "snappy";
}

std::string_view describe(DecompressError error) {
  switch (error) {
    case DecompressError::malformed:
      return "is damaged or in another format";
    case DecompressError::truncated:
      return "is incomplete";
    case DecompressError::too_long:
      return "expands beyond the limit";
    case DecompressError::window_too_large:
      return "needs a window of more than 128 MiB";
    case DecompressError::no_memory:
      break;
  }
  return "needs more memory than is free";
}

Decompressor::Decompressor(Compression compression, CompressedSource source, std::uint64_t bytes_max)
    : decoder_(make_decoder(compression, std::move(source), bytes_max)), bytes_left_(bytes_max) {}

Decompressor::~Decompressor() = default;
Decompressor::Decompressor(Decompressor&&) noexcept = default;
Decompressor& Decompressor::operator=(Decompressor&&) noexcept = default;

std::expected<std::size_t, DecompressError> Decompressor::read(std::span<char> out) {
  std::size_t filled = 0;
  while (filled < out.size() && !ended_ && !error_) {
    const auto written = decoder_->decode(out.subspan(filled));
    if (!written || *written > bytes_left_) {
      error_ = written ? DecompressError::too_long : written.error();
      break;
    }
    bytes_left_ -= *written;
    filled += *written;
    ended_ = *written == 0;
  }
  if (error_) { return std::unexpected(*error_); }
  return filled;
}

std::expected<std::string, DecompressError> decompress(Compression compression, std::string_view input,
                                                       std::size_t bytes_max, const ReserveOutput& reserve) {
  // Events compress to about a quarter, so most inputs need one or two steps.
  std::size_t step = std::max<std::size_t>(4 * input.size(), 1024);
  Decompressor decompressor(compression, [&input] { return std::exchange(input, {}); }, bytes_max);
  std::string out;
  while (true) {
    const std::size_t filled = out.size();
    // One byte beyond the limit tells an output that is too long from one that just fits.
    const std::size_t size = filled + std::min(step, bytes_max - filled) + 1;
    if (reserve && !reserve(size)) { return std::unexpected(DecompressError::no_memory); }
    out.resize(size);
    const auto written = decompressor.read(std::span(out).subspan(filled));
    if (!written) { return std::unexpected(written.error()); }
    out.resize(filled + *written);
    if (out.size() < size) { return out; }
    step = size;
  }
}

}  // namespace weir::values
