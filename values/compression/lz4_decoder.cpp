#include <lz4frame.h>

#include "values/compression/decoder.hpp"

namespace weir::values {

namespace {

/// The format's blocks have at most 4 MiB, which bounds the context.
class Lz4Decoder final : public Decoder {
 public:
  explicit Lz4Decoder(CompressedSource source) : input_(std::move(source)) {
    if (LZ4F_isError(LZ4F_createDecompressionContext(&context_, LZ4F_VERSION)) != 0) { context_ = nullptr; }
  }
  ~Lz4Decoder() override { LZ4F_freeDecompressionContext(context_); }

  std::expected<std::size_t, DecompressError> decode(std::span<char> out) override {
    if (context_ == nullptr) { return std::unexpected(DecompressError::no_memory); }
    while (true) {
      const std::string_view unread = input_.peek();
      if (unread.empty() && is_after_frame_) { return 0; }
      std::size_t taken = unread.size();
      std::size_t written = out.size();
      // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): `taken` is its size
      const std::size_t result = LZ4F_decompress(context_, out.data(), &written, unread.data(), &taken, nullptr);
      if (LZ4F_isError(result) != 0) { return std::unexpected(DecompressError::malformed); }
      input_.consume(taken);
      is_after_frame_ = result == 0;
      if (written > 0) { return written; }
      if (unread.empty() && !is_after_frame_) { return std::unexpected(DecompressError::truncated); }
    }
  }

 private:
  CompressedInput input_;
  LZ4F_dctx* context_ = nullptr;
  bool is_after_frame_ = false;
};

}  // namespace

std::unique_ptr<Decoder> make_lz4_decoder(CompressedSource source) {
  return std::make_unique<Lz4Decoder>(std::move(source));
}

}  // namespace weir::values
