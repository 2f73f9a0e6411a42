#include "broker/core/history/packer/packer.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/history/packer/skipped_merges.hpp"
#include "raft/check.hpp"

namespace weir::broker {
namespace {

/// With their pauses, this many failures span two seconds.
constexpr unsigned kLastingFailures = 4;

/// Takes an element of Packer::builds_.
template <class Stage>
[[nodiscard]] bool is_at(const auto& numbered_build) {
  return std::holds_alternative<Stage>(numbered_build.second.stage);
}

}  // namespace

Packer::Packer(const PackLimits& limits, LocalState& state, Checkpoints& checkpoints, Disk& disk, BucketLink& bucket,
               Turns& turns, const Clock& clock, Life& life, Hooks hooks)
    : builds_max_(limits.builds),
      state_(state),
      checkpoints_(checkpoints),
      disk_(disk),
      bucket_(bucket),
      turns_(turns),
      clock_(clock),
      life_(life),
      hooks_(std::move(hooks)) {}

void Packer::tick() {
  if (state_.is_applying()) { return; }
  const auto installed = install();
  state_.free_packed();
  forget_needless_drafts();
  if (retry_.is_over(clock_.steady_us())) {
    write_next();
    pick();
  }
  if (installed) { hooks_.built(*installed); }
}

void Packer::reset() {
  builds_.clear();
  without_input_.clear();
}

bool Packer::is_wanted(std::uint64_t number) const {
  return state_.local_packs().job(number) != nullptr;
}

bool Packer::is_in_turn(std::uint64_t number) const {
  const PackJob* const job = state_.local_packs().job(number);
  return job != nullptr && state_.local_packs().can_build(*job);
}

// --- picking

/// After a failure, drafts are likely to be in vain until a pack has been written.
void Packer::pick() {
  std::erase_if(without_input_, [this](const auto& each) { return !is_wanted(each.first); });
  const auto turn = hooks_.turn();
  const std::uint64_t now_us = clock_.steady_us();
  const std::size_t most = retry_.failures() == 0 && !turn ? builds_max_ : 1;
  while (builds_.size() < most && !hooks_.waits_for_room()) {
    const PackJob* const job = next_job();
    if (job == nullptr) { return rota_.idle(now_us); }
    if (!rota_.may_begin(turn, now_us)) { return; }
    builds_.emplace(job->row.number, Build{.row = job->row, .began_us = now_us});
    copy_rules(*job);
  }
}

/// After a failure the others have a turn: a merge may make the room that a cut lacks.
const PackJob* Packer::next_job() {
  const LocalPacks& local = state_.local_packs();
  const PackJob* const ahead = cut_ahead();
  const PackJob* next = nullptr;
  for (const PackJob& job : local.jobs()) {
    if ((!local.can_build(job) && &job != ahead) || has_to_wait(job)) { continue; }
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

const PackJob* Packer::cut_ahead() const {
  for (const PackJob& job : state_.local_packs().jobs()) {
    if (job.source != PackSource::log) { continue; }
    const auto build = std::ranges::find_if(builds_, [&job](const auto& each) {
      return job.row.lies_in(each.second.row.first_index, each.second.row.last_index);
    });
    if (build == builds_.end()) { return &job; }
    if (lacks_input(build->first)) { break; }
  }
  return nullptr;
}

/// Of two builds that overlap, the first to reach the shelf would let the log go that the other one reads.
bool Packer::has_to_wait(const PackJob& job) const {
  const auto overlaps = [&job](const auto& each) {
    return each.second.row.first_index <= job.row.last_index && job.row.first_index <= each.second.row.last_index;
  };
  const auto pause = without_input_.find(job.row.number);
  return std::ranges::any_of(builds_, overlaps) ||
         (pause != without_input_.end() && !pause->second.is_over(clock_.steady_us()));
}

// --- drafting

void Packer::copy_rules(const PackJob& job) {
  turns_.begin(scope().guard_step([this, row = job.row, rules = RuleCopy(job)](std::size_t looks) mutable {
    if (!is_wanted(row.number)) {
      builds_.erase(row.number);
      return true;
    }
    if (!rules.go_on(state_, looks)) { return false; }
    draft(row, std::move(rules));
    return true;
  }));
}

void Packer::draft(const PackRow& row, RuleCopy rules) {
  const auto waiting = without_input_.find(row.number);
  const unsigned failures = waiting == without_input_.end() ? 0 : waiting->second.failures();
  switch (draft_source(offer_for(row.number), failures)) {
    case DraftSource::inputs:
      return draft_from(*state_.shelf(), row, std::move(rules));
    case DraftSource::inputs_or_copy:
      return draft_unless_copied(row, std::move(rules));
    case DraftSource::skipped_merges:
      return draft_from_skipped(row, std::move(rules));
  }
}

bool Packer::is_bucket_up() const {
  return disk_.bucket() != nullptr && !bucket_.health().is_down();
}

BucketOffer Packer::offer_for(std::uint64_t number) const {
  if (!is_bucket_up()) { return {}; }
  BucketOffer offer{.is_searchable = !bucket_.is_fenced()};
  if (const StoredPack* const stored = state_.packs().stored().find(number)) {
    offer.copy = bucket_.keys().is_own(stored->copy.key) ? BucketOffer::Copy::own : BucketOffer::Copy::inherited;
  }
  return offer;
}

void Packer::draft_from(const Shelf& shelf, const PackRow& row, RuleCopy rules) {
  const Relief relief = is_bucket_up() && !bucket_.is_read_only() ? Relief::eviction : Relief::none;
  bucket_.fetches().run<PackDraft>(
      Lane::drafting, PackDrafting(row, shelf, std::move(rules), relief, format_of(row.number)),
      scope().guard([this, number = row.number](PackResult<PackDraft> made) { drafted(number, std::move(made)); }));
}

void Packer::draft_unless_copied(const PackRow& row, RuleCopy rules) {
  const wire::PackCopy& stored = state_.packs().stored().find(row.number)->copy;
  in_lane(
      disk_, Lane::drafting,
      DraftingUnlessCopied(PackDrafting(row, *state_.shelf(), std::move(rules), Relief::copy, format_of(row.number))),
      scope().guard([this, row, copy = stored](PackResult<DraftOrCopy> made) {
        if (!made) { return build_failed(row.number, made.error()); }
        if (std::holds_alternative<TakeCopy>(*made)) { return adopt(row, copy); }
        drafted(row.number, std::get<PackDraft>(*std::move(made)));
      }));
}

void Packer::draft_from_skipped(const PackRow& row, RuleCopy rules) {
  in_lane(
      disk_, Lane::transfers,
      [keys = bucket_.keys(), shelf = state_.shelf(), row](storage::ObjectStore& bucket) {
        return download_skipped_merges(bucket, keys, *shelf, row);
      },
      scope().guard([this, row, rules = std::move(rules)](BucketResult<std::vector<BuiltPack>> merges) mutable {
        if (!merges) { return drafted(row.number, failed_in(nullptr, std::move(merges.error()))); }
        if (!is_wanted(row.number)) {
          builds_.erase(row.number);
          return;
        }
        draft_from(shelf_with(*merges, state_.local_packs()), row, std::move(rules));
      }));
}

PackFormat Packer::format_of(std::uint64_t number) const {
  const storage::packs::PackVersion version = pack_version_at(state_, raft::Index{number});
  const bool is_cut = state_.local_packs().job(number)->source == PackSource::log;
  const bool is_light = hooks_.is_under_load() && !lacks_room_;
  return {
      .version = version,
      .grouping = is_cut && version == storage::packs::PackVersion::spans ? Grouping::spans : Grouping::single_events,
      .zstd_level = is_light ? storage::packs::kLightZstdLevel : storage::packs::kZstdLevel};
}

void Packer::adopt(const PackRow& row, const wire::PackCopy& copy) {
  in_lane(
      disk_, Lane::transfers, [row, copy](storage::ObjectStore& bucket) { return draft_from_copy(bucket, row, copy); },
      scope().guard([this, number = row.number, key = copy.key](PackResult<PackDraft> made) {
        if (!made) {
          const storage::Error& error = made.error().error;
          bucket_.health().failed(BucketUse::reading, error);
          if (error.code == storage::Errc::bad_object) { bucket_.bad_objects().suspect(number, key, error.text); }
        }
        drafted(number, std::move(made));
      }));
}

void Packer::drafted(std::uint64_t number, PackResult<PackDraft> made) {
  if (!made) { return build_failed(number, made.error()); }
  builds_.at(number).stage = Drafted{*std::move(made)};
  write_next();
}

/// Drafts that are ahead of their turn go when the build before them has failed. What follows may be a merge of them.
void Packer::forget_needless_drafts() {
  const bool is_stuck = std::ranges::none_of(builds_, [this](const auto& each) { return is_in_turn(each.first); });
  std::erase_if(builds_,
                [&](const auto& each) { return is_at<Drafted>(each) && (is_stuck || !is_wanted(each.first)); });
}

// --- writing

bool Packer::is_writing() const {
  const auto holds_lane = [](const auto& each) { return is_at<Writing>(each) || is_at<Written>(each); };
  return std::ranges::any_of(builds_, holds_lane);
}

/// A pack that is no longer wanted may have been erased, and must not come back.
void Packer::write_next() {
  const auto next = std::ranges::find_if(
      builds_, [this](const auto& each) { return is_at<Drafted>(each) && is_in_turn(each.first); });
  if (next == builds_.end() || is_writing() || !retry_.is_over(clock_.steady_us()) || hooks_.waits_for_room() ||
      hooks_.waits_for_runs()) {
    return;
  }
  PackDraft ready = std::move(std::get<Drafted>(next->second.stage).draft);
  next->second.stage = Writing{};
  in_lane(
      disk_, Lane::building,
      [ready = std::move(ready), shelf = state_.shelf(), store = disk_.packs()](const storage::LogStore& log) {
        return write_draft(ready, *shelf, log, *store);
      },
      scope().guard(
          [this, number = next->first](PackResult<FinishedJob> finished) { written(number, std::move(finished)); }));
}

void Packer::written(std::uint64_t number, PackResult<FinishedJob> finished) {
  if (!finished) { return build_failed(number, finished.error()); }
  builds_.at(number).stage = Written{*std::move(finished)};
}

// --- installing

std::optional<BuiltPack> Packer::install() {
  const auto found = std::ranges::find_if(builds_, [](const auto& each) { return is_at<Written>(each); });
  if (found == builds_.end()) { return std::nullopt; }
  const std::uint64_t number = found->first;
  FinishedJob job = std::move(std::get<Written>(found->second.stage).job);
  rota_.built(hooks_.turn(), clock_.steady_us() - found->second.began_us, clock_.steady_us());
  builds_.erase(found);
  if (!is_wanted(number)) {
    discard(number);
    return std::nullopt;
  }
  failed_job_ = 0;
  lacks_room_ = false;
  retry_.reset();
  if (job.pack) {
    ++packs_built_;
    bytes_written_ += job.pack->file->size();
  }
  state_.finish_pack(number, job.pack, std::move(job.runs));
  return std::move(job.pack);
}

/// No shelf has had it. The checkpoint that made its job needless may have been the last for a long time.
void Packer::discard(std::uint64_t number) {
  WEIR_CHECK(state_.shelf()->packs.find(number) == nullptr && state_.local_packs().job(number) == nullptr, number);
  disk_.packs()->remove({&number, 1});
}

// --- failures

void Packer::build_failed(std::uint64_t number, const PackError& failure) {
  builds_.erase(number);
  const std::string what = "pack " + std::to_string(number) + " was not built";
  if (!is_wanted(number)) {
    // That may be why it has failed: the entries of a pack that was dropped go too.
    discard(number);
  } else if (failure.is_of_bucket()) {
    if (!lacks_input(number)) { life_.notice(what + ", it waits for the bucket: " + failure.error.text); }
    without_input_[number].fail(clock_.steady_us());
  } else {
    failed_job_ = number;
    failed(what, failure);
  }
}

void Packer::failed(const std::string& what, const PackError& failure) {
  retry_.fail(clock_.steady_us());
  const storage::Errc code = failure.error.code;
  lacks_room_ = code == storage::Errc::disk_full;
  failure_.clear();
  if (code == storage::Errc::damaged && failure.file != nullptr) {
    hooks_.trouble(failure);
  } else if (code == storage::Errc::damaged || code == storage::Errc::version) {
    life_.fail(failure.error);
  } else {
    failure_ = failure.error.text;
    life_.notice(what + ", it is tried again: " + failure_);
  }
}

std::string_view Packer::lasting_failure() const {
  return retry_.failures() >= kLastingFailures && is_wanted(failed_job_) ? std::string_view(failure_)
                                                                         : std::string_view();
}

}  // namespace weir::broker
