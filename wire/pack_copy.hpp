// The copy of a pack in the bucket, as the log records it and as members talk about it
// (docs/design/packs.md#the-bucket). Values only: no thread rule.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>

#include "raft/types.hpp"
#include "wire/error.hpp"

namespace weir::wire {

inline constexpr std::size_t kObjectKeyBytesMax = 255;
inline constexpr std::size_t kPackFactCount = 9;

struct PackCopy {
  std::uint64_t pack = 0;  ///< its number
  std::string key = {};    ///< of the object, below the bucket's prefix
  raft::Index begun = {};  ///< the leader had applied this entry when it ordered the upload
  std::uint64_t bytes = 0;
  std::uint64_t body_bytes = 0;     ///< the events, with which the object begins
  std::uint64_t rest_checksum = 0;  ///< XXH3-64 of all behind them, which has the checksums of their blocks
  std::array<std::uint64_t, kPackFactCount> facts = {};  ///< what building the pack has found out
  friend bool operator==(const PackCopy&, const PackCopy&) = default;
};

[[nodiscard]] raft::Bytes encode(const PackCopy& copy);
[[nodiscard]] std::expected<PackCopy, Error> decode_pack_copy(const raft::Bytes& data);

}  // namespace weir::wire
