#include "broker/core/history/build/packer.hpp"

#include <string>
#include <utility>

#include "broker/core/history/objects/pack_objects.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"
#include "raft/check.hpp"

namespace weir::broker {
namespace {

/// Whatever is in a later pack is in an earlier one too, unless it was cut since.
[[nodiscard]] std::vector<BuiltPack> packs_of_both(const Shelf& earlier, const Shelf& later) {
  std::vector<BuiltPack> packs(earlier.packs.begin(), earlier.packs.end());
  for (const BuiltPack& pack : later.packs) {
    if (pack.row.last_index > earlier.last_index) { packs.push_back(pack); }
  }
  return packs;
}

}  // namespace

Packer::Packer(LocalState& state, Checkpoints& checkpoints, Disk& disk, BucketLink& bucket, Turns& turns,
               const Clock& clock, Life& life, Hooks hooks)
    : state_(state),
      checkpoints_(checkpoints),
      disk_(disk),
      bucket_(bucket),
      turns_(turns),
      clock_(clock),
      life_(life),
      hooks_(std::move(hooks)) {}

void Packer::tick() {
  if (state_.is_applying()) { return; }
  const auto shelved = built_ ? take_into_use(*std::exchange(built_, std::nullopt)) : std::nullopt;
  state_.free_packed();
  begin_next();
  if (shelved) { hooks_.built(*shelved); }
}

void Packer::begin_next() {
  if (is_busy_ || !retry_.is_over(clock_.steady_us()) || renew_runs() || hooks_.waits_for_room()) { return; }
  if (const PackJob* const job = next_job()) { copy_rules(*job); }
}

void Packer::reset() {
  is_busy_ = false;
  built_.reset();
  without_input_.clear();
}

/// After a failure the others have a turn: a merge may make the room that a cut lacks.
const PackJob* Packer::next_job() {
  const LocalPacks& local = state_.local_packs();
  const PackJob* next = nullptr;
  std::erase_if(without_input_, [&local](const auto& each) { return local.job(each.first) == nullptr; });
  for (const PackJob& job : local.jobs()) {
    const auto waiting = without_input_.find(job.row.number);
    const bool waits = waiting != without_input_.end() && !waiting->second.is_over(clock_.steady_us());
    if (waits || !local.can_build(job)) { continue; }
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
  turns_.begin(scope().guard_step([this, job, rules = RuleCopy(job)](std::size_t looks) mutable {
    if (state_.local_packs().job(job.row.number) == nullptr) {
      is_busy_ = false;
      return true;
    }
    if (!rules.go_on(state_, looks)) { return false; }
    build(job, std::move(rules));
    return true;
  }));
}

/// A pack that has a copy is not built if its inputs are evicted, or if the disk fills up. The objects of those inputs
/// may even be gone. Either way can fail, so after a failure the other one is taken.
void Packer::build(const PackJob& job, RuleCopy rules) {
  using Relief = PackBuild::Relief;
  const bool has_bucket = disk_.bucket() != nullptr && !bucket_.health().is_down();
  const StoredPack* const stored = has_bucket ? state_.packs().stored().find(job.row.number) : nullptr;
  const auto waiting = without_input_.find(job.row.number);
  const bool takes_other_way = waiting != without_input_.end() && waiting->second.failures() % 2 == 1;
  const bool adopts = stored != nullptr && bucket_.keys().is_own(stored->copy.key) != takes_other_way;
  const auto without_copy = has_bucket && !bucket_.is_read_only() ? Relief::eviction : Relief::none;
  PackBuild steps(job.row, state_.shelf(), std::move(rules), disk_.packs(), adopts ? Relief::copy : without_copy);
  auto done = scope().guard([this, row = job.row, copy = adopts ? std::optional(stored->copy) : std::nullopt](
                                PackResult<FinishedJob> finished) {
    const bool has_missed = copy && !finished && finished.error().error.code == storage::Errc::evicted;
    has_missed ? adopt(row, *copy) : ended(row.number, std::move(finished));
  });
  if (adopts) {
    in_lane(disk_, Lane::building, std::move(steps), std::move(done));
  } else {
    bucket_.fetches().run<FinishedJob>(Lane::building, std::move(steps), std::move(done));
  }
}

void Packer::adopt(const PackRow& row, const wire::PackCopy& copy) {
  const auto fetched = [this, row, key = copy.key, facts = PackFacts::of(copy)](BucketResult<std::string> file) {
    if (!file) {
      bucket_.health().failed(BucketUse::reading, file.error());
      if (file.error().code == storage::Errc::bad_object) {
        bucket_.bad_objects().suspect(row.number, key, file.error().text);
      }
      return ended(row.number, failed_in(nullptr, std::move(file.error())));
    }
    // It may have been erased meanwhile, and must not come back.
    if (state_.local_packs().job(row.number) == nullptr) { return ended(row.number, FinishedJob{}); }
    in_lane(
        disk_, Lane::building,
        [row, facts, file = *std::move(file), shelf = state_.shelf(), store = disk_.packs()] {
          return adopt_pack(row, facts, file, *shelf, *store);
        },
        scope().guard(
            [this, number = row.number](PackResult<FinishedJob> finished) { ended(number, std::move(finished)); }));
  };
  in_lane(
      disk_, Lane::transfers, [copy](storage::ObjectStore& bucket) { return fetch_evicted_file(bucket, copy); },
      scope().guard(fetched));
}

void Packer::ended(std::uint64_t number, PackResult<FinishedJob> finished) {
  // If the pack was dropped meanwhile, its entries may have gone too.
  const bool is_wanted = state_.local_packs().job(number) != nullptr;
  const std::string what = "pack " + std::to_string(number) + " was not built";
  is_busy_ = finished && is_wanted;
  if (is_busy_) {
    built_ = *std::move(finished);
  } else if (!is_wanted) {
    discard(number);
  } else if (finished.error().is_of_bucket()) {
    if (!lacks_input(number)) { life_.notice(what + ", it waits for the bucket: " + finished.error().error.text); }
    without_input_[number].fail(clock_.steady_us());
  } else {
    failed_job_ = number;
    failed(what, finished.error());
  }
}

std::optional<BuiltPack> Packer::take_into_use(FinishedJob built) {
  is_busy_ = false;
  if (state_.local_packs().job(built.number) == nullptr) {
    discard(built.number);
    return std::nullopt;
  }
  failed_job_ = 0;
  lacks_room_ = false;
  retry_.reset();
  if (built.pack) {
    ++packs_built_;
    bytes_written_ += built.pack->file->size();
  }
  state_.finish_pack(built.number, built.pack, std::move(built.runs));
  return std::move(built.pack);
}

/// No shelf has had it. The checkpoint that made its job needless may have been the last for a long time.
void Packer::discard(std::uint64_t number) {
  WEIR_CHECK(state_.shelf()->packs.find(number) == nullptr && state_.local_packs().job(number) == nullptr, number);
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
  in_lane(
      disk_, Lane::building,
      [earlier = saved->shelf, shelf, store = disk_.packs()] {
        return index_packs(*store, packs_of_both(*earlier, *shelf), shelf->last_index, storage::OldKeys::renew);
      },
      scope().guard([this](PackResult<storage::IdRuns> runs) {
        is_busy_ = false;
        if (!runs) {
          if (runs.error().file == nullptr) { runs.error().error.code = storage::Errc::io; }
          renewed_ = state_.shelf();
          failed("the index of the packs was not renewed", runs.error());
          return;
        }
        if (*runs != state_.shelf()->runs) { state_.take_pack_runs(*std::move(runs)); }
        renewed_ = state_.shelf();
      }));
  return true;
}

void Packer::failed(const std::string& what, const PackError& failure) {
  retry_.fail(clock_.steady_us());
  const storage::Errc code = failure.error.code;
  lacks_room_ = code == storage::Errc::disk_full;
  if (code == storage::Errc::damaged && failure.file != nullptr) {
    hooks_.trouble(failure);
  } else if (code == storage::Errc::damaged || code == storage::Errc::version) {
    life_.fail(failure.error);
  } else {
    life_.notice(what + ", it is tried again: " + failure.error.text);
  }
}

}  // namespace weir::broker
