#include <zstd.h>
#include <zstd_errors.h>

#include "values/compression/decoder.hpp"

namespace weir::values {

namespace {

constexpr std::size_t kZstdMagicBytes = 4;

DecompressError zstd_error(std::size_t result) {
  const ZSTD_ErrorCode code = ZSTD_getErrorCode(result);
  if (code == ZSTD_error_frameParameter_windowTooLarge) { return DecompressError::window_too_large; }
  return code == ZSTD_error_memory_allocation ? DecompressError::no_memory : DecompressError::malformed;
}

class ZstdDecoder final : public Decoder {
 public:
  explicit ZstdDecoder(CompressedSource source) : input_(std::move(source)), context_(ZSTD_createDCtx()) {
    if (context_ != nullptr) { ZSTD_DCtx_setParameter(context_, ZSTD_d_windowLogMax, kZstdWindowLogMax); }
  }
  ~ZstdDecoder() override { ZSTD_freeDCtx(context_); }

  std::expected<std::size_t, DecompressError> decode(std::span<char> out) override {
    if (context_ == nullptr) { return std::unexpected(DecompressError::no_memory); }
    while (true) {
      const std::string_view unread = input_.peek(is_in_frame_ ? 1 : kZstdMagicBytes);
      if (unread.empty() && is_after_frame_) { return 0; }
      // The library would also take the formats of zstd 0.5 to 0.7, whose decoders are obsolete.
      if (!is_in_frame_ && unread.size() >= kZstdMagicBytes && detect_compression(unread) != Compression::zstd) {
        return std::unexpected(DecompressError::malformed);
      }
      ZSTD_inBuffer from{unread.data(), unread.size(), 0};
      ZSTD_outBuffer to{out.data(), out.size(), 0};
      const std::size_t result = ZSTD_decompressStream(context_, &to, &from);
      if (ZSTD_isError(result) != 0) { return std::unexpected(zstd_error(result)); }
      input_.consume(from.pos);
      is_after_frame_ = result == 0;
      is_in_frame_ = !is_after_frame_;
      if (to.pos > 0) { return to.pos; }
      if (unread.empty() && !is_after_frame_) { return std::unexpected(DecompressError::truncated); }
    }
  }

 private:
  CompressedInput input_;
  ZSTD_DCtx* context_;
  bool is_in_frame_ = false;
  bool is_after_frame_ = false;  ///< neither, before the first
};

}  // namespace

std::unique_ptr<Decoder> make_zstd_decoder(CompressedSource source) {
  return std::make_unique<ZstdDecoder>(std::move(source));
}

}  // namespace weir::values
