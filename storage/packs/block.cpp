#include "storage/packs/block.hpp"

#include <zstd.h>
#include <zstd_errors.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "storage/row_format.hpp"
#include "values/compression/zstd_frames.hpp"

namespace weir::storage::packs {
namespace {

/// A column of this size gets entropy tables of its own, as its bytes are distributed unlike those of the next one. For
/// less, the tables would cost more than they save.
constexpr std::size_t kOwnTablesBytesMin = 512;
/// Light compression lets neighbours that are both smaller share their tables, as building those takes longest.
constexpr std::size_t kSmallColumnBytes = 4096;
/// Where matches are rare, light compression skips so far after a miss that only the bytes' frequencies count.
constexpr int kSkippedBytesWithoutMatches = 100'000;

/// Returns zstd's error code, or else no error.
std::size_t use_light_level(ZSTD_CCtx* context, Matches matches) {
  const std::size_t code = values::use_light_zstd(context);
  if (ZSTD_isError(code) != 0 || matches == Matches::sought) { return code; }
  return ZSTD_CCtx_setParameter(context, ZSTD_c_targetLength, kSkippedBytesWithoutMatches);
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

}  // namespace

void BlockCompressor::Closer::operator()(ZSTD_CCtx* context) const noexcept {
  ZSTD_freeCCtx(context);
}

BlockCompressor::BlockCompressor(int level) : context_(ZSTD_createCCtx()), level_(level) {}

std::expected<std::string, Error> BlockCompressor::compress(const RawBlock& block, Matches matches) {
  ZSTD_CCtx* const context = context_.get();
  if (context == nullptr) { return compression_failed("no memory"); }
  const bool is_light = level_ < ZSTD_CLEVEL_DEFAULT;
  for (const std::size_t code :
       {ZSTD_CCtx_reset(context, ZSTD_reset_session_only), is_light ? use_light_level(context, matches) : 0,
        ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, level_),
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

BlockParts parts_of(const BlockHandle& handle, std::string_view stored) {
  // The codes of errors are larger than any size.
  const std::size_t own_size = ZSTD_findFrameCompressedSize(stored.data(), stored.size());
  const std::uint64_t own_raw_size = ZSTD_getFrameContentSize(stored.data(), stored.size());
  if (own_size >= stored.size() || own_raw_size > handle.raw_size) {
    return {.own_raw_size = handle.raw_size, .copied_frames = {}};
  }
  return {.own_raw_size = own_raw_size, .copied_frames = stored.substr(own_size)};
}

std::expected<void, Error> decompress_block_to(char* out, const BlockHandle& handle, std::string_view stored,
                                               CopiedFrames copied) {
  if (auto verified = verify_block(handle, stored); !verified) { return verified; }
  std::uint64_t raw_size = handle.raw_size;
  if (copied == CopiedFrames::trust) {
    const BlockParts parts = parts_of(handle, stored);
    raw_size = parts.own_raw_size;
    stored.remove_suffix(parts.copied_frames.size());
  }
  const std::size_t size = values::decompress_zstd(stored, {out, raw_size});
  if (ZSTD_getErrorCode(size) == ZSTD_error_memory_allocation) {
    return std::unexpected(Error{Errc::io, "cannot decompress a block: no memory"});
  }
  // An error code is no valid size.
  if (size != raw_size) { return wrong_block(handle, " cannot be decompressed"); }
  return {};
}

std::expected<raft::Bytes, Error> decompress_block(const BlockHandle& handle, std::string_view stored) {
  // A larger block fails before anything is written.
  const std::size_t size = std::min(handle.raw_size, kBlockBytesMax);
  const std::shared_ptr<char[]> raw = std::make_shared_for_overwrite<char[]>(size);
  if (auto done = decompress_block_to(raw.get(), handle, stored, CopiedFrames::decompress); !done) {
    return std::unexpected(std::move(done.error()));
  }
  return raft::Bytes(raw, {raw.get(), size});
}

}  // namespace weir::storage::packs
