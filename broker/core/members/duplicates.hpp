// Tells a member that has restarted from one that runs twice, as when a disk image is booted beside it. Both call with
// the member's incarnation and a new boot nonce, and the old connection may look open in both cases. So the connected
// process is probed (docs/design/consensus.md#duplicates).
// Runs on the core strand. The network outlives it.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "broker/core/ports/ports.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

class Duplicates {
 public:
  enum class Finding : std::uint8_t {
    silent = 1,     ///< the connected process has not responded in time
    probing = 2,    ///< not known yet: the caller must call again
    duplicate = 3,  ///< the connected process has responded since the caller first called
  };

  /// Probes are numbered from this node's `boot_nonce` on, so that replies to its earlier processes match none.
  Duplicates(PeerNetwork& network, std::uint64_t boot_nonce) : network_(network), last_number_(boot_nonce) {}

  /// A member's process has sent a hello, or responded to a probe.
  void runs(const wire::Hello& process);
  /// Whether another process with the same incarnation has run lately.
  [[nodiscard]] bool has_rival(const wire::Hello& caller) const;

  /// Probes `connected`, unless a probe is in flight. `caller` is another process with its incarnation.
  [[nodiscard]] Finding check(const wire::Hello& connected, const wire::Hello& caller);
  /// True: this is the reply to the probe in flight, from the process that was probed.
  [[nodiscard]] bool responded(raft::NodeId peer, const PeerLife& life, const wire::ProbeReply& reply);
  /// The process that was connected under this name no longer is.
  void disconnected(raft::NodeId peer) { probes_.erase(peer); }

  /// Repeats the probes in flight. Time is counted in these calls, so a pause of this node makes nobody look silent.
  void tick();

 private:
  struct Caller {
    PeerLife life = {};
    std::uint32_t ticks = 0;  ///< since it was last seen to run
    bool is_duplicate = false;
  };
  struct PendingProbe {
    std::uint64_t number = 0;
    std::uint64_t probed_nonce = 0;
    std::uint64_t caller_nonce = 0;  ///< whose hello it follows
    std::uint32_t ticks = 0;
  };

  [[nodiscard]] Caller* find(raft::NodeId peer, std::uint64_t boot_nonce);
  void send(raft::NodeId peer, const PendingProbe& probe);

  PeerNetwork& network_;
  std::uint64_t last_number_;
  std::map<raft::NodeId, std::vector<Caller>> callers_;  ///< at most kCallersMax for each name
  std::map<raft::NodeId, PendingProbe> probes_;
};

}  // namespace weir::broker
