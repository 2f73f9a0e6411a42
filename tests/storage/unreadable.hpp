// A disk that does not give back what it has: this binary's own pread is the one that storage/ and liblmdb call.
// One at a time, set and removed by the test; any thread may read meanwhile.
#pragma once

#include <cstdint>
#include <string>

namespace weir::storage {

/// While it lives, whoever reads one of these bytes of the file gets EIO; `times` times at most.
class UnreadableBytes {
 public:
  UnreadableBytes(const std::string& path, std::uint64_t begin, std::uint64_t end, std::int64_t times = INT64_MAX);
  UnreadableBytes(const UnreadableBytes&) = delete;
  UnreadableBytes& operator=(const UnreadableBytes&) = delete;
  ~UnreadableBytes();
};

}  // namespace weir::storage
