// Compresses a text that arrives in pieces, at the fastest level. An object belongs to one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "values/compression/decompressor.hpp"

namespace weir::values {

/// All pieces form one gzip member or one zstd frame, because some readers silently stop after the first.
class Compressor {
 public:
  enum class Rest : std::uint8_t { follows = 1, none = 2 };

  /// Null for other formats than gzip and zstd. A compressor holds up to a MiB.
  [[nodiscard]] static std::unique_ptr<Compressor> of(Compression compression);

  Compressor() = default;
  virtual ~Compressor() = default;
  Compressor(const Compressor&) = delete;
  Compressor& operator=(const Compressor&) = delete;

  /// Holds nothing back: a reader of the results so far gets all pieces so far. Requires less than a GiB.
  [[nodiscard]] virtual std::string compress(std::string_view piece, Rest rest) = 0;
};

}  // namespace weir::values
