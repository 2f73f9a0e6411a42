#include "broker/core/packing/packer.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/core/packs/log_stretch.hpp"
#include "broker/core/packs/pack_content.hpp"
#include "broker/core/packs/pack_keys.hpp"

namespace weir::broker {
namespace {

/// The pause after a failure doubles between these.
constexpr std::uint64_t kBuildPauseUs = 250'000;
constexpr std::uint64_t kBuildPauseMaxUs = 4'000'000;
/// On a nearly full disk, a pack takes room that is kept for freeing space. So it must be small, or replace this many
/// times its size.
constexpr std::uint64_t kFreedPerByte = 4;
constexpr std::uint64_t kSmallPackBytes = std::uint64_t{16} << 10U;

/// Whatever is in a later pack is in an earlier one too, unless it was cut since.
[[nodiscard]] std::vector<BuiltPack> packs_of_both(const Shelf& earlier, const Shelf& later) {
  std::vector<BuiltPack> packs(earlier.packs.begin(), earlier.packs.end());
  for (const BuiltPack& pack : later.packs) {
    if (pack.row.last_index > earlier.last_index) { packs.push_back(pack); }
  }
  return packs;
}

}  // namespace

Packer::Packer(StateMachine& state, Checkpoints& checkpoints, Disk& disk, Turns& turns, const Clock& clock, Life& life,
               PackTrouble trouble)
    : state_(state),
      checkpoints_(checkpoints),
      disk_(disk),
      turns_(turns),
      clock_(clock),
      life_(life),
      trouble_(std::move(trouble)),
      self_(std::make_shared<Packer*>(this)) {}

std::optional<BuiltPack> Packer::tick(Room room) {
  auto shelved = built_ ? take_into_use(*std::exchange(built_, std::nullopt)) : std::nullopt;
  state_.free_packed();
  if (is_busy_ || clock_.steady_us() < retry_at_us_ || renew_runs() || room == Room::being_freed) { return shelved; }
  if (const PackJob* const job = next_job()) { copy_rules(*job); }
  return shelved;
}

void Packer::abandon() {
  self_ = std::make_shared<Packer*>(this);
  is_busy_ = false;
  built_.reset();
}

/// After a failure the others have a turn: a merge may make the room that a cut lacks.
const PackJob* Packer::next_job() {
  const LocalPacks& local = state_.local_packs();
  const PackJob* next = nullptr;
  for (const PackJob& job : local.jobs()) {
    if (!local.can_build(job)) { continue; }
    // A cut needs the deltas. A merge in its place puts fewer keys into the runs, so no start may replay what is before
    // it.
    const raft::Index needed = job.source == PackSource::log ? job.row.last_index : raft::Index{job.row.number};
    if (job.row.last_index > local.shelf()->last_index && checkpoints_.newest() < needed) {
      checkpoints_.cover(needed);
    } else if (job.row.number > failed_job_) {
      return &job;
    } else if (next == nullptr) {
      next = &job;
    }
  }
  return next;
}

void Packer::copy_rules(const PackJob& job) {
  is_busy_ = true;
  turns_.begin([self = std::weak_ptr(self_), job, rules = RuleCopy(job)](std::size_t looks) mutable {
    const auto alive = self.lock();
    if (!alive) { return true; }
    Packer& packer = **alive;
    if (packer.state_.local_packs().job(job.row.number) == nullptr) {
      packer.is_busy_ = false;
      return true;
    }
    if (!rules.go_on(packer.state_, looks)) { return false; }
    packer.build(job, std::move(rules));
    return true;
  });
}

void Packer::build(const PackJob& job, RuleCopy rules) {
  in_lane<Built>(
      disk_, Lane::building,
      [job, rules = std::move(rules), shelf = state_.shelf(),
       store = disk_.packs()](const storage::LogStore& log) mutable {
        return build(log, *store, job, *shelf, PackRules(std::move(rules)));
      },
      [self = std::weak_ptr(self_), number = job.row.number](PackResult<Built> built) {
        const auto alive = self.lock();
        if (!alive) { return; }
        Packer& packer = **alive;
        // If the pack was dropped meanwhile, its entries may have gone too.
        const bool is_wanted = packer.state_.local_packs().job(number) != nullptr;
        packer.is_busy_ = built && is_wanted;
        if (packer.is_busy_) {
          packer.built_ = *std::move(built);
        } else if (is_wanted) {
          packer.failed_job_ = number;
          packer.failed("pack " + std::to_string(number) + " was not built", built.error());
        } else {
          packer.discard(number);
        }
      });
}

/// The part of the stretch that is on the shelf comes from its packs, and the rest from the log.
PackResult<std::optional<BuiltPack>> Packer::write(const storage::LogStore& log, storage::PackStore& store,
                                                   const PackRow& row, const Shelf& shelf, const PackRules& rules) {
  PackContent content(rules);
  std::uint64_t replaced = 0;
  for (const BuiltPack& pack : shelf.packs) {
    if (!pack.row.lies_in(row.first_index, row.last_index)) { continue; }
    if (auto added = content.add_pack(pack); !added) { return std::unexpected(std::move(added.error())); }
    replaced += pack.file->size();
  }
  if (row.last_index > shelf.last_index) {
    PackRow rest = row;
    rest.first_index = shelf.last_index.next();
    rest.after = shelf.last_position;
    const auto added = add_stretch(log, rest, content);
    if (!added) { return failed_in(nullptr, added.error()); }
    replaced += *added;
  }
  return content.write(row, store, [&log, replaced](std::uint64_t bytes) {
    return bytes <= std::max(replaced / kFreedPerByte, kSmallPackBytes) ||
           log.space(bytes) == storage::DiskSpace::enough;
  });
}

PackResult<Packer::Built> Packer::build(const storage::LogStore& log, storage::PackStore& store, const PackJob& job,
                                        const Shelf& shelf, const PackRules& rules) {
  auto written = write(log, store, job.row, shelf, rules);
  if (!written) { return std::unexpected(std::move(written.error())); }
  Built built{.number = job.row.number, .pack = *std::move(written), .runs = shelf.runs};
  // The keys of what was on the shelf are in the runs already.
  if (built.pack && job.row.last_index > shelf.last_index) {
    std::vector<BuiltPack> packs(shelf.packs.begin(), shelf.packs.end());
    std::erase_if(packs, [&job](const BuiltPack& pack) { return pack.row.first_index >= job.row.first_index; });
    packs.push_back(*built.pack);
    auto runs = index_packs(store, packs, shelf.last_index, storage::OldKeys::keep);
    if (!runs) {
      // Runs are derived, so their damage is not that of the node.
      if (runs.error().file == nullptr) { runs.error().error.code = storage::Errc::io; }
      return std::unexpected(std::move(runs.error()));
    }
    built.runs = *std::move(runs);
  }
  return built;
}

std::optional<BuiltPack> Packer::take_into_use(Built built) {
  is_busy_ = false;
  if (state_.local_packs().job(built.number) == nullptr) {
    discard(built.number);
    return std::nullopt;
  }
  failed_job_ = 0;
  lacks_room_ = false;
  retry_pause_us_ = 0;
  if (built.pack) {
    ++packs_built_;
    bytes_written_ += built.pack->file->size();
  }
  state_.finish_pack(built.number, built.pack, std::move(built.runs));
  return std::move(built.pack);
}

/// No shelf has had it. The checkpoint that made its job needless may have been the last for a long time.
void Packer::discard(std::uint64_t number) {
  disk_.packs()->remove({&number, 1});
}

/// Keys may only go once no start can begin with an older shelf. Damaged runs stop apply, so they cannot wait for
/// that: they are made from the packs of both shelves.
bool Packer::renew_runs() {
  const ShelfPtr shelf = state_.shelf();
  const bool is_damaged = storage::has_damaged(shelf->runs);
  if (!is_damaged && (shelf->runs.empty() || renewed_.lock() == shelf)) { return false; }
  const StateNeeds* const saved = checkpoints_.needs(checkpoints_.newest());
  if (saved == nullptr || checkpoints_.is_saving() || (!is_damaged && !saved->shelf->has_packs_of(*shelf))) {
    return false;
  }
  is_busy_ = true;
  in_lane<storage::IdRuns>(
      disk_, Lane::building,
      [earlier = saved->shelf, shelf, store = disk_.packs()](const storage::LogStore&) {
        return index_packs(*store, packs_of_both(*earlier, *shelf), shelf->last_index, storage::OldKeys::renew);
      },
      [self = std::weak_ptr(self_)](PackResult<storage::IdRuns> runs) {
        const auto alive = self.lock();
        if (!alive) { return; }
        Packer& packer = **alive;
        packer.is_busy_ = false;
        if (!runs) {
          if (runs.error().file == nullptr) { runs.error().error.code = storage::Errc::io; }
          packer.renewed_ = packer.state_.shelf();
          packer.failed("the index of the packs was not renewed", runs.error());
          return;
        }
        if (*runs != packer.state_.shelf()->runs) { packer.state_.take_pack_runs(*std::move(runs)); }
        packer.renewed_ = packer.state_.shelf();
      });
  return true;
}

void Packer::failed(const std::string& what, const PackError& failure) {
  retry_pause_us_ = std::clamp(2 * retry_pause_us_, kBuildPauseUs, kBuildPauseMaxUs);
  retry_at_us_ = clock_.steady_us() + retry_pause_us_;
  const storage::Errc code = failure.error.code;
  lacks_room_ = code == storage::Errc::disk_full;
  if (code == storage::Errc::damaged && failure.file != nullptr) {
    trouble_(failure);
  } else if (code == storage::Errc::damaged || code == storage::Errc::version) {
    life_.fail(failure.error);
  } else {
    life_.notice(what + ", it is tried again: " + failure.error.text);
  }
}

}  // namespace weir::broker
