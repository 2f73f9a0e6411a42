// The prefix of every row that storage/ writes. For the sources that know the bytes: schema, segment_seal,
// checkpoint_file, id_run, snapshot_content, packs/. Pure functions, safe from any thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "raft/types.hpp"
#include "storage/error.hpp"
#include "storage/schema.hpp"
#include "values/checksum.hpp"
#include "values/little_endian.hpp"

namespace weir::storage {

/// On disk these numbers are readable as text.
enum class Magic : std::uint32_t {
  identity = 0x4e444957,      // WIDN
  hard_state = 0x54534857,    // WHST
  segment_list = 0x534c5357,  // WSLS
  segment_head = 0x47455357,  // WSEG
  segment_seal = 0x4c455357,  // WSEL
  id_run = 0x53444957,        // WIDS; WIDR had its filter in another order, and is made again
  chunk = 0x4b484357,         // WCHK
  checkpoint = 0x504b4357,    // WCKP
  snapshot = 0x504e5357,      // WSNP
  pack = 0x4b415057,          // WPAK
  eviction = 0x43564557,      // WEVC
  object = 0x4a424f57,        // WOBJ
};

// Every row and chunk begins with: checksum (of everything after it), magic, version, two zero bytes.
inline constexpr std::size_t kChecksumEnd = 8;
inline constexpr std::size_t kMagicOffset = 8;
inline constexpr std::size_t kVersionOffset = 12;
inline constexpr std::size_t kPrefixSize = 16;
/// The version of every row except the head of a rewritten file (kFormatVersion).
inline constexpr std::uint16_t kRowVersion = 2;

using little_endian::load;
using little_endian::store;

[[nodiscard]] inline std::uint64_t load_u64(std::string_view in, std::size_t offset) {
  return load<std::uint64_t>(in.data() + offset);
}

[[nodiscard]] inline std::uint64_t checksum_of(std::string_view row) {
  return xxh3(row.substr(kChecksumEnd));
}

/// Fills in the prefix and returns the row's checksum.
inline std::uint64_t seal(std::span<char> row, Magic magic, std::uint16_t version = kRowVersion) {
  store(row.data() + kMagicOffset, std::to_underlying(magic));
  store(row.data() + kVersionOffset, version);
  store(row.data() + kVersionOffset + 2, std::uint16_t{0});
  const std::uint64_t checksum = checksum_of({row.data(), row.size()});
  store(row.data(), checksum);
  return checksum;
}

[[nodiscard]] inline std::unexpected<Error> damaged(std::string text) {
  return std::unexpected(Error{Errc::damaged, std::move(text)});
}

/// The checks that every row must pass before any of its fields is used. `what` names the row in the error.
[[nodiscard]] inline std::expected<void, Error> check_prefix(std::string_view row, Magic magic, std::size_t size_min,
                                                             const char* what,
                                                             std::uint16_t version_max = kFormatVersion) {
  if (row.size() < std::max(size_min, kPrefixSize)) { return damaged(std::string(what) + " is too short"); }
  if (load_u64(row, 0) != checksum_of(row)) { return damaged(std::string(what) + " does not match its checksum"); }
  if (load<std::uint32_t>(row.data() + kMagicOffset) != std::to_underlying(magic)) {
    return damaged(std::string(what) + " has the magic number of something else");
  }
  const auto version = load<std::uint16_t>(row.data() + kVersionOffset);
  if (version > version_max) {
    return std::unexpected(Error{Errc::version, std::string(what) + " has format version " + std::to_string(version) +
                                                    ", this build knows up to " + std::to_string(version_max) +
                                                    "; run a newer weir"});
  }
  return {};
}

/// An index as it appears in file names: with leading zeros, so that names sort like indexes.
[[nodiscard]] inline std::string digits_of(raft::Index index) {
  const std::string digits = std::to_string(index.value);
  return std::string(20 - digits.size(), '0') + digits;
}

}  // namespace weir::storage
