// Reads entries from the files of the log. Each call copies what it returns, so no reader holds on to a file.
//
// Thread rule: any thread.
#pragma once

#include <cstddef>
#include <expected>
#include <semaphore>
#include <vector>

#include "raft/entry.hpp"
#include "storage/current_files.hpp"
#include "storage/error.hpp"
#include "storage/log/chunk_maps.hpp"
#include "storage/log/segment_open.hpp"

namespace weir::storage {

class EntryReader {
 public:
  explicit EntryReader(const CurrentFiles& files) : files_(files) {}

  /// See LogStore::read. kLogReadersMax calls run at the same time; one more waits for its turn.
  [[nodiscard]] std::expected<std::vector<raft::Entry>, Error> read(raft::Index first, raft::Index last,
                                                                    std::size_t bytes_max) const;

 private:
  using Slots = std::counting_semaphore<kLogReadersMax>;
  class Slot;

  const CurrentFiles& files_;
  mutable Slots slots_{kLogReadersMax};
  mutable ChunkMaps maps_;
};

}  // namespace weir::storage
