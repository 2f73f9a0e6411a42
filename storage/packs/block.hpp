// A block as it is stored: one zstd frame, perhaps followed by frames that were copied from the log, and the handle
// that finds and verifies it.
//
// Thread rule: a BlockCompressor is used by one thread at a time; the rest is safe from any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "raft/types.hpp"
#include "storage/error.hpp"
#include "storage/packs/columns.hpp"

struct ZSTD_CCtx_s;

namespace weir::storage::packs {

/// No block is larger, compressed or not, so no file makes a reader allocate more. Twice the largest log entry.
inline constexpr std::uint64_t kBlockBytesMax = std::uint64_t{32} << 20U;

/// Every handle is stored under a checksum itself, so checksums chain from the trailer to each block.
struct BlockHandle {
  std::uint64_t place = 0;  ///< in the file
  std::uint64_t stored_size = 0;
  std::uint64_t raw_size = 0;
  std::uint64_t checksum = 0;  ///< XXH3-64 of the stored bytes

  [[nodiscard]] std::uint64_t end() const { return place + stored_size; }
  friend bool operator==(const BlockHandle&, const BlockHandle&) = default;
};

/// Light compression looks for no repeated strings where they are rare: in digests and random ids.
enum class Matches : std::uint8_t { sought = 1, rare = 2 };

class BlockCompressor {
 public:
  explicit BlockCompressor(int level);
  [[nodiscard]] std::expected<std::string, Error> compress(const RawBlock& block, Matches matches = Matches::sought);

 private:
  struct Closer {
    void operator()(ZSTD_CCtx_s* context) const noexcept;
  };
  std::unique_ptr<ZSTD_CCtx_s, Closer> context_;
  int level_;
};

/// Error: damaged.
[[nodiscard]] std::expected<void, Error> verify_block(const BlockHandle& handle, std::string_view stored);
/// Verifies `stored` before zstd sees it. Error: damaged.
[[nodiscard]] std::expected<raft::Bytes, Error> decompress_block(const BlockHandle& handle, std::string_view stored);

/// The two parts of a stored block.
struct BlockParts {
  std::uint64_t own_raw_size = 0;  ///< of its first frame
  std::string_view copied_frames;
};
/// Any bytes are safe. Without a second frame, all of the block is its own.
[[nodiscard]] BlockParts parts_of(const BlockHandle& handle, std::string_view stored);

/// Copied frames were verified before they entered the log, so a new pack is checked without decompressing them.
enum class CopiedFrames : std::uint8_t { decompress = 1, trust = 2 };
/// decompress_block, into room for the handle's raw size. What trusted frames hold is left unset.
[[nodiscard]] std::expected<void, Error> decompress_block_to(char* out, const BlockHandle& handle,
                                                             std::string_view stored, CopiedFrames copied);

}  // namespace weir::storage::packs
