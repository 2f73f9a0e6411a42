// The messages with which members detect copies of each other's data directories
// (docs/design/consensus.md#older-copies), and say whether they serve clients. Only a node that knows
// Level::member_checks gets them. Each may be lost, so senders repeat them. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "raft/types.hpp"

namespace weir::wire {

/// Asks whether the process at the other end of the connection is still running.
struct Probe {
  std::uint64_t number = 0;  ///< returned in the reply
  friend bool operator==(const Probe&, const Probe&) = default;
};
struct ProbeReply {
  std::uint64_t number = 0;
  friend bool operator==(const ProbeReply&, const ProbeReply&) = default;
};

/// What one process of a member has had on its disk.
struct MemberAck {
  raft::NodeId node = {};
  std::uint64_t incarnation = 0;
  std::uint64_t boot_nonce = 0;
  raft::Term term = {};
  raft::Index index = {};  ///< its log reached this far in `term`; 0 = unknown
  friend bool operator==(const MemberAck&, const MemberAck&) = default;
};
/// From the leader: the most that each member is known to have had, the leader included.
struct AckReport {
  std::vector<MemberAck> members;
  friend bool operator==(const AckReport&, const AckReport&) = default;
};

/// What /readyz says. Numbers are on the wire.
enum class Readiness : std::uint8_t {
  ready = 1,
  unready = 2,  ///< for another reason than the two below
  lagging = 3,
  stale = 4,
};
/// From each member to all others.
struct ReadyReport {
  Readiness readiness = Readiness::unready;
  friend bool operator==(const ReadyReport&, const ReadyReport&) = default;
};

struct MemberCheck {
  std::variant<Probe, ProbeReply, AckReport, ReadyReport> body;
  friend bool operator==(const MemberCheck&, const MemberCheck&) = default;
};

}  // namespace weir::wire
