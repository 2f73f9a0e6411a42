// What stands for an id where its text must not outlive an erasure (storage/README.md#ids-of-version-2).
// Pure: no thread rule.
#pragma once

#include <array>
#include <string_view>

namespace weir::storage::packs {

using IdDigest = std::array<char, 16>;

/// The first half of SHA-256 of the topic without its partition, the source and the id, each behind its size.
[[nodiscard]] IdDigest id_digest(std::string_view topic, std::string_view source, std::string_view id);

}  // namespace weir::storage::packs
