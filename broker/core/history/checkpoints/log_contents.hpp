// Finds out what a log contains, without a node. `weir restore` and `weir recover` use it on a folder that nobody else
// uses.
// Any thread may call it. It blocks for as long as the disk takes.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>

#include "raft/types.hpp"
#include "storage/log_store.hpp"
#include "wire/config_entry.hpp"

namespace weir::broker {

class LocalState;
struct PackedName;

/// Everything is as of `index`.
struct LogContents {
  raft::Index index;
  raft::Term term;  ///< of that entry
  Position position;
  std::uint64_t events = 0;  ///< those that are retained
  std::uint64_t topics = 0;
  std::uint64_t ids = 0;          ///< those that are remembered as long as their events
  std::uint64_t forever_ids = 0;  ///< those that outlive their events
  std::uint64_t bytes = 0;        ///< of the bodies that are retained
  std::uint64_t time_ms = 0;      ///< log time
  std::uint64_t digest = 0;       ///< equal on all nodes that have applied the same entries
  wire::ConfigEntry config;       ///< in force
  Position committed;             ///< the log itself shows that it was committed up to this event
  std::set<std::uint64_t> packs;  ///< the numbers of those that the log has in use
};

/// For a replay with other packs than those of the store.
struct ReplayPacks {
  std::shared_ptr<storage::PackStore> store = nullptr;
  /// Gets the state before each entry, and the ids that the entry looks for in packs.
  std::function<void(const LocalState&, std::span<const PackedName>)> looks_up = nullptr;
};

/// Applies what the store holds up to `last`, beginning with its newest checkpoint. Requires that nothing writes to it.
/// `look` gets the state there.
[[nodiscard]] std::expected<LogContents, storage::Error> contents_of_log(
    storage::LogStore& store, raft::Index last, const std::function<void(const LocalState&)>& look = nullptr,
    const ReplayPacks& packs = {});

/// `position 12, 11 events (340 bytes) in 2 topics, 5 ids, digest 00f1…`
[[nodiscard]] std::string to_text(const LogContents& contents);

}  // namespace weir::broker
