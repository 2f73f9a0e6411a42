// A key and its place, as a run stores them (storage/README.md has the bytes). Values only: no thread rule.
#pragma once

#include <compare>
#include <cstdint>

#include "raft/check.hpp"
#include "storage/ids/id_run.hpp"

namespace weir::storage {

struct IdRecord {
  /// An entry of 12 MiB has fewer events than 2^22.
  static constexpr unsigned kOrdinalBits = 22;
  static constexpr std::uint64_t kOrdinalMax = (std::uint64_t{1} << kOrdinalBits) - 1;
  static_assert(IdKey::kBits + kOrdinalBits == 64);

  std::uint64_t key_and_ordinal = 0;
  std::uint64_t log_index = 0;

  [[nodiscard]] static IdRecord of(const KeyedPlace& id) {
    WEIR_CHECK(id.place.ordinal <= kOrdinalMax, id.place.ordinal);
    return {.key_and_ordinal = (id.key.value << kOrdinalBits) | id.place.ordinal,
            .log_index = id.place.log_index.value};
  }
  [[nodiscard]] IdKey key() const { return {key_and_ordinal >> kOrdinalBits}; }
  [[nodiscard]] IdPlace place() const {
    return {.log_index = raft::Index{log_index}, .ordinal = static_cast<std::uint32_t>(key_and_ordinal & kOrdinalMax)};
  }
  friend auto operator<=>(const IdRecord&, const IdRecord&) = default;
};

}  // namespace weir::storage
