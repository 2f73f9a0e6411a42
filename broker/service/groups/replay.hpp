// Hands dead letters to their group again: copies them into a topic that only this group reads, each with an id by
// which a second copy is a duplicate (docs/design/groups.md#replay).
// Runs on the client's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>

#include "broker/service/session/client_session.hpp"

namespace weir::broker {

struct ReplayRequest {
  std::string group;
  Offset from = {};                  ///< in the dead-letter topic
  std::optional<Offset> until = {};  ///< exclusive; empty = its end
  /// Without it, a dead-letter topic with several partitions is read whole, and the two above, like `next` and `until`
  /// of the result, count positions.
  std::optional<std::uint16_t> partition = {};
  // --- what the letters must have
  std::optional<Pattern> topic = {};
  std::optional<std::string> key = {};
  std::string reason = {};  ///< a part of it
  bool is_dry_run = false;
  std::uint32_t timeout_ms = 0;
};

/// One request looks at a bounded number of letters.
struct Replayed {
  std::string dead_letter_topic;
  std::uint64_t matched = 0;
  std::uint64_t replayed = 0;
  std::uint64_t duplicates = 0;
  std::optional<Offset> next = {};  ///< where the next request continues; empty = it has reached `until`
  Offset until = {};
};

boost::asio::awaitable<std::expected<Replayed, Failure>> replay_letters(std::shared_ptr<ClientSession> session,
                                                                        ReplayRequest asked);

}  // namespace weir::broker
