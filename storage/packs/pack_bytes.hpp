// The bytes of a pack in memory, in the pieces in which they were made. One buffer of tens of MiB would cost a copy,
// and a page fault for each 4 KiB, as the allocator seldom has that much in a row. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/types.hpp"
#include "storage/error.hpp"

namespace weir::storage::packs {

class PackBytes {
 public:
  PackBytes() = default;
  explicit PackBytes(raft::Bytes whole) { append(std::move(whole)); }

  void append(raft::Bytes piece);

  [[nodiscard]] std::uint64_t size() const { return ends_.empty() ? 0 : ends_.back(); }
  /// Up to `size_max` bytes from `offset` on, in order.
  [[nodiscard]] std::vector<std::string_view> parts(std::uint64_t offset = 0,
                                                    std::uint64_t size_max = UINT64_MAX) const;
  /// As ReadAt.
  [[nodiscard]] std::expected<void, Error> read_at(std::uint64_t offset, std::span<char> out) const;
  [[nodiscard]] bool has_at(std::uint64_t offset, std::string_view bytes) const;

 private:
  std::vector<raft::Bytes> pieces_;
  std::vector<std::uint64_t> ends_;  ///< of each piece
};

}  // namespace weir::storage::packs
