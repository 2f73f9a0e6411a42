#include "broker/core/history/packing.hpp"

#include <algorithm>

namespace weir::broker {

Packing::Packing(const Uses& uses)
    : node_(uses),
      bucket_(uses.self, uses.state, uses.disk, uses.clock, uses.life),
      packer_(uses.self.config().packs, uses.state, uses.checkpoints, uses.disk, bucket_, uses.turns, uses.clock,
              uses.life, packer_hooks()),
      renewal_(
          uses.state, uses.checkpoints, uses.disk, uses.clock, uses.life, [this] { return packer_.is_writing(); },
          trouble(Blocks::node)),
      proposals_(uses.self.config().packs, uses.state, uses.replica, uses.log_time, uses.disk, bucket_, packer_,
                 uses.turns, uses.clock, uses.life, trouble()),
      backlog_(uses.self.config().packs),
      reports_(uses.replica, proposals_, uses.network, uses.clock, [this] { return report(); }),
      comparison_(uses.self, uses.members, uses.state, uses.network, uses.life),
      healing_(uses.self, uses.members, uses.roster, uses.state, uses.checkpoints, uses.trimming, uses.disk,
               uses.network, uses.clock, uses.life),
      serving_(uses.state, uses.disk, uses.network, uses.self.config().snapshot_piece_bytes, trouble()),
      resync_(uses.replica, healing_, bucket_, uses.disk, uses.network, uses.clock, uses.life),
      erasure_(uses.self.config().packs, uses.state, uses.checkpoints, uses.trimming, uses.disk, uses.clock, uses.life),
      sweeps_{{{kScheduleTopic, uses.self.config().packs, uses.state, uses.clock},
               {kStagingTopic, uses.self.config().packs, uses.state, uses.clock}}},
      purges_(uses.self, uses.members, uses.roster, uses.replica, erasure_, proposals_, sweeps_, uses.trimmed_to,
              uses.network, uses.clock) {}

Packer::Hooks Packing::packer_hooks() {
  return {.waits_for_room =
              [this] { return node_.trimming.may_have_packed_to_free() && node_.room() != storage::DiskSpace::enough; },
          .waits_for_runs = [this] { return renewal_.is_due_or_running(); },
          .is_under_load = [this] { return backlog_.is_behind() || node_.wants_frames(); },
          .turn = [this] { return turn_to_build(); },
          .built = [this](const BuiltPack& pack) { comparison_.built(pack); },
          .trouble = trouble(Blocks::node)};
}

std::optional<BuildRota::Turn> Packing::turn_to_build() const {
  if (!node_.has_busy_publishers() || backlog_.is_behind() || node_.room() != storage::DiskSpace::enough) {
    return std::nullopt;
  }
  const std::vector<raft::NodeId>& voters = node_.replica.raft().configuration().voters;
  const auto own = std::ranges::find(voters, node_.self.id());
  if (own == voters.end()) { return BuildRota::Turn{}; }
  return BuildRota::Turn{.place = static_cast<std::size_t>(own - voters.begin()), .count = voters.size()};
}

void Packing::report_lack() {
  const bool is_news = node_.room() != storage::DiskSpace::enough && !reports_.has_reported_lack();
  if (is_news && !node_.replica.leads() && !node_.life.is_installing()) { reports_.tick(); }
}

void Packing::receive(raft::NodeId peer, const wire::PeerMessage& message) {
  if (!node_.replica.has_begun() || !node_.roster.is_current(peer)) { return; }
  if (const auto* theirs = std::get_if<wire::PackReport>(&message)) {
    reports_.grant(*theirs);
    purges_.hear(peer, *theirs);
  } else if (std::holds_alternative<wire::PackPoll>(message)) {
    reports_.answer(peer, report());
  } else if (const auto* request = std::get_if<wire::PackRequest>(&message)) {
    serving_.serve(peer, *request);
  } else if (const auto* piece = std::get_if<wire::PackPiece>(&message)) {
    healing_.receive(peer, *piece);
  } else if (const auto* resync = std::get_if<wire::Resync>(&message)) {
    resync_.receive(peer, *resync);
  } else if (const auto* digest = std::get_if<wire::PackDigest>(&message); digest && !node_.life.is_installing()) {
    comparison_.receive(peer, *digest);
  }
}

PackTrouble Packing::trouble(Blocks blocks) {
  return [this, blocks](const PackError& failure) {
    const storage::Errc code = failure.error.code;
    // A snapshot replaces all files. What is wrong with the bucket is known to its own parts.
    if (code == storage::Errc::gone || failure.is_of_bucket() || code == storage::Errc::evicted ||
        node_.life.is_installing()) {
      return;
    }
    if (failure.file != nullptr && code != storage::Errc::version) {
      healing_.found(failure.file, failure.error, blocks);
    } else if (code != storage::Errc::damaged) {  // the packer makes damaged runs again
      node_.life.fail(failure.error);
    }
  };
}

void Packing::observe_backlog() {
  using enum PackBacklog::Packing;
  const LocalState& state = node_.state;
  const bool is_available = node_.replica.has_begun() && !node_.life.is_installing() && !node_.life.only_replays() &&
                            node_.disk.packs() != nullptr;
  const bool has_work = node_.replica.leads() || state.shelf()->last_index < state.packs().packed_to();
  const auto if_available = has_work && !packer_.lacks_room() ? active : blocked;
  backlog_.observe(unpacked_bytes(node_.disk, state.events(), state.first_needed().prev()),
                   is_available ? if_available : unavailable);
}

wire::PackReport Packing::report() const {
  const LocalState& state = node_.state;
  const bool has_packed = state.packs().packed_to() != raft::Index{} || state.packs().erase_to() != raft::Index{};
  return {.erased_to = erasure_.erased_to(),
          .cut_to = std::max(erasure_.needs_cut_to(), node_.trimming.needs_cut_to()),
          .go_beyond = has_packed && node_.checkpoints.waits_for_entry() ? state.applied_index() : raft::Index{},
          .lacks_room = node_.room() != storage::DiskSpace::enough};
}

}  // namespace weir::broker
