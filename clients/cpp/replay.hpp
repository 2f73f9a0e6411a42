// Hands a group's dead letters to that group again. The thread rule is that of the Client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "clients/cpp/client.hpp"

namespace weir::client {

/// Selects dead letters; by default, all that exist when the replay begins.
struct ReplayOptions {
  std::optional<std::uint64_t> from = {};   ///< an offset in the dead-letter topic
  std::optional<std::uint64_t> until = {};  ///< exclusive
  std::string topic = {};                   ///< a pattern for the original's topic
  std::string key = {};
  std::string reason = {};  ///< a part of the reason
  bool dry_run = false;     ///< only count what matches
  /// Of the dead-letter topic. Without it, `from` and `until` of a topic with several are positions.
  std::optional<std::uint32_t> partition = {};
};

struct Replayed {
  std::string dead_letter;  ///< the topic
  std::uint64_t matched = 0;
  std::uint64_t replayed = 0;
  std::uint64_t duplicates = 0;  ///< letters that were replayed before, perhaps by a try whose response was lost
};

/// Sends one request for each 1,000 letters. Other readers of the original topics see nothing. Each letter is replayed
/// once, so after an error it is safe to call this again.
[[nodiscard]] Result<Replayed> replay_group(Client& client, std::string_view group, const ReplayOptions& options = {});

}  // namespace weir::client
