// DEDUP entries of the log, and their codec (wire/entry.fbs). Values only; any thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "raft/entry.hpp"
#include "wire/error.hpp"
#include "wire/event.hpp"
#include "wire/level.hpp"

namespace weir::wire {

/// The name of a worker, such as its host and process: it is kept with each id that it claims.
inline constexpr std::size_t kOwnerBytesMax = 128;
/// The limit for the source of an id that is claimed with a lease, as clients have it for all ids (docs/api/limits.md).
inline constexpr std::size_t kLeasedSourceBytesMax = 1024;

/// Numbers are in the log: never re-used.
enum class ClaimAction : std::uint8_t {
  claim = 0,
  release = 1,  ///< from Level::owned_ids on: the owner gives the id back. Without an owner: cancels a delayed event
};

/// DEDUP: ids claimed without events.
struct IdClaim {
  std::string topic;
  std::string source;
  std::string id;
  // --- from Level::owned_ids on
  std::string owner = {};      ///< the only one who can release the id, or renew its lease; empty = nobody
  std::uint64_t lease_ms = 0;  ///< how long the id is claimed, by log time; 0 = for good
  ClaimAction action = ClaimAction::claim;
  friend bool operator==(const IdClaim&, const IdClaim&) = default;

  /// The level from which on all members understand the claim.
  [[nodiscard]] Level level() const {
    if (action == ClaimAction::release && owner.empty()) { return Level::schedule; }
    return owner.empty() && lease_ms == 0 ? Level::first : Level::owned_ids;
  }
};
/// From Level::lasting_ids on: the id of a delayed event that was replaced or removed. Only a leader proposes it.
struct ReplacedId {
  using Name = std::array<char, 16>;

  std::string topic;
  Hash128 hash;     ///< id_hash
  Name name = {};   ///< the cryptographic digest of topic, source and id that packs have
  Hash128 content;  ///< normal_content_digest
  std::uint64_t due_ms = 0;
  friend bool operator==(const ReplacedId&, const ReplacedId&) = default;
};
struct DedupEntry {
  std::uint64_t time_ms = 0;
  std::vector<IdClaim> claims;           ///< each a request of its own
  std::vector<std::uint64_t> numbers{};  ///< as in merge(): one per claim, or none
  std::vector<ReplacedId> replaced{};    ///< in place of claims
  friend bool operator==(const DedupEntry&, const DedupEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const DedupEntry& entry);
[[nodiscard]] std::expected<DedupEntry, Error> decode_dedup(const raft::Bytes& data);

}  // namespace weir::wire
