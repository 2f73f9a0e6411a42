// Whether a pack may be written on a disk that takes no more events (docs/design/packs.md#a-full-disk).
// Any thread but the core strand, as it asks the file system.
#pragma once

#include <cstdint>

#include "storage/log_store.hpp"

namespace weir::broker {

/// What a pack is made from.
struct PackInputs {
  std::uint64_t pack_bytes = 0;    ///< the files of packs
  std::uint64_t logged_bytes = 0;  ///< about what its entries take in the log
  raft::Index packed_to;           ///< the end of the shelf before it
  raft::Index last_index;
};

/// True if the reserve is whole, or no smaller than now, once the pack is written and what it replaces has gone. So no
/// pack uses up the room that a later one needs in order to free space.
[[nodiscard]] bool has_room_for_pack(const storage::LogStore& log, const PackInputs& inputs, std::uint64_t bytes);

}  // namespace weir::broker
