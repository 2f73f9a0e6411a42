#include "broker/core/history/packer/pack_proposals.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

namespace weir::broker {
namespace {

/// The leader orders no more packs of a kind while it has this many to build.
constexpr std::ptrdiff_t kJobsAhead = 4;
/// Members may apply these in one turn.
constexpr std::size_t kChangesAtOnce = 8;
/// The pause after a survey, for each row that it has read. Surveys then take about a fiftieth of a processor.
constexpr std::uint64_t kPauseUsPerRow = 20;
constexpr std::uint64_t kSurveyPauseUs = 1'000'000;
/// How often a full disk leads to a cut and a survey. Each adds to the log.
constexpr std::uint64_t kRoomPauseUs = 2'000'000;
/// A cut packs the events of all topics, so no setting of one makes them more frequent than this.
constexpr std::uint64_t kCompactionCutPauseMs = 5'000;
/// The index keeps about 200 bytes for a forgotten topic until its entries are cut.
constexpr std::size_t kForgottenPerCut = 32'768;

[[nodiscard]] std::ptrdiff_t jobs_from(const LocalState& state, PackSource source) {
  return std::ranges::count(state.local_packs().jobs(), source, &PackJob::source);
}

/// Merges in the place of cuts do not count. They may wait for the room that the others make.
[[nodiscard]] std::ptrdiff_t merges_of_built_packs(const LocalState& state) {
  return std::ranges::count_if(state.local_packs().jobs(), [&state](const PackJob& job) {
    return job.source == PackSource::packs && job.row.last_index <= state.shelf()->last_index;
  });
}

/// Whether a quota may count events that were removed one by one.
[[nodiscard]] bool recounts_holes(const LocalState& state) {
  return state.topics().has_holes() && state.topics().defaults().has_quotas();
}

/// Whether an erasure must read events to find out which go, or what they have counted.
[[nodiscard]] bool erases_by_key(const LocalState& state) {
  return state.topics().has_compacted() || !state.tables().erased_keys.rows().empty() ||
         (recounts_holes(state) && !state.tables().removed_events.empty());
}

/// The end of the log files of which retention has left nothing but ids; 0 = there are none.
[[nodiscard]] raft::Index end_of_outlived_files(const LocalState& state, const Disk& disk) {
  if (!state.topics().has_outlived_ids()) { return {}; }
  const raft::Index first_kept = state.events().first_kept().value_or(state.applied_index());
  raft::Index end;
  for (const storage::LogFile& file : disk.log_files()) { end = file.end <= first_kept ? file.end : end; }
  return end;
}

}  // namespace

std::uint64_t unpacked_bytes(const Disk& disk, const EventIndex& events, raft::Index packed_to) {
  std::uint64_t packed = 0;
  for (const storage::LogFile& file : disk.log_files()) {
    if (file.first > packed_to) { break; }
    packed += file.bytes / std::max<std::uint64_t>(file.end - file.first, 1) *
              (std::min(file.end, packed_to.next()) - file.first);
  }
  const std::uint64_t all = disk.log_bytes();
  return std::max(all - std::min(all, packed), events.body_bytes_after(packed_to));
}

PackProposals::PackProposals(const PackLimits& limits, const LocalState& state, Replica& replica, LogTime& log_time,
                             Disk& disk, BucketLink& bucket, const Packer& packer, Turns& turns, const Clock& clock,
                             Life& life, PackTrouble trouble)
    : limits_(limits),
      state_(state),
      replica_(replica),
      log_time_(log_time),
      disk_(disk),
      bucket_(bucket),
      packer_(packer),
      turns_(turns),
      clock_(clock),
      life_(life),
      trouble_(std::move(trouble)) {}

void PackProposals::reset() {
  wanted_ = {};
  proposed_ = {};
  cutting_.is_on = false;
  cutting_.is_measuring = false;
  cutting_.measured.reset();
  is_surveying_ = false;
  surveyed_ = {};
  rewritten_to_ = {};
  compacted_ = {};
  changes_.clear();
}

void PackProposals::erase_to(raft::Index index) {
  if (index <= wanted_.erase_to) { return; }
  wanted_.erase_to = index;
  const PackTable& table = state_.packs();
  wanted_.later_removals_ms = table.last_removal() > index ? table.unerased_since_ms() : now_ms();
}

void PackProposals::tick() {
  if (!replica_.leads() || disk_.packs() == nullptr) { return; }
  // Until an entry of its own term is applied, a leader may not know all packs.
  if (state_.applied_index() < proposed_ || !replica_.is_in_own_term(state_.applied_index())) { return; }
  // Half of the time is left for the purge itself, and for members that lag.
  const std::uint64_t unerased_ms = state_.packs().unerased_since_ms();
  if (unerased_ms != 0 && wanted_.erase_to <= state_.packs().erase_to() &&
      now_ms() >= unerased_ms + (limits_.erase_within_ms / 2)) {
    erase_to(state_.applied_index());
  }
  if (std::exchange(wanted_.room, false) && clock_.steady_us() >= made_room_.again_at_us) { begin_to_make_room(); }
  cut_for_compaction();
  if (const EventIndex& events = state_.events();
      events.forgotten_count() >= kForgottenPerCut && events.first_index() >= state_.first_uncut()) {
    cut_to(events.index_of(state_.topics().forgotten().to()).value_or(raft::Index{}));
  }
  if (cutting_.measured) {
    if (propose({.action = wire::PackAction::cut, .last = *cutting_.measured})) { cutting_.measured.reset(); }
    return;
  }
  if (const auto limits = cutting_.is_measuring ? std::nullopt : cut_due()) { measure(*limits); }
  cutting_.is_on = cutting_.is_measuring;
  if (propose_change()) { return; }
  if (!is_surveying_ && are_merges_idle()) { begin_survey(); }
  if (replica_.raft().last_index() <= wanted_.beyond) { propose({.action = wire::PackAction::mark}); }
}

/// Refused while leadership is being handed over or too much is uncommitted. The next tick() tries again.
bool PackProposals::propose(wire::PackEntry entry) {
  const auto index = replica_.propose(std::move(entry));
  if (index) { proposed_ = *index; }
  return index.has_value();
}

bool PackProposals::propose_change() {
  std::size_t proposed = 0;
  for (std::ptrdiff_t merges = merges_of_built_packs(state_); !changes_.empty(); changes_.pop_front()) {
    if (changes_.front().action == wire::PackAction::merge) { ++merges; }
    if (proposed == kChangesAtOnce || merges > kJobsAhead || !propose(changes_.front())) { break; }
    ++proposed;
  }
  return proposed > 0;
}

std::uint64_t PackProposals::now_ms() const {
  return log_time_.now(state_.time_ms(), clock_);
}

void PackProposals::begin_to_make_room() {
  made_room_.again_at_us = clock_.steady_us() + kRoomPauseUs;
  survey_at_us_ = 0;
  if (oldest_unpacked_ms(state_.first_uncut())) { cut_to(state_.applied_index()); }
  // A pack for which there is no room may be smaller if it is ordered again, without what was removed since.
  const std::uint64_t removals = state_.topics().removal_count();
  if (!changes_.empty() || is_surveying_ || made_room_.removals == removals) { return; }
  for (const PackJob& job : state_.local_packs().jobs()) {
    const PackRow& row = job.row;
    const PackRow* const in_table = state_.packs().rows().find(row.first_index.value);
    // A pack that is being built would begin again with each removal, and retention makes one every second.
    const bool waits = packer_.lacks_room() || packer_.lacks_input(row.number);
    if (!waits || in_table == nullptr || in_table->number != row.number) { continue; }
    made_room_.removals = removals;
    static_cast<void>(propose({.action = wire::PackAction::merge, .first = row.first_index, .last = row.last_index}));
  }
}

/// A member repeats its wish for as long as its disk is full.
Rewrite PackProposals::usual_rewrite() const {
  const bool is_room_wanted = made_room_.again_at_us != 0 && clock_.steady_us() < made_room_.again_at_us + kRoomPauseUs;
  return is_room_wanted ? Rewrite::eighth_gone : Rewrite::half_gone;
}

// --- cuts

std::optional<CutLimits> PackProposals::cut_due() const {
  const raft::Index first = state_.first_uncut();
  // The packer should find the next cuts ordered when it ends those that it builds side by side.
  const std::ptrdiff_t cuts_max = std::max(kJobsAhead, 2 * static_cast<std::ptrdiff_t>(limits_.builds));
  if (first > state_.applied_index() || jobs_from(state_, PackSource::log) >= cuts_max) { return std::nullopt; }
  CutLimits cut{.first = first, .last = state_.applied_index(), .weight = limits_.pack_bytes};
  if (const raft::Index wanted = std::max(wanted_.cut_to, wanted_.erase_to); wanted >= first) {
    cut.last = std::min(cut.last, wanted);
    return cut;
  }
  const auto oldest_ms = oldest_unpacked_ms(first);
  if (oldest_ms && now_ms() - *oldest_ms > limits_.after_ms) {
    cut.before_ms = now_ms() - (limits_.after_ms / 2);
    return cut;
  }
  if (const raft::Index end = end_of_outlived_files(state_, disk_); oldest_ms && end > first) {
    cut.last = end.prev();
    return cut;
  }
  // The file in use counts too, but only entries before it free anything, or make this number fall.
  const std::uint64_t unpacked = unpacked_bytes(disk_, state_.events(), first.prev());
  if (unpacked <= limits_.log_bytes) { return std::nullopt; }
  if (const auto files = disk_.log_files(); !files.empty() && files.back().end > first) {
    cut.last = std::min(cut.last, files.back().end.prev());
    return cut;
  }
  // A large write has overfilled the file in use. Only the next entry closes that file, and backpressure may be keeping
  // publishers from writing one. The cut is such an entry.
  const bool is_overfilled = oldest_ms && unpacked > limits_.log_bytes + limits_.segment_bytes;
  return is_overfilled ? std::optional(cut) : std::nullopt;
}

/// Entries with neither events nor claims wait for those that have some. Otherwise each cut would lead to the next.
std::optional<std::uint64_t> PackProposals::oldest_unpacked_ms(raft::Index first) const {
  const EventIndex& events = state_.events();
  const Position next = events.position_before(first).next();
  if (const auto index = events.index_of(next)) { return events.time_of(*index); }
  // The time of the last entry is no earlier than that of the claims.
  return state_.ids().first_claims() ? std::optional(state_.time_ms()) : std::nullopt;
}

void PackProposals::measure(const CutLimits& limits) {
  cutting_.is_measuring = true;
  in_lane(
      disk_, Lane::building,
      [limits](const storage::LogStore& store) -> PackResult<raft::Index> {
        auto last = measure_cut(store, limits);
        return last ? PackResult<raft::Index>(*last) : failed_in(nullptr, std::move(last.error()));
      },
      scope().guard([this, first = limits.first](const PackResult<raft::Index>& last) {
        cutting_.is_measuring = false;
        cutting_.is_on = last && *last >= first;
        if (cutting_.is_on) {
          cutting_.measured = *last;
        } else if (!last && last.error().error.code != storage::Errc::gone) {
          life_.fail(last.error().error);
        }
      }));
}

// --- merges and drops

bool PackProposals::are_merges_idle() const {
  return packer_.lacks_room() || std::ranges::all_of(state_.local_packs().jobs(), [this](const PackJob& job) {
           return job.source != PackSource::packs || packer_.lacks_input(job.row.number);
         });
}

std::set<std::uint64_t> PackProposals::unreadable_packs() const {
  std::set<std::uint64_t> numbers = bucket_.bad_objects().suspected();
  const BuiltPacks& packs = state_.shelf()->packs;
  for (const PackJob& job : state_.local_packs().jobs()) {
    for (std::size_t place = packs.first_with(&PackRow::first_index, job.row.first_index);
         place < packs.size() && packs[place].row.last_index <= job.row.last_index; ++place) {
      numbers.insert(packs[place].row.number);
    }
  }
  return numbers;
}

bool PackProposals::is_erasure_hindered() const {
  return jobs_from(state_, PackSource::packs) > 0 || (erases_by_key(state_) && !compacted_.left_out.empty());
}

void PackProposals::begin_survey() {
  const bool may_merge = merges_of_built_packs(state_) < kJobsAhead;
  if (!changes_.empty()) {
    if (may_merge || !is_survey_due()) { return; }
    // No drop waits behind merges. Later surveys find these again.
    changes_.clear();
    rewritten_to_ = {};
    compacted_ = {};
  }
  if (!compacted_.left_out.empty() && compacted_.left_out != unreadable_packs()) { compacted_ = {}; }
  const bool compacts = erases_by_key(state_) && compacted_.erase_to < wanted_.erase_to;
  // While compaction waits for the bucket, other packs must still be dropped.
  const bool waits = compacts ? next_compaction_.follows_failure && clock_.steady_us() < next_compaction_.at_us
                              : is_erasure_hindered() && rewritten_to_ == wanted_.erase_to;
  if (may_merge && is_erasure_due() && !waits) {
    compacts ? compact(Rewrite::any_gone) : survey(Rewrite::any_gone);
  } else if (is_survey_due()) {
    survey(usual_rewrite());
  } else if (may_merge && is_compaction_due()) {
    compact(Rewrite::half_gone);
  }
}

bool PackProposals::is_erasure_due() const {
  return wanted_.erase_to > state_.packs().erase_to() && state_.first_needed() > wanted_.erase_to;
}

bool PackProposals::is_survey_due() const {
  if (state_.packs().rows().empty() || clock_.steady_us() < survey_at_us_) { return false; }
  if (surveyed_.rewrite == Rewrite::half_gone && usual_rewrite() != Rewrite::half_gone) { return true; }
  const Horizon now = state_.horizon();
  const Horizon& then = surveyed_.horizon;
  return surveyed_.shelf.lock() != state_.shelf() || surveyed_.removals != state_.topics().removal_count() ||
         now.claims_before != then.claims_before || now.claims_before_ms != then.claims_before_ms ||
         now.aged_before_ms != then.aged_before_ms ||
         (state_.topics().settings_digest() != 0 && now.time_ms != then.time_ms);
}

void PackProposals::survey(Rewrite rewrite) {
  is_surveying_ = true;
  surveyed_ = {.shelf = state_.shelf(),
               .removals = state_.topics().removal_count(),
               .horizon = state_.horizon(),
               .rewrite = rewrite};
  const bool is_erasure = rewrite == Rewrite::any_gone;
  std::optional<wire::PackEntry> erasure;
  if (is_erasure && !is_erasure_hindered()) {
    erasure = {
        .action = wire::PackAction::erase, .last = wanted_.erase_to, .later_removals_ms = wanted_.later_removals_ms};
  }
  if (is_erasure) { rewritten_to_ = wanted_.erase_to; }
  with_rules(RuleCopy(state_), [this, rewrite, erasure](RuleCopy rules) {
    // A row that is not built would look empty, and be dropped.
    std::set<std::uint64_t> unbuilt;
    std::size_t built = state_.packs().rows().size();
    for (const PackJob& job : state_.local_packs().jobs()) {
      unbuilt.insert(job.row.number);
      if (job.source == PackSource::log) { built = std::min(built, state_.packs().count_before(job.row.first_index)); }
    }
    std::vector<Position> removed;
    if (rewrite == Rewrite::any_gone) {
      std::ranges::copy(std::views::keys(state_.tables().removed_events.rows()), std::back_inserter(removed));
    }
    PackSurvey survey(state_.packs().rows(), built, std::move(unbuilt), state_.shelf(), std::move(rules),
                      std::move(removed), limits_, rewrite, pack_version_at(state_, state_.applied_index()));
    in_lane(
        disk_, Lane::building, [survey = std::move(survey)]() mutable { return survey.step(); },
        scope().guard([this, erasure](PackResult<SurveyResult> result) { surveyed(std::move(result), erasure); }));
  });
}

void PackProposals::with_rules(RuleCopy copy, std::move_only_function<void(RuleCopy)> survey) {
  turns_.begin(
      scope().guard_step([this, rules = std::move(copy), survey = std::move(survey)](std::size_t looks) mutable {
        if (!rules.go_on(state_, looks)) { return false; }
        survey(std::move(rules));
        return true;
      }));
}

std::uint64_t PackProposals::pause_us(std::uint64_t rows) const {
  return std::max((rows + state_.topics().size()) * kPauseUsPerRow, kSurveyPauseUs);
}

void PackProposals::surveyed(PackResult<SurveyResult> result, std::optional<wire::PackEntry> erasure) {
  is_surveying_ = false;
  survey_at_us_ = clock_.steady_us() + pause_us(result ? result->rows : 0);
  if (!result) {
    surveyed_ = {};
    rewritten_to_ = {};
    trouble_(result.error());
    return;
  }
  changes_.assign(result->changes.begin(), result->changes.end());
  if (result->waits_for_cut) { cut_to(state_.applied_index()); }
  if (erasure) { changes_.push_back(*std::move(erasure)); }
}

// --- compaction

bool PackProposals::is_compaction_due() const {
  if (next_compaction_.is_paused || state_.shelf()->packs.empty() || clock_.steady_us() < next_compaction_.at_us) {
    return false;
  }
  if (!state_.topics().has_compacted()) {
    return recounts_holes(state_) &&
           (compacted_.floors != recounted_floors() || compacted_.settings != state_.topics().settings_digest());
  }
  return compacted_.packed_to != state_.shelf()->last_index ||
         compacted_.settings != state_.topics().settings_digest() ||
         compacted_.configs != state_.kafka().notes.in_effect() || now_ms() >= compacted_.due_ms ||
         compacted_.erased_keys != state_.tables().erased_keys.digest() || compacted_.floors != recounted_floors() ||
         !held_in_packs().empty() || !pressed_in_packs().empty();
}

TopicPositions PackProposals::pressed_in_packs() const {
  TopicPositions topics;
  std::ranges::copy_if(wanted_.pressed, std::inserter(topics, topics.end()),
                       [this](const auto& each) { return each.second <= state_.shelf()->last_position; });
  return topics;
}

std::optional<std::uint64_t> PackProposals::recounted_floors() const {
  if (!state_.topics().defaults().has_quotas()) { return std::nullopt; }
  return state_.topics().compacted_floors();
}

std::vector<std::string> PackProposals::held_in_packs() const {
  std::vector<std::string> topics;
  for (const auto& [topic, position] : wanted_.held) {
    if (position <= state_.shelf()->last_position) { topics.push_back(topic); }
  }
  return topics;
}

void PackProposals::cut_for_compaction() {
  const bool has_configs = !state_.kafka().notes.in_effect()->buckets().empty();
  const bool is_wanted = has_configs || !wanted_.held.empty() || !wanted_.pressed.empty();
  if (!is_wanted || wanted_.cut_to >= state_.first_uncut()) { return; }
  const auto oldest_ms = oldest_unpacked_ms(state_.first_uncut());
  if (!oldest_ms || now_ms() - *oldest_ms < kCompactionCutPauseMs) { return; }
  const auto is_uncut = [this](const auto& held) { return held.second > state_.packs().last_position(); };
  if (std::ranges::any_of(wanted_.held, is_uncut) || std::ranges::any_of(wanted_.pressed, is_uncut) ||
      lags_.needs_cut(state_, now_ms() - *oldest_ms)) {
    cut_to(state_.applied_index());
  }
}

void PackProposals::compact(Rewrite rewrite) {
  is_surveying_ = true;
  Compacted looked_at{.packed_to = state_.shelf()->last_index,
                      .settings = state_.topics().settings_digest(),
                      .due_ms = 0,
                      .erase_to = rewrite == Rewrite::any_gone ? wanted_.erase_to : compacted_.erase_to,
                      .floors = recounted_floors()};
  RuleCopy copy(state_);
  if (looked_at.floors) { copy.add_usage(); }
  with_rules(std::move(copy), [this, rewrite, looked_at = std::move(looked_at)](RuleCopy rules) mutable {
    looked_at.left_out = unreadable_packs();
    looked_at.configs = state_.kafka().notes.in_effect();
    looked_at.erased_keys = state_.tables().erased_keys.digest();
    looked_at.pressed = pressed_in_packs();
    CompactionTerms terms{.configs = looked_at.configs, .waits = tombstone_waits_, .held = held_in_packs()};
    terms.leaps = log_time_.leaps();
    terms.removed = state_.tables().removed_events.within({}, state_.shelf()->last_position);
    for (const auto& [topic, position] : looked_at.pressed) { terms.pressed.insert(terms.pressed.end(), topic); }
    for (const auto& [key, row] : state_.tables().erased_keys.rows()) { terms.erased.insert(terms.erased.end(), key); }
    CompactionSurvey survey(state_.shelf(), looked_at.left_out, std::move(rules), std::move(terms), limits_, rewrite,
                            now_ms());
    bucket_.fetches().run<CompactionResult>(
        Lane::building, [survey = std::move(survey)](const storage::LogStore&) mutable { return survey.step(); },
        scope().guard(
            [this, looked_at](PackResult<CompactionResult> result) { compacted(std::move(result), looked_at); }));
  });
}

void PackProposals::compacted(PackResult<CompactionResult> result, Compacted looked_at) {
  is_surveying_ = false;
  next_compaction_.at_us = clock_.steady_us() + pause_us(result ? result->survey.rows : 0);
  next_compaction_.follows_failure = !result;
  if (!result) {
    trouble_(result.error());
    return;
  }
  changes_.assign(std::move_iterator(result->survey.changes.begin()), std::move_iterator(result->survey.changes.end()));
  looked_at.due_ms = result->due_ms;
  tombstone_waits_ = std::make_shared<const TombstoneWaits>(std::move(result->waits));
  for (const auto& [topic, position] : result->cleared) {
    wanted_.held.erase(topic);
    cleared_[topic] = position;
  }
  for (const auto& [topic, position] : std::exchange(looked_at.pressed, {})) { wanted_.pressed.erase(topic); }
  if (!result->has_left_out) { looked_at.left_out.clear(); }
  if (result->is_complete) { compacted_ = std::move(looked_at); }
}

}  // namespace weir::broker
