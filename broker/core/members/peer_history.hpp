// Remembers what a peer has shown to have on its disk, to this node or to a leader. If a data folder is replaced by
// an older copy of itself, this reveals it (FAULTS 25). It is kept in memory: a node that has just started knows
// nothing yet.
// Runs on the core strand. Deterministic.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "broker/core/ports/ports.hpp"
#include "raft/message.hpp"
#include "wire/config_entry.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

class PeerHistory {
 public:
  /// A message came from this process of the peer.
  void heard(const PeerLife& life, const raft::Message& message);
  /// Replaces what is known of another incarnation.
  void add(const wire::MemberAck& ack);
  /// The most that any process on the member's data folder has shown.
  [[nodiscard]] std::optional<wire::MemberAck> most(const wire::Member& member) const;
  [[nodiscard]] bool empty() const { return !known_; }
  /// Compares `hello` with what other processes on the same data folder have shown. Returns what is missing, or nothing
  /// if all is well. The process must be known to run: one that has ended is contradicted by its successor.
  [[nodiscard]] std::optional<std::string> contradiction(const wire::Hello& hello) const;

 private:
  /// What was durable on a peer. A disk never goes back in this order: only a later term truncates a log.
  struct Shown {
    raft::Term term = {};
    raft::Index index = {};  ///< acknowledged in `term`
    friend auto operator<=>(const Shown&, const Shown&) = default;
  };
  struct Process {
    std::uint64_t boot_nonce = 0;
    Shown shown = {};
  };
  /// The two processes that have shown most. No process is measured by itself, so the first needs the second.
  struct Directory {
    std::uint64_t incarnation = 0;
    Process first = {};
    Process second = {};
  };

  std::optional<Directory> known_;
};

}  // namespace weir::broker
