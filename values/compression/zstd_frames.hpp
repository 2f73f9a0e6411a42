// What the frames of log entries and the blocks of packs share of zstd. Safe from any thread, with a context of its
// own.
#pragma once

#include <zstd.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>

namespace weir::values {

/// Sets a context to the fastest compression that keeps JSON small. Returns zstd's error code, or else no error.
[[nodiscard]] inline std::size_t use_light_zstd(ZSTD_CCtx* context) {
  // It looks for longer matches than level 1 does, in a table that fits the processor's first cache.
  constexpr int kMatchBytesMin = 7;
  constexpr int kHashBits = 11;
  // And it skips this many bytes after a miss. Skipping more saves little more time, and makes JSON a tenth larger.
  constexpr int kSkippedBytes = 2;
  // zstd would stop compressing literals when it skips, which doubles the size of random ids. The parameter against
  // that (ZSTD_c_literalCompressionMode) is not in its stable API, so a library that refuses it does not skip.
  constexpr int kAlways = 1;
  const bool may_skip = ZSTD_isError(ZSTD_CCtx_setParameter(context, ZSTD_c_experimentalParam5, kAlways)) == 0;
  for (const std::size_t code : {ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, 1),
                                 ZSTD_CCtx_setParameter(context, ZSTD_c_minMatch, kMatchBytesMin),
                                 ZSTD_CCtx_setParameter(context, ZSTD_c_hashLog, kHashBits),
                                 ZSTD_CCtx_setParameter(context, ZSTD_c_targetLength, may_skip ? kSkippedBytes : 0)}) {
    if (ZSTD_isError(code) != 0) { return code; }
  }
  return 0;
}

/// Returns the size of the result, or zstd's error code. It allocates nothing, whatever size the frames claim.
[[nodiscard]] inline std::size_t decompress_zstd(std::string_view frames, std::span<char> out) {
  // A context takes longer to create than a small frame to decompress, so each thread keeps one. It has about 160 KB.
  thread_local const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(), &ZSTD_freeDCtx);
  return context == nullptr ? ZSTD_decompress(out.data(), out.size(), frames.data(), frames.size())
                            : ZSTD_decompressDCtx(context.get(), out.data(), out.size(), frames.data(), frames.size());
}

}  // namespace weir::values
