#include "broker/core/history/checkpoints/checkpoints.hpp"

#include <algorithm>
#include <deque>
#include <utility>

#include "broker/core/history/shelf/pack_keys.hpp"
#include "broker/core/state/saving/checkpoint_frames.hpp"
#include "raft/check.hpp"
#include "values/little_endian.hpp"

namespace weir::broker {
namespace {

/// How many bytes of ids that outlive their events are written again per tick. This takes a fraction of a millisecond,
/// and comes to 25 MB/s.
constexpr std::size_t kRestatedBytes = std::size_t{256} << 10U;
/// After a second in which hardly anything was applied, a checkpoint is taken early: there is time for it, and a start
/// has less to apply. Not before a quarter of the usual bytes, or there would be many small ones. Not if its state
/// takes more disk space than what was applied, either.
constexpr std::size_t kTicksOfQuiet = 100;
constexpr std::size_t kQuietShare = 65'536;
constexpr std::size_t kEarlyShare = 4;
/// How many ids of the table one turn of loading may move or look at. This takes about a millisecond.
constexpr std::size_t kIdsPerTurn = 131'072;
/// How often it is tried to rebuild damaged runs of ids. A disk that keeps damaging them is not trusted for ever.
constexpr int kMendsMax = 3;
constexpr std::size_t kErasureNoteBytes = 2 * sizeof(std::uint64_t);

[[nodiscard]] std::expected<void, std::string> put_back_state(Checkpoints::Loaded& loaded, std::string_view bytes) {
  const auto founding = take_frame(bytes);
  const auto state = take_frame(bytes);
  const auto digest = take_frame(bytes);
  auto erasure = take_frame(bytes);
  if (!founding || !state || !digest || !bytes.empty() || (erasure && erasure->size() != kErasureNoteBytes)) {
    return std::unexpected("its state is not made of three frames");
  }
  if (erasure) {
    loaded.erasure.erase_to = raft::Index{little_endian::take<std::uint64_t>(*erasure)};
    loaded.erasure.last_delta = raft::Index{little_endian::take<std::uint64_t>(*erasure)};
  }
  loaded.founding_data = raft::Bytes::copy_of(*founding);
  loaded.digest_data = raft::Bytes::copy_of(*digest);
  return loaded.state.restore(*state);
}

void put_erasure(std::string& content, const ErasureNote& note) {
  if (note.erase_to == raft::Index{}) { return; }
  std::string bytes;
  little_endian::append(bytes, note.erase_to.value);
  little_endian::append(bytes, note.last_delta.value);
  put_frame(content, bytes);
}

[[nodiscard]] PackResult<void> if_understood(const std::expected<void, std::string>& result) {
  return result ? PackResult<void>() : failed_in(nullptr, not_understood(result.error()));
}

[[nodiscard]] PackResult<void> find_packs(LocalState& state, storage::PackStore& store) {
  if (auto found = state.find_pack_files(store); !found) { return failed_in(nullptr, std::move(found.error())); }
  const BuiltPacks& packs = state.shelf()->packs;
  auto runs =
      index_packs(store, std::vector(packs.begin(), packs.end()), state.shelf()->last_index, storage::OldKeys::keep);
  if (!runs) { return std::unexpected(std::move(runs.error())); }
  state.take_pack_runs(*std::move(runs));
  return {};
}

/// Implements storage::IdsOf.
[[nodiscard]] std::expected<void, std::string> ids_of(const storage::Checkpoint& checkpoint,
                                                      std::vector<storage::KeyedPlace>& ids) {
  const auto deltas = deltas_of(checkpoint);
  if (!deltas) { return std::unexpected(deltas.error()); }
  for (const std::string_view delta : *deltas) {
    if (auto taken = ids_in_delta(delta, ids); !taken) { return taken; }
  }
  return {};
}

}  // namespace

struct Checkpoints::Loading {
  std::vector<raft::Index> indexes;  ///< oldest first; the state is taken from the last one
  std::size_t asked = 0;             ///< how many of them the disk was asked for
  std::size_t taken = 0;             ///< how many have become `current`
  std::optional<storage::Checkpoint> current;
  std::deque<std::string_view> deltas;  ///< of `current`, still to be added
  std::optional<Read> next;             ///< has arrived and waits until `current` is done with
  Loaded loaded;
  LoadDone done;  ///< null once it was called
};

Checkpoints::Checkpoints(Disk& disk, CheckpointLimits limits, Life& life, Hooks hooks)
    : disk_(disk), life_(life), limits_(limits), hooks_(std::move(hooks)) {}

void Checkpoints::in_turns(Turns::Step step) {
  if (!hooks_.in_turns) {
    while (!step(kNoLimit)) {}
    return;
  }
  hooks_.in_turns(scope().guard_step(std::move(step)));
}

// --- putting back

template <class Change, class Next>
void Checkpoints::change_loaded(const std::shared_ptr<Loading>& loading, Lane lane, Change change, Next next) {
  in_lane(
      disk_, lane,
      [loaded = std::move(loading->loaded), change = std::move(change)]() mutable {
        const PackResult<void> changed = change(loaded);
        return changed ? PackResult<Loaded>(std::move(loaded)) : std::unexpected(changed.error());
      },
      scope().guard([this, loading, next = std::move(next)](PackResult<Loaded> loaded) {
        if (!loaded) {
          end_loading(*loading, std::unexpected(std::move(loaded.error().error)));
          return;
        }
        loading->loaded = *std::move(loaded);
        next();
      }));
}

void Checkpoints::load(LoadDone done) {
  WEIR_CHECK(!saving_ && !moving_ids_);
  loading_ = true;
  auto loading = std::make_shared<Loading>();
  loading->indexes = disk_.checkpoints();
  loading->done = std::move(done);
  loading->loaded.state.take_id_runs(disk_.id_runs());
  if (loading->indexes.empty()) {
    end_loading(*loading, std::nullopt);
    return;
  }
  read(loading, loading->indexes.back(), [this, loading](const Read& newest) {
    if (!newest) {
      end_loading(*loading, std::unexpected(newest.error()));
      return;
    }
    Loaded& loaded = loading->loaded;
    loaded.index = newest->index;
    loaded.term = newest->term;
    loaded.config = newest->config;
    state_bytes_ = newest->state.size();
    change_loaded(
        loading, Lane::lookups,
        [bytes = newest->state](Loaded& empty) { return if_understood(put_back_state(empty, bytes.view())); },
        [this, loading] { load_packs(loading); });
  });
}

void Checkpoints::load_packs(const std::shared_ptr<Loading>& loading) {
  const LocalState& state = loading->loaded.state;
  if (state.shelf()->last_index != raft::Index{} && state.ids().is_whole()) {
    // These stay on disk as long as their log file. Unless ids outlive their events, nothing in them is needed.
    std::vector<raft::Index>& indexes = loading->indexes;
    indexes.erase(indexes.begin(), std::lower_bound(indexes.begin(), std::prev(indexes.end()), state.first_needed()));
  }
  if (state.shelf()->packs.empty()) {
    read_ahead(loading);
    return;
  }
  change_loaded(
      loading, Lane::building, [store = disk_.packs()](Loaded& loaded) { return find_packs(loaded.state, *store); },
      [this, loading] { read_ahead(loading); });
}

/// Reads a checkpoint and passes it to `done`, unless loading has ended by then.
void Checkpoints::read(const std::shared_ptr<Loading>& loading, raft::Index index, ReadDone done) {
  disk_.checkpoint(index, scope().guard([loading, done = std::move(done)](Read read) mutable {
    if (loading->done != nullptr) { done(std::move(read)); }
  }));
}

/// Checkpoints may be large. So there are at most two at a time: one is read while the one before is added.
void Checkpoints::read_ahead(const std::shared_ptr<Loading>& loading) {
  if (loading->asked == loading->indexes.size()) { return; }
  read(loading, loading->indexes[loading->asked++], [this, loading](Read read) {
    loading->next = std::move(read);
    if (!loading->current) { add_next(loading); }
  });
}

void Checkpoints::add_next(const std::shared_ptr<Loading>& loading) {
  if (loading->current) { destroy_in_lane(disk_, std::exchange(loading->current, std::nullopt)); }
  if (!loading->next) { return; }
  Read checkpoint = *std::exchange(loading->next, std::nullopt);
  if (!checkpoint) {
    end_loading(*loading, std::unexpected(checkpoint.error()));
    return;
  }
  loading->current = *std::move(checkpoint);
  ++loading->taken;
  auto deltas = deltas_of(*loading->current);
  if (!deltas) {
    end_loading(*loading, std::unexpected(not_understood(std::move(deltas.error()))));
    return;
  }
  loading->deltas = *std::move(deltas);
  read_ahead(loading);
  in_turns([this, loading](std::size_t /*looks*/) { return add_delta(loading); });
}

bool Checkpoints::add_delta(const std::shared_ptr<Loading>& loading) {
  LocalState& state = loading->loaded.state;
  if (!loading->deltas.empty()) {
    auto added = state.add_delta(loading->deltas.front());
    loading->deltas.pop_front();
    if (!added) { end_loading(*loading, std::unexpected(not_understood(std::move(added.error())))); }
    return !added;
  }
  const DedupIndex& ids = state.ids().index();
  if (loading->taken == loading->indexes.size()) {
    if (!state.index_restored_ids(kIdsPerTurn)) { return false; }
    finish_loading(loading);
  } else if (ids.memory_bytes() > limits_.ids_bytes && !ids.is_in_runs(loading->current->index)) {
    move_loaded_ids(loading);
  } else {
    add_next(loading);
  }
  return true;
}

/// The table of ids is full, and the remaining deltas add more. If there is no room for a run on disk, the table keeps
/// growing.
void Checkpoints::move_loaded_ids(const std::shared_ptr<Loading>& loading) {
  disk_.move_ids(loading->current->index, ids_of,
                 scope().guard([this, loading](std::expected<storage::IdRuns, storage::Error> runs) {
                   if (!runs) {
                     life_.notice("ids stay in memory: " + runs.error().text);
                     add_next(loading);
                     return;
                   }
                   loading->loaded.state.take_id_runs(*std::move(runs));
                   in_turns([this, loading](std::size_t /*looks*/) {
                     const bool is_swept = loading->loaded.state.sweep_ids(kIdsPerTurn);
                     if (is_swept) { add_next(loading); }
                     return is_swept;
                   });
                 }));
}

void Checkpoints::finish_loading(const std::shared_ptr<Loading>& loading) {
  destroy_in_lane(disk_, std::exchange(loading->current, std::nullopt));
  const auto finish = [](Loaded& loaded) {
    const raft::Index index = loaded.state.applied_index();
    if (index == loaded.index) { return if_understood(loaded.state.finish_restore()); }
    return if_understood(std::unexpected("it holds the state as of entry " + std::to_string(index.value)));
  };
  change_loaded(loading, Lane::lookups, finish, [this, loading] { loaded(*loading); });
}

void Checkpoints::loaded(Loading& loading) {
  Loaded& loaded = loading.loaded;
  newest_ = loaded.index;
  taken_index_ = loaded.index;
  erasure_ = loaded.erasure;
  // Nobody knows any more which of the deltas hold ids that outlive their events: any of them may.
  restating_.reset();
  restated_ = false;
  applied_since_restating_ = kNoLimit;
  forever_from_ = loaded.state.ids().forever().size() == 0 ? loaded.index.next() : loading.indexes.front();
  needs_.clear();
  StateNeeds needs = loaded.state.needs();
  needs.first_index = std::min(needs.first_index, forever_from_);
  remember_needs(loaded.index, std::move(needs));
  applied_bytes_ = 0;
  pending_deltas_.clear();
  end_loading(loading, std::move(loaded));
}

void Checkpoints::end_loading(Loading& loading, std::expected<std::optional<Loaded>, storage::Error> result) {
  loading_ = false;
  if (!result) {
    storage::Error error = result.error();
    error.text = "the checkpoint of entry " + std::to_string(loading.indexes.back().value) + ": " + error.text;
    result = std::unexpected(std::move(error));
  }
  std::exchange(loading.done, nullptr)(std::move(result));
  run_idle_tasks();
}

// --- taking

void Checkpoints::applied(LocalState& state, const Digest& digest, const DecodedEntry& entry, const raft::Entry& config,
                          const raft::Bytes& founding_data) {
  applied_bytes_ += entry.data_bytes;
  applied_since_restating_ += std::min(entry.data_bytes, kNoLimit - applied_since_restating_);
  applied_index_ = entry.index;
  applied_term_ = entry.term;
  const bool due = applied_bytes_ >= limits_.applied_bytes || state.delta_bytes() >= limits_.delta_bytes || restated_;
  if (due && !saving_ && !loading_ && !life_.only_replays()) { take(state, digest, config, founding_data); }
}

void Checkpoints::poll(LocalState& state, const Digest& digest, const raft::Entry& config,
                       const raft::Bytes& founding_data) {
  if (loading_) { return; }
  const bool is_early = is_time_for_early_one();
  if (!saving_ && !moving_ids_ && storage::has_damaged(state.ids().runs())) { mend_id_runs(); }
  // The release that wrote this log can still start from the directory.
  if (life_.only_replays()) { return; }
  // While one is being saved, nobody knows yet which will be the last one without these ids: if saving fails, the next
  // one may belong to the same entry.
  if (!restating_ && !saving_ && is_restating_due(state)) {
    restating_ = Restating{.from = newest_.next(), .walk = {}};
    applied_since_restating_ = 0;
  }
  if (restating_ && state.delta_bytes() < limits_.delta_bytes &&
      state.restate_forever_ids(restating_->walk, kRestatedBytes)) {
    forever_from_ = restating_->from;
    restating_.reset();
    restated_ = true;
  }
  // On an idle cluster, each of these checkpoints must ask for an entry.
  if (restating_ && state.delta_bytes() >= limits_.delta_bytes) { hasten(); }
  const bool due = hastened_ || restated_ || is_early;
  if (due && !saving_ && applied_index_ > taken_index_) { take(state, digest, config, founding_data); }
}

bool Checkpoints::is_time_for_early_one() {
  if (++quiet_.ticks % kTicksOfQuiet != 0) { return false; }
  const std::size_t before = std::exchange(quiet_.applied_bytes, applied_bytes_);
  const bool is_quiet = applied_bytes_ >= before && applied_bytes_ - before <= limits_.applied_bytes / kQuietShare;
  const bool is_worth_it = applied_bytes_ > limits_.applied_bytes / kEarlyShare && applied_bytes_ >= state_bytes_;
  // State and delta must fit beside the reserve, which is kept for the checkpoint without which no space can be freed.
  return is_quiet && is_worth_it && disk_.space(2 * applied_bytes_) == storage::DiskSpace::enough;
}

bool Checkpoints::is_restating_due(const LocalState& state) const {
  const ForeverIds& ids = state.ids().forever();
  return ids.size() > 0 && forever_from_ < state.first_needed() &&
         applied_since_restating_ >= std::max(ids.bytes(), limits_.applied_bytes);
}

void Checkpoints::release_deltas_before(raft::Index index) {
  if (restating_ || saving_) { return; }
  // The ids go into the deltas behind the newest checkpoint, so that one must be late enough.
  if (forever_from_ < index && newest_.next() >= index) { applied_since_restating_ = kNoLimit; }
  hasten();
}

void Checkpoints::take(LocalState& state, const Digest& digest, const raft::Entry& config,
                       const raft::Bytes& founding_data) {
  if (state.ids().forever().size() == 0) { forever_from_ = applied_index_.next(); }
  restated_ = false;
  hastened_ = false;
  taken_index_ = applied_index_;
  std::string content;
  put_frame(content, founding_data.view());
  content.resize(content.size() + kLengthBytes);
  Taking taking{.index = applied_index_,
                .term = applied_term_,
                .config = config,
                .state_begin = content.size(),
                .digest = digest.save(),
                .needs = state.needs()};
  taking.needs.first_index = std::min(taking.needs.first_index, forever_from_);
  state.begin_saving(std::move(content));
  // The state machine has given these deltas away. They must be kept until the save has succeeded.
  do { pending_deltas_.push_back(raft::Bytes::own(state.take_delta())); } while (state.delta_bytes() > 0);
  applied_bytes_ = 0;
  saving_ = Saving{};
  in_turns([this, &state, taking = std::move(taking)](std::size_t looks) { return go_on(state, taking, looks); });
}

bool Checkpoints::go_on(LocalState& state, const Taking& taking, std::size_t looks) {
  auto written = state.go_on_saving(looks);
  if (!written) { return false; }
  std::string& content = *written;
  set_length(content, taking.state_begin - kLengthBytes, content.size() - taking.state_begin);
  put_frame(content, taking.digest);
  put_erasure(content, erasure_);
  state_bytes_ = content.size();
  disk_.save({.index = taking.index,
              .term = taking.term,
              .config = taking.config,
              .state = raft::Bytes::own(std::move(content)),
              .delta = pending_deltas_},
             scope().guard([this, index = taking.index, needs = taking.needs](
                               const std::expected<void, storage::Error>& result) { saved(index, needs, result); }));
  return true;
}

void Checkpoints::remember_needs(raft::Index index, StateNeeds needs) {
  needs.first_index = std::min(needs.first_index, index.next());
  forget_old_needs();
  // No start needs the runs. Each holds a descriptor and a filter, also after it was merged into another.
  const auto shelf = std::make_shared<Shelf>(*needs.shelf);
  shelf->runs.clear();
  needs.shelf = shelf;
  needs_[index] = std::move(needs);
}

void Checkpoints::take_pack_file(const storage::PackFilePtr& file) {
  for (auto& [index, needs] : needs_) { needs.shelf = with_file(*needs.shelf, file); }
  if (saving_) { saving_->repaired.push_back(file); }
}

void Checkpoints::forget_old_needs() {
  needs_.erase(needs_.begin(), needs_.lower_bound(disk_.snapshot_index()));
}

const StateNeeds* Checkpoints::needs(raft::Index index) const {
  const auto known = needs_.find(index);
  return known == needs_.end() ? nullptr : &known->second;
}

void Checkpoints::saved(raft::Index index, const StateNeeds& needs, const std::expected<void, storage::Error>& result) {
  const Saving saving = *std::exchange(saving_, std::nullopt);
  if (result) {
    newest_ = index;
    remember_needs(index, needs);
    for (const storage::PackFilePtr& file : saving.repaired) { take_pack_file(file); }
    pending_deltas_.clear();
    hooks_.saved();
    move_ids();
  } else {
    // Even if nothing else is applied, hasten() must lead to another one: a full disk is only emptied after it.
    taken_index_ = newest_;
    life_.notice("the checkpoint of entry " + std::to_string(index.value) +
                 " was not saved, the next one makes up for it: " + result.error().text);
  }
  run_idle_tasks();
}

void Checkpoints::move_ids() {
  if (moving_ids_ || limits_.ids_bytes == kNoLimit || hooks_.ids_bytes() <= limits_.ids_bytes) { return; }
  moving_ids_ = true;
  disk_.move_ids(newest_, ids_of, scope().guard([this](std::expected<storage::IdRuns, storage::Error> runs) {
    moving_ids_ = false;
    if (runs) {
      hooks_.ids_moved(*std::move(runs));
    } else {
      life_.notice("ids stay in memory, the next checkpoint tries again: " + runs.error().text);
    }
    run_idle_tasks();
  }));
}

/// The old runs stay in use until this is done, as most of them can still be read. If a new run is damaged as soon as
/// it is written, the next tick tries again.
void Checkpoints::mend_id_runs() {
  const auto give_up = [this](const std::string& why) {
    life_.fail({.code = storage::Errc::io, .text = "ids on disk are damaged; a restart rebuilds them: " + why});
  };
  if (++mends_ > kMendsMax) {
    give_up("this node has already tried " + std::to_string(kMendsMax) + " times");
    return;
  }
  moving_ids_ = true;
  disk_.move_ids(newest_, ids_of, scope().guard([this, give_up](std::expected<storage::IdRuns, storage::Error> runs) {
    moving_ids_ = false;
    if (runs) {
      life_.notice("ids on disk were damaged, and have been rebuilt from checkpoints");
      hooks_.ids_moved(*std::move(runs));
    } else if (runs.error().code == storage::Errc::damaged) {
      life_.notice("ids on disk are damaged, and were not rebuilt yet: " + runs.error().text);
    } else {
      give_up(runs.error().text);
    }
    run_idle_tasks();
  }));
}

// --- snapshots

void Checkpoints::when_idle(std::move_only_function<void()> task) {
  idle_tasks_.push_back(std::move(task));
  run_idle_tasks();
}

void Checkpoints::run_idle_tasks() {
  while (!saving_ && !loading_ && !moving_ids_ && !idle_tasks_.empty()) {
    auto task = std::move(idle_tasks_.front());
    idle_tasks_.erase(idle_tasks_.begin());
    task();
  }
}

void Checkpoints::reset() {
  WEIR_CHECK(!saving_ && !moving_ids_);
  loading_ = true;
  // The snapshot may need entries and packs that they did not. Nothing is removed while no needs are known.
  needs_.clear();
}

}  // namespace weir::broker
