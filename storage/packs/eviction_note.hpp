// The file of an evicted pack is the pack without its events, followed by a note that names the object which has them
// (storage/README.md#evicted-packs). Values and pure functions: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "storage/error.hpp"

namespace weir::storage::packs {

struct EvictionNote {
  std::string key;               ///< of the object
  std::uint64_t body_bytes = 0;  ///< the size of the events, with which the object begins
  std::uint64_t rest_bytes = 0;  ///< the size of all behind them, with which the file begins
};

/// Set in the size that ends a file, if that is the size of a note and not of a trailer.
inline constexpr std::uint32_t kNoteFlag = std::uint32_t{1} << 31U;

/// The whole file. `rest` is the object from `body_bytes` on.
[[nodiscard]] std::string evicted_file(std::string rest, std::string_view key, std::uint64_t body_bytes);
/// `place` is where the note begins in the file. Errors: damaged, version.
[[nodiscard]] std::expected<EvictionNote, Error> decode_note(std::string_view bytes, std::uint64_t place);

}  // namespace weir::storage::packs
