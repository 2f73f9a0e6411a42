// CONFIG entries of the log, and their codec (wire/entry.fbs). Values only; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "raft/entry.hpp"
#include "wire/error.hpp"

namespace weir::wire {

/// CONFIG: the cluster's members.
enum class MemberKind : std::uint8_t {
  voter = 0,
  learner = 1,  ///< receives the log but has no vote
  joining = 2,  ///< a learner that the leader makes a voter as soon as it has caught up
  awaited = 3,  ///< lost its data folder: not a member until it returns empty, then joining
};
struct Member {
  raft::NodeId node;
  std::string name;
  std::string raft_address;  ///< host:port
  std::string http_address;
  std::uint64_t incarnation = 0;  ///< random per data folder: a wiped disk is another member
  MemberKind kind = MemberKind::voter;
  friend bool operator==(const Member&, const Member&) = default;
};
/// An epoch of the log that this one was restored or recovered from.
struct Ancestor {
  std::string epoch;
  Position position;  ///< both have the same events up to here
  friend bool operator==(const Ancestor&, const Ancestor&) = default;
};
inline constexpr std::size_t kAncestorsMax = 16;
struct ConfigEntry {
  std::string cluster_id;
  std::string epoch;  ///< 'e' + 8 base32 characters; the first half of every cursor
  std::vector<Member> members;
  std::vector<Ancestor> ancestors = {};  ///< oldest first
  friend bool operator==(const ConfigEntry&, const ConfigEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const ConfigEntry& entry);
[[nodiscard]] std::expected<ConfigEntry, Error> decode_config(const raft::Bytes& data);

/// A member's number: XXH3-64 of its name, never 0.
[[nodiscard]] raft::NodeId node_id(std::string_view name);

}  // namespace weir::wire
