#include "values/compression/compressor.hpp"

#include <zlib.h>
#include <zstd.h>

#include <array>
#include <cstddef>
#include <new>

namespace weir::values {

namespace {

using CompressedBlock = std::array<char, std::size_t{16} << 10U>;

/// With fixed parameters, the libraries fail for no other reason.
void require_memory(bool has_succeeded) {
  if (!has_succeeded) { throw std::bad_alloc(); }
}

class GzipCompressor final : public Compressor {
 public:
  GzipCompressor() {
    constexpr int kGzipWindow = MAX_WBITS + 16;
    constexpr int kMemoryLevel = 8;
    require_memory(deflateInit2(&stream_, Z_BEST_SPEED, Z_DEFLATED, kGzipWindow, kMemoryLevel, Z_DEFAULT_STRATEGY) ==
                   Z_OK);
  }
  ~GzipCompressor() override { deflateEnd(&stream_); }

  std::string compress(std::string_view piece, Rest rest) override {
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(piece.data()));
    stream_.avail_in = static_cast<uInt>(piece.size());
    std::string result;
    while (true) {
      stream_.next_out = reinterpret_cast<Bytef*>(block_.data());
      stream_.avail_out = static_cast<uInt>(block_.size());
      const int state = deflate(&stream_, rest == Rest::none ? Z_FINISH : Z_SYNC_FLUSH);
      result.append(block_.data(), block_.size() - stream_.avail_out);
      if (state == Z_STREAM_END || stream_.avail_out > 0) { return result; }
    }
  }

 private:
  z_stream stream_{};
  CompressedBlock block_{};
};

class ZstdCompressor final : public Compressor {
 public:
  ZstdCompressor() {
    constexpr int kWindowLog = 17;  // events resemble their neighbours, so a wider window only costs memory
    require_memory(context_ != nullptr);
    ZSTD_CCtx_setParameter(context_, ZSTD_c_compressionLevel, 1);
    ZSTD_CCtx_setParameter(context_, ZSTD_c_windowLog, kWindowLog);
  }
  ~ZstdCompressor() override { ZSTD_freeCCtx(context_); }

  std::string compress(std::string_view piece, Rest rest) override {
    ZSTD_inBuffer in{.src = piece.data(), .size = piece.size(), .pos = 0};
    std::string result;
    while (true) {
      ZSTD_outBuffer out{.dst = block_.data(), .size = block_.size(), .pos = 0};
      const std::size_t left =
          ZSTD_compressStream2(context_, &out, &in, rest == Rest::none ? ZSTD_e_end : ZSTD_e_flush);
      require_memory(ZSTD_isError(left) == 0);
      result.append(block_.data(), out.pos);
      if (left == 0 && in.pos == in.size) { return result; }
    }
  }

 private:
  ZSTD_CCtx* context_ = ZSTD_createCCtx();
  CompressedBlock block_{};
};

}  // namespace

std::unique_ptr<Compressor> Compressor::of(Compression compression) {
  if (compression == Compression::gzip) { return std::make_unique<GzipCompressor>(); }
  if (compression == Compression::zstd) { return std::make_unique<ZstdCompressor>(); }
  return nullptr;
}

}  // namespace weir::values
