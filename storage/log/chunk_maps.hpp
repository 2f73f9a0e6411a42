// Remembers the checksums of small pieces of chunks that were verified whole. Readers that each want one entry of a
// large chunk then verify only their piece of it. No data is kept, so every byte is still verified when it is read.
//
// Thread rule: any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/types.hpp"
#include "storage/schema.hpp"

namespace weir::storage {

/// The verified records of consecutive entries.
struct Records {
  raft::Index first;
  raft::Index last;
  std::string_view bytes;
};

class ChunkMaps {
 public:
  using Load = std::function<bool(std::string_view)>;

  /// `chunks_max`: by default the maps of 1 GiB of log, which take 6 MiB.
  explicit ChunkMaps(std::size_t chunks_max = 1024) : chunks_max_(chunks_max) {}

  /// The oldest map makes way.
  void add(const ChunkView& chunk);
  /// The pieces of `value` that hold the entries from `first` to `last`, as far as the chunk has them. nullopt: the
  /// caller must verify the whole chunk, which is unknown, has changed, or is wanted for the most part. `load` gets
  /// each part of `value` before it is read, and says whether it can be.
  [[nodiscard]] std::optional<Records> find(std::uint64_t segment_id, raft::Index chunk_first, std::string_view value,
                                            raft::Index first, raft::Index last, const Load& load = nullptr) const;

 private:
  struct Piece {
    raft::Index last;
    std::uint64_t checksum = 0;
    std::size_t end = 0;  ///< in the chunk's body
  };
  struct Map {
    std::uint64_t checksum = 0;  ///< of the chunk
    std::size_t body_size = 0;
    std::vector<Piece> pieces = {};
  };
  using Key = std::pair<std::uint64_t, raft::Index>;  ///< the segment, and the chunk's first index

  [[nodiscard]] std::shared_ptr<const Map> map_of(const Key& key, std::uint64_t checksum) const;

  const std::size_t chunks_max_;
  mutable std::mutex mutex_;  ///< protects the two below
  std::map<Key, std::shared_ptr<const Map>> maps_;
  std::deque<Key> order_;  ///< oldest first
};

}  // namespace weir::storage
