#include "broker/core/history/repair/pack_healing.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/history/repair/pack_serving.hpp"
#include "broker/core/history/shelf/open_pack.hpp"

namespace weir::broker {
namespace {

/// A peer verifies all of its copy before it sends the first piece.
constexpr std::uint64_t kPieceTimeoutUs = 20'000'000;
/// Peers may be starting, or about to build the pack. Only after this many rounds is it taken that they have no copy.
constexpr unsigned kRoundsOfPatience = 3;
/// A pack's file is smaller than its weight, unless nothing can be compressed. This bounds what a peer may send.
constexpr std::uint64_t kFileBytesPerWeight = 2;
constexpr std::uint64_t kFileOverheadBytes = std::uint64_t{1} << 20U;

[[nodiscard]] std::string pack_text(std::uint64_t number) {
  return "pack " + std::to_string(number);
}

/// Members' bytes may differ, but not their content. PackStore::put verifies that the content matches the digest.
[[nodiscard]] PackResult<storage::PackFilePtr> put_copy(storage::PackStore& store, const BuiltPack& pack,
                                                        const std::string& bytes) {
  const auto reader = storage::packs::PackReader::open(storage::packs::reading(bytes), bytes.size());
  if (!reader) { return failed_in(nullptr, reader.error()); }
  if (reader->trailer().content_digest() != pack.facts.content_digest) { return failed_in(nullptr, other_content()); }
  auto file = store.put(pack.row.number, bytes);
  if (!file) { return failed_in(nullptr, std::move(file.error())); }
  return *std::move(file);
}

}  // namespace

PackHealing::PackHealing(const Self& self, const Members& members, const Roster& roster, LocalState& state,
                         Checkpoints& checkpoints, LogTrimming& trimming, Disk& disk, PeerNetwork& network,
                         const Clock& clock, Life& life)
    : self_(self),
      members_(members),
      roster_(roster),
      state_(state),
      checkpoints_(checkpoints),
      trimming_(trimming),
      disk_(disk),
      network_(network),
      clock_(clock),
      life_(life),
      transfers_(self.config().random.boot_nonce) {}

void PackHealing::found(const storage::PackFilePtr& file, const storage::Error& error, Blocks blocks) {
  if (disk_.packs()->find(file->number()) != file) { return; }
  const auto [damage, is_new] = damaged_.try_emplace(file->number());
  damage->second.file = file;
  damage->second.blocks = std::max(damage->second.blocks, blocks);
  if (is_new) { life_.notice(pack_text(file->number()) + " is damaged, and is being replaced: " + error.text); }
}

std::set<std::uint64_t> PackHealing::without_copy() const {
  std::set<std::uint64_t> numbers;
  for (const auto& [number, damage] : damaged_) {
    const bool is_current = disk_.packs()->find(number) == damage.file.lock();
    if (damage.rounds.failures() > 0 && is_current) { numbers.insert(number); }
  }
  return numbers;
}

void PackHealing::reset() {
  damaged_.clear();
  round_.reset();
}

void PackHealing::tick() {
  const std::uint64_t now_us = clock_.steady_us();
  if (!round_) {
    drop_replaced();
    // The one that has waited longest comes first, so that a pack without a good copy does not hold up the others.
    const BuiltPack* next = nullptr;
    std::uint64_t due_us = now_us + 1;
    for (const auto& [number, damage] : damaged_) {
      const BuiltPack* const pack = damage.rounds.until_us() < due_us ? state_.shelf()->packs.find(number) : nullptr;
      if (pack == nullptr) { continue; }
      next = pack;
      due_us = damage.rounds.until_us();
    }
    if (next != nullptr) { begin_round(*next); }
  } else if (const auto& transfer = round_->transfer) {
    if (now_us >= transfer->deadline_us || !roster_.is_current(transfer->peer)) {
      peer_failed(transfer->peer, "does not answer");
    } else if (transfer->repeats.is_over(now_us)) {
      request_piece();
    }
  }
}

/// No snapshot and no backup can be sent while the store has a damaged pack.
void PackHealing::drop_replaced() {
  std::erase_if(damaged_, [this](const auto& each) {
    const storage::PackFilePtr file = disk_.packs()->find(each.first);
    const bool has_left = file == nullptr || file != each.second.file.lock();
    if (has_left) { life_.notice("the damaged " + pack_text(each.first) + " is no longer needed, and was removed"); }
    return has_left;
  });
  for (const auto& [number, damage] : damaged_) { trimming_.free_pack(number); }
}

// --- a round

void PackHealing::begin_round(const BuiltPack& pack) {
  round_ = Round{.pack = pack};
  for (const wire::Member& member : members_.all()) {
    if (member.node != self_.id()) { round_->peers.push_back(member.node); }
  }
  ask_next_peer();
}

void PackHealing::ask_next_peer() {
  round_->transfer.reset();
  if (round_->peers.empty()) {
    verify_own_copy();
    return;
  }
  const raft::NodeId peer = round_->peers.back();
  round_->peers.pop_back();
  if (!roster_.is_current(peer)) {
    peer_failed(peer, "is not connected");
    return;
  }
  round_->transfer =
      Transfer{.peer = peer, .number = ++transfers_, .deadline_us = clock_.steady_us() + kPieceTimeoutUs};
  request_piece();
}

void PackHealing::request_piece() {
  Transfer& transfer = *round_->transfer;
  transfer.repeats.fail(clock_.steady_us());
  const wire::PackRequest request{
      .pack = round_->pack.row.number, .transfer = transfer.number, .offset = transfer.bytes.size()};
  static_cast<void>(network_.send(transfer.peer, request));
}

void PackHealing::peer_failed(raft::NodeId peer, const std::string& why) {
  round_->outcomes += (round_->outcomes.empty() ? "" : ", ") + members_.name_of(peer) + " " + why;
  ask_next_peer();
}

void PackHealing::receive(raft::NodeId peer, const wire::PackPiece& piece) {
  if (!round_ || !round_->transfer) { return; }
  Transfer& transfer = *round_->transfer;
  const wire::PackRequest awaited{
      .pack = round_->pack.row.number, .transfer = transfer.number, .offset = transfer.bytes.size()};
  if (peer != transfer.peer || piece.request != awaited) { return; }
  const std::uint64_t size_max = (kFileBytesPerWeight * round_->pack.facts.weight) + kFileOverheadBytes;
  if (piece.answer == wire::PackAnswer::replaced) {
    const wire::Member* const member = members_.find(peer);
    round_->voters_past_it += member != nullptr && member->kind == wire::MemberKind::voter ? 1 : 0;
    peer_failed(peer, "has merged or dropped it");
  } else if (piece.answer != wire::PackAnswer::piece) {
    peer_failed(peer, "has no good copy");
  } else if (piece.size > size_max || (transfer.size != 0 && piece.size != transfer.size)) {
    peer_failed(peer, "sent a copy of the wrong size");
  } else {
    transfer.size = piece.size;
    transfer.bytes.reserve(piece.size);
    transfer.bytes += piece.data.view();
    transfer.deadline_us = clock_.steady_us() + kPieceTimeoutUs;
    if (transfer.bytes.size() < transfer.size) {
      transfer.repeats.reset();
      request_piece();
    } else {
      store_copy();
    }
  }
}

void PackHealing::receiving_from(raft::NodeId peer, wire::FrameType type) {
  if (!round_ || !round_->transfer || round_->transfer->peer != peer) { return; }
  Transfer& transfer = *round_->transfer;
  transfer.repeats.postpone(clock_.steady_us());
  if (type == wire::FrameType::pack_piece) { transfer.deadline_us = clock_.steady_us() + kPieceTimeoutUs; }
}

void PackHealing::store_copy() {
  // It may have been erased meanwhile, and must not come back.
  if (state_.shelf()->packs.find(round_->pack.row.number) == nullptr) {
    round_.reset();
    return;
  }
  Transfer transfer = *std::exchange(round_->transfer, std::nullopt);
  in_lane(
      disk_, Lane::building,
      [store = disk_.packs(), pack = round_->pack, bytes = std::move(transfer.bytes)] {
        return put_copy(*store, pack, bytes);
      },
      scope().guard([this, peer = transfer.peer](const PackResult<storage::PackFilePtr>& file) {
        if (!file) {
          peer_failed(peer, "sent a copy that could not be stored (" + file.error().error.text + ")");
          return;
        }
        ++healed_;
        life_.notice(pack_text((*file)->number()) + " was repaired with the copy of " + members_.name_of(peer));
        take_into_use(*file);
      }));
}

/// The error may have passed, or an operator has put the file back.
void PackHealing::verify_own_copy() {
  verify_pack(disk_, Lane::building, round_->pack.file, scope().guard([this](const PackResult<std::uint64_t>& digest) {
    const BuiltPack pack = round_->pack;
    // An eviction may have replaced it meanwhile.
    if (disk_.packs()->find(pack.row.number) != pack.file) { return round_.reset(); }
    if (!digest || *digest != pack.facts.content_digest) {
      round_failed(digest ? other_content() : digest.error().error);
      return;
    }
    life_.notice(pack_text(pack.row.number) + " can be read again");
    take_into_use(pack.file);
  }));
}

void PackHealing::take_into_use(const storage::PackFilePtr& file) {
  round_.reset();
  damaged_.erase(file->number());
  state_.take_pack_file(file);
  checkpoints_.take_pack_file(file);
  trimming_.trim();  // the pack may have been replaced while it was written
}

/// A node gives up its data only if most voters have got past the pack. They never give up theirs because of it.
void PackHealing::round_failed(const storage::Error& error) {
  const Round round = *std::exchange(round_, std::nullopt);
  const std::uint64_t number = round.pack.row.number;
  if (error.code == storage::Errc::gone || state_.shelf()->packs.find(number) == nullptr) { return; }
  Damage& damage = damaged_.at(number);
  damage.rounds.fail(clock_.steady_us());
  if (damage.rounds.failures() < kRoundsOfPatience) { return; }
  const std::string what = pack_text(number) + " is damaged, and cannot be fetched (" +
                           (round.outcomes.empty() ? "there is no other member" : round.outcomes) + ")";
  const auto voters = std::ranges::count(members_.all(), wire::MemberKind::voter, &wire::Member::kind);
  if (damage.blocks == Blocks::node && error.code == storage::Errc::damaged &&
      2 * round.voters_past_it > static_cast<std::size_t>(voters)) {
    storage::Error fatal = error;
    fatal.text.insert(0, what + "; this node cannot go on without it: ");
    life_.fail(fatal);
  } else if (damage.rounds.failures() == kRoundsOfPatience) {
    life_.notice(what + "; whatever needs it waits, and this node keeps trying: " + error.text);
  }
}

}  // namespace weir::broker
