// What a mirror stores at its target with each batch. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

enum class MirrorRole : std::uint8_t { plain = 1, standby = 2, promoted = 3 };

/// What a standby remembers of its copies.
struct CopyNotes {
  struct Epoch {
    std::string name;
    std::uint64_t first = 0;  ///< the source's position from which copies have it in their origin
  };
  /// Copies that the target cannot remove yet.
  struct Deferred {
    std::string topic;
    std::vector<std::string> origins;
  };

  std::uint64_t unmarked_to = 0;  ///< copies of the source's events up to this position may have no origin
  std::vector<Epoch> epochs = {};
  std::vector<Deferred> deferred = {};
  std::vector<std::string> with_ttl = {};  ///< topics or patterns
};

struct MirrorCheckpoint {
  std::string pattern = {};
  std::string cursor = {};   ///< of the source: everything up to here is copied; empty: nothing yet
  std::uint64_t copied = 0;  ///< events, since the mirror's first start
  std::string writer = {};   ///< a random name of the process that wrote it
  MirrorRole role = MirrorRole::plain;
  /// The target may have had the source's events up to this position before the mirror's first start.
  std::uint64_t overlap_to = 0;
  std::uint64_t began_at = 0;    ///< the end of the target's log at that start
  std::uint64_t duplicates = 0;  ///< events of its batch whose ids the target was known to have
  CopyNotes copies = {};
};

[[nodiscard]] std::string encode_checkpoint(const MirrorCheckpoint& checkpoint);
[[nodiscard]] std::optional<MirrorCheckpoint> decode_checkpoint(std::string_view json);

}  // namespace weir::cli
