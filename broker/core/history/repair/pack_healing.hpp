// Replaces damaged packs with the copies of peers, one pack at a time (docs/design/packs.md#damage). A round asks each
// connected member in turn, and then reads this node's own copy again. Rounds are repeated with growing pauses.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/history/checkpoints/checkpoints.hpp"
#include "broker/core/history/checkpoints/log_trimming.hpp"
#include "broker/core/history/shelf/pack_work.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/tasks/backoff.hpp"
#include "broker/core/tasks/task.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

/// What cannot continue without a pack.
enum class Blocks : std::uint8_t {
  readers = 1,
  node = 2,  ///< apply or the packer
};

class PackHealing : public Task {
 public:
  PackHealing(const Self& self, const Members& members, const Roster& roster, LocalState& state,
              Checkpoints& checkpoints, LogTrimming& trimming, Disk& disk, PeerNetwork& network, const Clock& clock,
              Life& life);

  /// This copy cannot be read. Nothing happens if another has replaced it already.
  void found(const storage::PackFilePtr& file, const storage::Error& error, Blocks blocks);
  void receive(raft::NodeId peer, const wire::PackPiece& piece);
  /// A large frame of `peer` is arriving. It may be the piece, or hold that up.
  void receiving_from(raft::NodeId peer, wire::FrameType type);
  void tick() override;
  void reset() override;

  [[nodiscard]] std::size_t damaged() const { return damaged_.size(); }
  /// The damaged packs for which no member has had a copy.
  [[nodiscard]] std::set<std::uint64_t> without_copy() const;
  /// Since the start.
  [[nodiscard]] std::uint64_t healed() const { return healed_; }

 private:
  struct Damage {
    std::weak_ptr<const storage::PackFile> file;
    Blocks blocks = Blocks::readers;
    Backoff rounds{Backoff::Limits{.first_us = 1'000'000, .longest_us = 32'000'000}};
  };
  /// The pieces of one peer's copy.
  struct Transfer {
    raft::NodeId peer;
    std::uint64_t number = 0;
    std::uint64_t size = 0;  ///< 0 until the first piece is here
    std::string bytes = {};
    /// A request or its answer may be lost.
    Backoff repeats{Backoff::Limits{.first_us = 1'000'000, .longest_us = 4'000'000}};
    std::uint64_t deadline_us = 0;  ///< for the next piece
  };
  struct Round {
    BuiltPack pack;
    std::vector<raft::NodeId> peers = {};  ///< that were not asked yet
    std::size_t voters_past_it = 0;        ///< that have answered PackAnswer::replaced
    std::string outcomes = {};             ///< for people
    /// Empty while the disk is at work.
    std::optional<Transfer> transfer = std::nullopt;
  };

  /// Forgets the copies that have left the store, and hastens that for those that the shelf no longer has.
  void drop_replaced();
  void begin_round(const BuiltPack& pack);
  void ask_next_peer();
  void request_piece();
  void peer_failed(raft::NodeId peer, const std::string& why);
  void store_copy();
  void verify_own_copy();
  void take_into_use(const storage::PackFilePtr& file);
  void round_failed(const storage::Error& error);

  const Self& self_;
  const Members& members_;
  const Roster& roster_;
  LocalState& state_;
  Checkpoints& checkpoints_;
  LogTrimming& trimming_;
  Disk& disk_;
  PeerNetwork& network_;
  const Clock& clock_;
  Life& life_;
  std::map<std::uint64_t, Damage> damaged_;  ///< by the number of the pack
  std::optional<Round> round_;
  std::uint64_t transfers_ = 0;
  std::uint64_t healed_ = 0;
};

}  // namespace weir::broker
