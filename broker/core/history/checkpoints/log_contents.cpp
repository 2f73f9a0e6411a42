#include "broker/core/history/checkpoints/log_contents.hpp"

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "broker/core/history/checkpoints/checkpoints.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"
#include "broker/core/state/apply/digest.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/query/id_prefetch.hpp"
#include "raft/check.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kReadBytes = std::size_t{4} << 20U;
/// The size of the cache for entries that are looked up again for their ids.
constexpr std::size_t kCacheBytes = std::size_t{32} << 20U;

/// Offers only the checkpoints and packs of a store, to code that reads them from a Disk.
class CheckpointDisk final : public Disk {
 public:
  CheckpointDisk(storage::LogStore& store, std::shared_ptr<storage::PackStore> packs)
      : store_(store), packs_(std::move(packs)) {}
  /// Runs tasks until none is left.
  void run() {
    while (!tasks_.empty()) {
      auto task = std::move(tasks_.front());
      tasks_.pop_front();
      task();
    }
  }

  [[nodiscard]] std::vector<raft::Index> checkpoints() const override { return store_.checkpoints(); }
  void checkpoint(raft::Index index, CheckpointDone done) override {
    tasks_.emplace_back([this, index, done = std::move(done)]() mutable { done(store_.checkpoint(index)); });
  }
  [[nodiscard]] storage::IdRuns id_runs() const override { return store_.id_runs(); }
  [[nodiscard]] raft::Index snapshot_index() const override { return store_.snapshot_index(); }
  [[nodiscard]] raft::Index first_index() const override { return store_.first_index(); }
  [[nodiscard]] std::shared_ptr<storage::PackStore> packs() const override { return packs_; }
  void work(Lane /*lane*/, Step step, std::move_only_function<void()> done) override {
    while (!step(store_)) {}
    tasks_.push_back(std::move(done));
  }
  void write(DiskWrite /*write*/, WriteDone /*done*/) override { refuse(); }
  void read(raft::Index /*first*/, raft::Index /*last*/, std::size_t /*bytes_max*/, ReadDone /*done*/) override {
    refuse();
  }
  void save(storage::Checkpoint /*checkpoint*/, WriteDone /*done*/) override { refuse(); }
  void move_ids(raft::Index /*up_to*/, storage::IdsOf /*ids_of*/, IdRunsDone /*done*/) override { refuse(); }
  void find_ids(storage::IdRuns /*runs*/, std::vector<storage::IdKey> /*keys*/, PlacesDone /*done*/) override {
    refuse();
  }
  void read_snapshot(std::uint64_t /*number*/, std::uint64_t /*offset*/, std::size_t /*bytes_max*/,
                     SnapshotDone /*done*/) override {
    refuse();
  }
  void receive(raft::SnapshotPiece /*piece*/, PieceDone /*done*/) override { refuse(); }
  void drop_before(raft::Index /*index*/, WriteDone /*done*/) override { refuse(); }

 private:
  static void refuse() { WEIR_CHECK(false); }

  storage::LogStore& store_;
  std::shared_ptr<storage::PackStore> packs_;
  std::deque<std::move_only_function<void()>> tasks_;
};

/// A state machine that gets its entries from a store, one after the other.
class Replay {
 public:
  Replay(storage::LogStore& store, const ReplayPacks& packs) : store_(store), packs_(packs) {}

  [[nodiscard]] std::expected<void, storage::Error> load_checkpoints();
  [[nodiscard]] std::expected<void, storage::Error> apply_to(raft::Index last);
  [[nodiscard]] LogContents contents() const;
  [[nodiscard]] const LocalState& state() const { return state_; }

 private:
  using Done = std::expected<void, storage::Error>;
  [[nodiscard]] Done apply(const raft::Entry& entry);
  [[nodiscard]] Done complete(IdPrefetch& prefetch);
  [[nodiscard]] Done ask_packs(std::vector<PackedName> names, IdPrefetch& prefetch) const;
  /// Puts the entry into the cache.
  [[nodiscard]] Done load(raft::Index index);
  [[nodiscard]] Done take_config(const raft::Bytes& data);

