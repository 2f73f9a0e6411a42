#pragma once

#include <cstdint>
#include <string_view>

#include "clients/cpp/client.hpp"

/// Reads and deletes the keys of a topic. An empty key stands for the events that have none. To get all keys, and then
/// their changes, subscribe from "state".
namespace weir::client {

struct GetKeyOptions {
  bool linearizable = false;  ///< the default, unless ClientOptions::on_stale is set
  Payload payload = Payload::shown;
  std::uint64_t min_position = 0;  ///< only a member that has applied this position responds
  bool accepts_stale = false;      ///< read one member's replica, which needs no majority; not with `linearizable`
};

/// Returns the latest event of a key. If it has none, or is deleted: errc::refused, with the problem `not-found`.
[[nodiscard]] Result<ReceivedEvent> get_key(Client& client, std::string_view topic, std::string_view key,
                                            const GetKeyOptions& options = {});

/// Stores a tombstone, whether or not the key has an event. As with any publish, it is retried after a lost response
/// only if it has an `id`: a duplicate could delete a newer value. A closed topic takes no tombstone: its key is
/// erased, and the result has position 0.
[[nodiscard]] Result<Published> delete_key(Client& client, std::string_view topic, std::string_view key,
                                           std::string_view id = {});

}  // namespace weir::client
