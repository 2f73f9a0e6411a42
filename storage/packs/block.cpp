#include "storage/packs/block.hpp"

#include <zstd.h>

#include <memory>
#include <utility>

#include "storage/row_format.hpp"

namespace weir::storage::packs {
namespace {

/// A column of this size gets entropy tables of its own, as its bytes are distributed unlike those of the next one. For
/// less, the tables would cost more than they save.
constexpr std::size_t kOwnTablesBytesMin = 512;

std::unexpected<Error> compression_failed(const char* why) {
  return std::unexpected(Error{Errc::io, std::string("cannot compress a block: ") + why});
}

std::unexpected<Error> wrong_block(const BlockHandle& handle, const char* what) {
  return damaged("the block at byte " + std::to_string(handle.place) + what);
}

/// Compresses all of `bytes` onto the end of `out`.
std::expected<void, Error> compress_part(ZSTD_CCtx* context, std::string_view bytes, ZSTD_EndDirective then,
                                         std::string& out) {
  ZSTD_inBuffer input{bytes.data(), bytes.size(), 0};
  for (std::size_t left = 1; left > 0;) {
    const std::size_t begin = out.size();
    out.resize(begin + ZSTD_compressBound(bytes.size()));
    ZSTD_outBuffer output{out.data(), out.size(), begin};
    left = ZSTD_compressStream2(context, &output, &input, then);
    if (ZSTD_isError(left) != 0) { return compression_failed(ZSTD_getErrorName(left)); }
    out.resize(output.pos);
  }
  return {};
}

/// A context takes longer to create than a small block to decompress, so each thread keeps one. It has about 160 KB.
std::size_t decompress_into(char* out, std::size_t size, std::string_view stored) {
  thread_local const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(), &ZSTD_freeDCtx);
  return context == nullptr ? ZSTD_decompress(out, size, stored.data(), stored.size())
                            : ZSTD_decompressDCtx(context.get(), out, size, stored.data(), stored.size());
}

}  // namespace

void BlockCompressor::Closer::operator()(ZSTD_CCtx* context) const noexcept {
  ZSTD_freeCCtx(context);
}

BlockCompressor::BlockCompressor(int level) : context_(ZSTD_createCCtx()), level_(level) {}

std::expected<std::string, Error> BlockCompressor::compress(const RawBlock& block) {
  ZSTD_CCtx* const context = context_.get();
  if (context == nullptr) { return compression_failed("no memory"); }
  for (const std::size_t code : {ZSTD_CCtx_reset(context, ZSTD_reset_session_only),
                                 ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, level_),
                                 ZSTD_CCtx_setPledgedSrcSize(context, block.bytes.size())}) {
    if (ZSTD_isError(code) != 0) { return compression_failed(ZSTD_getErrorName(code)); }
  }
  const std::string_view raw = block.bytes;
  std::string stored;
  std::size_t begin = 0;
  for (const std::size_t end : block.column_ends) {
    if (end - begin < kOwnTablesBytesMin || end == raw.size()) { continue; }
    if (auto done = compress_part(context, raw.substr(begin, end - begin), ZSTD_e_flush, stored); !done) {
      return std::unexpected(std::move(done.error()));
    }
    begin = end;
  }
  if (auto done = compress_part(context, raw.substr(begin), ZSTD_e_end, stored); !done) {
    return std::unexpected(std::move(done.error()));
  }
  return stored;
}

std::expected<void, Error> verify_block(const BlockHandle& handle, std::string_view stored) {
  if (xxh3(stored) != handle.checksum) { return wrong_block(handle, " does not match its checksum"); }
  if (handle.raw_size > kBlockBytesMax) { return wrong_block(handle, " is too large"); }
  return {};
}

std::expected<raft::Bytes, Error> decompress_block(const BlockHandle& handle, std::string_view stored) {
  if (auto verified = verify_block(handle, stored); !verified) { return std::unexpected(std::move(verified.error())); }
  const std::shared_ptr<char[]> raw = std::make_shared_for_overwrite<char[]>(handle.raw_size);
  // An error code is no valid size.
  if (decompress_into(raw.get(), handle.raw_size, stored) != handle.raw_size) {
    return wrong_block(handle, " cannot be decompressed");
  }
  return raft::Bytes(raw, {raw.get(), handle.raw_size});
}

}  // namespace weir::storage::packs