  storage::LogStore& store_;
  const ReplayPacks& packs_;
  LocalState state_;
  Digest digest_{1'024};  ///< it does not matter here where it leaves marks
  EntryCache cache_{kCacheBytes};
  raft::Term term_;
  wire::ConfigEntry config_;
  Position committed_;
};

std::expected<void, storage::Error> Replay::take_config(const raft::Bytes& data) {
  auto config = wire::decode_config(data);
  if (!config) { return std::unexpected(not_understood(config.error().text)); }
  config_ = *std::move(config);
  return {};
}

std::expected<void, storage::Error> Replay::load_checkpoints() {
  CheckpointDisk disk(store_, packs_.store == nullptr ? store_.packs() : packs_.store);
  Life life({}, [](const std::string&) {});
  Checkpoints checkpoints(disk, {}, life, {.saved = [] {}});
  std::expected<std::optional<Checkpoints::Loaded>, storage::Error> loaded;
  checkpoints.load([&loaded](auto result) { loaded = std::move(result); });
  disk.run();
  if (!loaded) { return std::unexpected(std::move(loaded.error())); }
  if (!*loaded) { return {}; }
  state_ = std::move((*loaded)->state);
  term_ = (*loaded)->term;
  committed_ = state_.last_position();
  if (auto digest = digest_.restore((*loaded)->digest_data.view()); !digest) {
    return std::unexpected(not_understood(digest.error()));
  }
  return take_config((*loaded)->config.data);
}

std::expected<void, storage::Error> Replay::apply_to(raft::Index last) {
  while (state_.applied_index() < last) {
    const raft::Index first = state_.applied_index().next();
    const auto entries = store_.read(first, last, kReadBytes);
    if (!entries) { return std::unexpected(entries.error()); }
    if (entries->empty()) { return std::unexpected(missing_entry(first)); }
    for (const raft::Entry& entry : *entries) {
      if (auto applied = apply(entry); !applied) { return applied; }
    }
  }
  return {};
}

std::expected<void, storage::Error> Replay::apply(const raft::Entry& entry) {
  auto decoded = decode(entry);
  if (!decoded) { return std::unexpected(not_understood(decoded.error())); }
  if (entry.command == raft::Command::hollow) { return std::unexpected(unexpectedly_hollow(entry.index)); }
  const IdHashes hashes = id_hashes(**decoded);
  IdPrefetch prefetch(state_, *decoded, hashes);
  if (auto completed = complete(prefetch); !completed) { return completed; }
  const Applied applied = state_.apply(prefetch.past(), hashes);
  digest_.applied(**decoded, applied, state_);
  cache_.put(*decoded);
  term_ = entry.term;
  // Members report only what they have applied.
  const auto* const compared = std::get_if<wire::DigestEntry>(&(*decoded)->content);
  if (compared != nullptr && compared->index >= state_.first_needed()) {
    committed_ = std::max(committed_, state_.events().position_before(compared->index.next()));
  }
  return entry.command == raft::Command::config ? take_config(entry.data) : Done{};
}

std::expected<void, storage::Error> Replay::complete(IdPrefetch& prefetch) {
  const EntrySource cached = [this](raft::Index index) { return cache_.find(index); };
  while (true) {
    IdPrefetch::Need need = prefetch.resume(SIZE_MAX, cached);
    if (auto* const packs = std::get_if<IdPrefetch::Packs>(&need)) {
      if (auto asked = ask_packs(std::move(packs->names), prefetch); !asked) { return asked; }
    } else if (const auto* const runs = std::get_if<IdPrefetch::Runs>(&need)) {
      const auto found = storage::find_ids(state_.ids().runs(), runs->keys);
      if (!found) { return std::unexpected(found.error()); }
      prefetch.add_places(*found);
    } else if (const auto* const entries = std::get_if<IdPrefetch::Entries>(&need)) {
      if (auto loaded = load(entries->first); !loaded) { return loaded; }
    } else {
      return {};
    }
  }
}

std::expected<void, storage::Error> Replay::ask_packs(std::vector<PackedName> names, IdPrefetch& prefetch) const {
  if (packs_.looks_up) { packs_.looks_up(state_, names); }
  for (PackedIdSearch search(*state_.shelf(), std::move(names)); !search.is_done();) {
    auto rows = search.next(kReadBytes);
    if (!rows) { return std::unexpected(rows.error().error); }
    prefetch.add_rows(*std::move(rows));
  }
  return {};
}

std::expected<void, storage::Error> Replay::load(raft::Index index) {
  const auto read = store_.read(index, index, 1);
  if (!read || read->empty()) { return std::unexpected(read ? missing_entry(index) : read.error()); }
  auto decoded = decode(read->front());
  if (!decoded) { return std::unexpected(not_understood(decoded.error())); }
  if ((*decoded)->command == raft::Command::hollow && state_.retains(index)) {
    return std::unexpected(unexpectedly_hollow(index));
  }
  cache_.put(*decoded);
  return {};
}

LogContents Replay::contents() const {
  LogContents contents{.index = state_.applied_index(),
                       .term = term_,
                       .position = state_.last_position(),
                       .topics = state_.topics().live_count(),
                       .ids = state_.id_count(),
                       .forever_ids = state_.ids().forever().size(),
                       .time_ms = state_.time_ms(),
                       .digest = digest_.value(),
                       .config = config_,
                       .committed = committed_,
                       .packs = {}};
  for (const PackRow& row : state_.packs().rows()) { contents.packs.insert(row.number); }
  for (const auto& [name, id] : state_.topics().by_name()) {
    if (!state_.topics()[id].removed) {
      const TopicInfo topic = state_.topics().info(id);
      contents.events += topic.next_offset.value - topic.first_offset.value;
      contents.bytes += topic.bytes;
    }
  }
  return contents;
}

}  // namespace

std::expected<LogContents, storage::Error> contents_of_log(storage::LogStore& store, raft::Index last,
                                                           const std::function<void(const LocalState&)>& look,
                                                           const ReplayPacks& packs) {
  Replay replay(store, packs);
  auto done = replay.load_checkpoints();
  if (done) { done = replay.apply_to(last); }
  if (!done) { return std::unexpected(std::move(done.error())); }
  if (look) { look(replay.state()); }
  return replay.contents();
}

std::string to_text(const LogContents& contents) {
  return "position " + std::to_string(contents.position.value) + ", " + std::to_string(contents.events) + " events (" +
         std::to_string(contents.bytes) + " bytes) in " + std::to_string(contents.topics) + " topics, " +
         std::to_string(contents.ids) + " ids, " +
         (contents.forever_ids == 0 ? "" : std::to_string(contents.forever_ids) + " ids forever, ") + "digest " +
         digest_text(contents.digest);
}

}  // namespace weir::broker
