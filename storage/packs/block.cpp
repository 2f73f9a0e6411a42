#include "storage/packs/block.hpp"

#include <zstd.h>
#include <zstd_errors.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "storage/row_format.hpp"

namespace weir::storage::packs {
namespace {

/// A column of this size gets entropy tables of its own, as its bytes are distributed unlike those of the next one. For
/// less, the tables would cost more than they save.
constexpr std::size_t kOwnTablesBytesMin = 512;
/// Light compression lets neighbours that are both smaller share their tables, as building those takes longest.
constexpr std::size_t kSmallColumnBytes = 4096;
/// It also looks for longer matches, in a table that fits the processor's first cache. 0 leaves both to the level.
constexpr int kLightMatchBytesMin = 7;
constexpr int kLightHashBits = 11;
/// And it skips this many bytes after a miss. Skipping more saves little more time, and makes JSON a tenth larger.
constexpr int kLightSkippedBytes = 2;

/// zstd would stop compressing literals when it skips, which doubles the size of random ids. The parameter against that
/// (ZSTD_c_literalCompressionMode) is not in its stable API, so a library that refuses it does not skip.
int light_skipped_bytes(ZSTD_CCtx* context) {
  constexpr int kAlways = 1;
  return ZSTD_isError(ZSTD_CCtx_setParameter(context, ZSTD_c_experimentalParam5, kAlways)) == 0 ? kLightSkippedBytes
                                                                                                : 0;
}

/// Whether the tables should change behind this column. What precedes `begin` is compressed already.
bool ends_tables(const RawBlock& block, std::size_t column, std::size_t begin, bool is_light) {
  const std::vector<std::size_t>& ends = block.column_ends;
  if (column + 1 == ends.size() || ends[column] - begin < kOwnTablesBytesMin) { return false; }
  const std::size_t own_bytes = ends[column] - (column == 0 ? 0 : ends[column - 1]);
  return !is_light || std::max(own_bytes, ends[column + 1] - ends[column]) >= kSmallColumnBytes;
}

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
    const std::size_t room = begin + ZSTD_compressBound(bytes.size());
    out.resize_and_overwrite(room, [&](char* data, std::size_t /*room*/) {
      ZSTD_outBuffer output{data, room, begin};
      left = ZSTD_compressStream2(context, &output, &input, then);
      return output.pos;
    });
    if (ZSTD_isError(left) != 0) { return compression_failed(ZSTD_getErrorName(left)); }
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
  const bool is_light = level_ < ZSTD_CLEVEL_DEFAULT;
  for (const std::size_t code :
       {ZSTD_CCtx_reset(context, ZSTD_reset_session_only),
        ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, level_),
        ZSTD_CCtx_setParameter(context, ZSTD_c_minMatch, is_light ? kLightMatchBytesMin : 0),
        ZSTD_CCtx_setParameter(context, ZSTD_c_hashLog, is_light ? kLightHashBits : 0),
        ZSTD_CCtx_setParameter(context, ZSTD_c_targetLength, is_light ? light_skipped_bytes(context) : 0),
        ZSTD_CCtx_setPledgedSrcSize(context, block.bytes.size())}) {
    if (ZSTD_isError(code) != 0) { return compression_failed(ZSTD_getErrorName(code)); }
  }
  const std::string_view raw = block.bytes;
  std::string stored;
  std::size_t begin = 0;
  for (std::size_t column = 0; column < block.column_ends.size(); ++column) {
    if (!ends_tables(block, column, begin, is_light)) { continue; }
    const std::size_t end = block.column_ends[column];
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
  const std::size_t size = decompress_into(raw.get(), handle.raw_size, stored);
  if (ZSTD_getErrorCode(size) == ZSTD_error_memory_allocation) {
    return std::unexpected(Error{Errc::io, "cannot decompress a block: no memory"});
  }
  // An error code is no valid size.
  if (size != handle.raw_size) { return wrong_block(handle, " cannot be decompressed"); }
  return raft::Bytes(raw, {raw.get(), handle.raw_size});
}

}  // namespace weir::storage::packs
