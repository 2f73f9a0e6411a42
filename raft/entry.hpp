// Log entries and the rest of Raft's persistent state. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "raft/configuration.hpp"
#include "raft/types.hpp"

namespace weir::raft {

/// What an entry does when it is applied. The numbers are on disk and on the wire: never re-used.
enum class Command : std::uint8_t {
  noop = 1,     ///< §8: the first entry of a leader's term; carries no data
  publish = 2,  ///< SET: events for topics (wire/entry.fbs, PublishEntry)
  dedup = 3,    ///< claims of event ids without events (wire/entry.fbs, DedupEntry)
  topic = 4,    ///< settings of a topic
  group = 5,    ///< consumer group state
  config = 6,   ///< the cluster's members (wire/entry.fbs, ConfigEntry)
  retain = 7,   ///< retention floors
  digest = 8,   ///< digests of the replicas' state
  batch = 9,    ///< events and commits of groups, together or not at all (wire/entry.fbs, PublishEntry)
  /// Stands for an entry without retained content in a file that release 0.1 has rewritten. It has no data. It
  /// can be read, but is never applied, proposed or sent.
  hollow = 10,
  level = 11,  ///< the feature level in force from here on (wire/level.hpp)
  token = 12,  ///< tokens are created and removed (wire/token.hpp)
  pack = 13,   ///< old events move into packs (wire/entry.fbs, PackEntry)
  kafka = 14,  ///< producers, groups and offsets of Kafka clients (wire/kafka.hpp)
};

/// The name that `weir raft log` prints ("NOOP", "SET", "DEDUP", ...); "UNKNOWN" for a number of a later version.
[[nodiscard]] std::string_view to_string(Command command);

/// One log entry: `index u64 | term u64 | command u8 | data bytes`, and the checksum that travels with the data.
struct Entry {
  Index index;
  Term term;
  Command command = Command::noop;
  /// XXH3-64 of `data`, seeded with `command`, computed by the proposer (wire::entry_checksum); 0 for noop and hollow
  /// entries. raft/ carries it without reading it.
  std::uint64_t checksum = 0;
  Bytes data;
  /// For CONFIG entries, `data` as decoded by the shell (docs/design/consensus.md#configurations). Null for all other
  /// entries, and for those that the shell reads from its store to be sent on.
  ConfigurationPtr configuration = nullptr;

  /// `configuration` is left out because it only repeats `data`.
  friend bool operator==(const Entry& a, const Entry& b) {
    return a.index == b.index && a.term == b.term && a.command == b.command && a.checksum == b.checksum &&
           a.data == b.data;
  }
};

/// An entry before the leader has given it a place in the log.
struct Proposal {
  Command command = Command::publish;
  std::uint64_t checksum = 0;
  Bytes data;
  ConfigurationPtr configuration = nullptr;  ///< as in Entry
};

/// Figure 2, "persistent state on all servers", without the log itself.
struct HardState {
  Term current_term;
  NodeId voted_for = kNobody;

  friend bool operator==(const HardState&, const HardState&) = default;
};

/// A run of entries with the same term, from `first` up to the next run's `first`. The runs of a log answer every
/// prev_log_term check without the entries themselves.
struct TermRun {
  Term term;
  Index first;

  friend bool operator==(const TermRun&, const TermRun&) = default;
};

}  // namespace weir::raft
