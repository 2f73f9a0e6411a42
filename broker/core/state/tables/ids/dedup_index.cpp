#include "broker/core/state/tables/ids/dedup_index.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <utility>
#include <vector>

#include "storage/prefetch.hpp"

namespace weir::broker {
namespace {

// 1,024 tables, selected by bits of the hash. At 100 million ids, a table that grows moves 100,000 slots, which takes
// about a millisecond.
constexpr unsigned kShardBits = storage::IdKey::kBits - 32;
constexpr std::size_t kShards = std::size_t{1} << kShardBits;

// A place in 8 bytes: | elsewhere 1 | log index 46 | ordinal 17 |. What does not fit is in `elsewhere`, at this number.
constexpr unsigned kOrdinalBits = 17;
constexpr std::uint64_t kOrdinalLimit = std::uint64_t{1} << kOrdinalBits;
constexpr std::uint64_t kIndexLimit = std::uint64_t{1} << 46U;
constexpr std::uint64_t kElsewhere = std::uint64_t{1} << 63U;
/// Sweeping a shard copies the ids that stay. Each pack forgets a small part of all ids, so without a pace the whole
/// table would be copied for each. So many ids may be copied for each call of sweep(), and for each new id.
/// There are about a thousand calls a second: enough for an idle node, and too few to set the pace of a busy one.
constexpr std::size_t kCopiesPerSweep = 32;
constexpr std::size_t kCopiesPerInsert = 2;
/// A free slot. An id whose fingerprint would be this has the next one.
constexpr std::uint32_t kEmpty = 0;

/// A cache line: five ids of 12 bytes each. Looking an id up, inserting it, or both, waits for memory only once.
/// Fingerprint and shard together are 42 bits of the hash. Among 100 million ids, one in 40,000 look-ups of a new id
/// finds a candidate that the log then rules out.
class alignas(64) Line {
 public:
  static constexpr std::size_t kSlots = 5;
  /// Ids whose fingerprints have the same remainder share a bit in was_passed_by().
  static constexpr unsigned kPassBits = 29;

  [[nodiscard]] std::uint32_t used() const { return state_ >> kCountShift; }
  [[nodiscard]] bool is_full() const { return used() == kSlots; }
  [[nodiscard]] std::uint32_t fingerprint(std::size_t slot) const { return fingerprints_[slot]; }
  [[nodiscard]] std::uint64_t place(std::size_t slot) const { return places_[slot]; }
  // Without a branch for each slot: the processor could not predict which one matches.
  [[nodiscard]] bool holds(std::uint32_t fingerprint) const {
    unsigned found = 0;
#pragma GCC unroll 5
    for (const std::uint32_t one : fingerprints_) { found |= static_cast<unsigned>(one == fingerprint); }
    return found != 0;
  }
  /// Whether an id like this may have found the line full and gone on to the next. A quarter of all lines are full, but
  /// few look-ups have to read the next one, which nobody has prefetched.
  [[nodiscard]] bool was_passed_by(std::uint32_t fingerprint) const { return (state_ & bit_of(fingerprint)) != 0; }

  /// Requires a free slot.
  void add(std::uint32_t fingerprint, std::uint64_t place) {
    const std::uint32_t slot = used();
    places_[slot] = place;
    fingerprints_[slot] = fingerprint;
    state_ += std::uint32_t{1} << kCountShift;
  }
  void pass(std::uint32_t fingerprint) { state_ |= bit_of(fingerprint); }

 private:
  static constexpr unsigned kCountShift = kPassBits;
  /// An id's line follows from the upper bits of its fingerprint, and this one from all.
  static std::uint32_t bit_of(std::uint32_t fingerprint) { return std::uint32_t{1} << (fingerprint % kPassBits); }

  std::array<std::uint64_t, kSlots> places_{};
  std::array<std::uint32_t, kSlots> fingerprints_{};
  std::uint32_t state_ = 0;  ///< the number of used slots in the upper 3 bits, and a bit for some of those who passed
};
static_assert(sizeof(Line) == 64);

struct Slot {
  std::uint32_t fingerprint = kEmpty;
  std::uint64_t place = 0;
};

class Shard {
 public:
  void insert(std::uint32_t fingerprint, std::uint64_t place) {
    if (!has_room(1)) { rebuild(); }
    const std::size_t at = room_from(home(fingerprint), fingerprint);
    lines_[at].add(fingerprint, place);
    ++size_;
  }
  /// Grows only once.
  void insert(std::span<const Slot> slots) {
    if (!has_room(slots.size())) {
      // rebuild() adds at least five sixteenths.
      homes_ = std::max(homes_, homes_for(size_ + slots.size()) * 16 / 21 + 1);
      rebuild();
    }
    for (const Slot& slot : slots) { storage::prefetch_line(first_of(slot.fingerprint)); }
    for (const Slot& slot : slots) { insert(slot.fingerprint, slot.place); }
  }

  /// Calls `found` with every place of this fingerprint, in order of insertion; stops when it returns false.
  template <class Found>
  void each(std::uint32_t fingerprint, Found found) const {
    for (std::size_t at = home(fingerprint); at < lines_.size(); ++at) {
      const Line& line = lines_[at];
      if (line.holds(fingerprint)) {
        for (std::size_t slot = 0; slot < Line::kSlots; ++slot) {
          if (line.fingerprint(slot) == fingerprint && !found(line.place(slot))) { return; }
        }
      }
      if (!line.was_passed_by(fingerprint)) { return; }
    }
  }
  /// The line at which a look-up of this fingerprint begins.
  [[nodiscard]] const Line* first_of(std::uint32_t fingerprint) const {
    static constexpr Line kNoIds{};
    return lines_.empty() ? &kNoIds : &lines_[home(fingerprint)];
  }

  /// Removes every place for which `unwanted` is true and returns their number. The others keep their order.
  template <class Unwanted>
  std::size_t remove(Unwanted unwanted) {
    const std::vector<Slot> kept = slots_except(unwanted);
    const std::size_t count = size_ - kept.size();
    if (count == 0) { return 0; }
    size_ = kept.size();
    homes_ = homes_for(size_);
    rebuild(kept);
    return count;
  }

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t memory_bytes() const { return lines_.capacity() * sizeof(Line); }

 private:
  // Grows when 5/6 full, by a third to four fifths: some two thirds of the slots are used at any size.
  static constexpr std::size_t kLoadNumerator = 5;
  static constexpr std::size_t kLoadDenominator = 6;
  static constexpr std::size_t kFirstHomes = 2;
  // Extra lines after the last home. Lines do not wrap round, so equal fingerprints stay in order when the table grows.
  static constexpr std::size_t kTail = 6;

  [[nodiscard]] static std::size_t homes_for(std::size_t size) {
    return size * kLoadDenominator / (kLoadNumerator * Line::kSlots);
  }
  [[nodiscard]] bool has_room(std::size_t more) const {
    return (size_ + more) * kLoadDenominator <= homes_ * Line::kSlots * kLoadNumerator;
  }
  [[nodiscard]] std::size_t home(std::uint32_t fingerprint) const {
    return static_cast<std::size_t>(std::uint64_t{fingerprint} * homes_ >> 32U);
  }
  /// The first line with a free slot. An id that returns again and again fills one line after the other. More homes
  /// would not help if its own is one of the last, so the table gets more lines behind them. The last line stays empty.
  std::size_t room_from(std::size_t at, std::uint32_t fingerprint) {
    for (; at < lines_.size() && lines_[at].is_full(); ++at) { lines_[at].pass(fingerprint); }
    if (at + 1 == lines_.size()) { lines_.emplace_back(); }
    return at;
  }
  /// In the order of the table. Without a branch for each slot, as in Line::holds; so `unwanted` is also asked about
  /// the place of a free one.
  template <class Unwanted>
  [[nodiscard]] std::vector<Slot> slots_except(Unwanted unwanted) const {
    std::vector<Slot> slots(size_ + 1);
    std::size_t count = 0;
    for (const Line& line : lines_) {
#pragma GCC unroll 5
      for (std::size_t slot = 0; slot < Line::kSlots; ++slot) {
        slots[count] = {.fingerprint = line.fingerprint(slot), .place = line.place(slot)};
        count += static_cast<std::size_t>(slot < line.used()) & static_cast<std::size_t>(!unwanted(line.place(slot)));
      }
    }
    slots.resize(count);
    return slots;
  }
  void rebuild() {
    rebuild(slots_except([](std::uint64_t /*place*/) { return false; }));
  }
  /// Puts these slots into a new table, about half as large again as `homes_`. The factor varies, or all shards would
  /// grow at the same time. Homes are in the order of fingerprints, so the table is filled from front to back.
  void rebuild(std::span<const Slot> slots) {
    const std::size_t chance = lines_.empty() ? 0 : lines_.front().fingerprint(0) % 256;
    homes_ = std::max(kFirstHomes, homes_ + 1 + homes_ * (160 + chance) / 512);
    lines_ = std::vector<Line>(homes_ + kTail);
    std::array<Passed, Line::kPassBits> passed{};
    for (const auto [fingerprint, place] : slots) {
      std::size_t at = home(fingerprint);
      if (lines_[at].is_full()) { at = room_after(passed[fingerprint % Line::kPassBits], at, fingerprint); }
      lines_[at].add(fingerprint, place);
    }
  }

  /// Lines [first, end) are full, and say that they were passed by ids with one pass bit.
  struct Passed {
    std::size_t first = 0;
    std::size_t end = 0;
  };
  /// Like room_from(), but skips the lines that the last id with the same pass bit has passed. Otherwise each place of
  /// an id that returns again and again would pass all the others.
  std::size_t room_after(Passed& passed, std::size_t at, std::uint32_t fingerprint) {
    if (at < passed.first || at > passed.end) { passed = {.first = at, .end = at}; }
    passed.end = room_from(passed.end, fingerprint);
    return passed.end;
  }

  std::vector<Line> lines_;
  std::size_t homes_ = 0;
  std::size_t size_ = 0;
};

/// Ids that are looked up or inserted together.
struct Batch {
  static constexpr std::size_t kSizeMax = 32;
  std::span<const storage::IdKey> keys;
  std::array<const Line*, kSizeMax> lines{};  ///< at which the look-ups begin
};

/// An id whose line is full goes into one of the next, sometimes many lines on. This has them fetched, for all ids of
/// the batch in step, so that they wait for memory together. It uses up Batch::lines.
void fetch_room(Batch& batch) {
  for (std::size_t count = batch.keys.size(); count > 0;) {
    std::size_t full = 0;
    for (std::size_t i = 0; i < count; ++i) {
      const Line* const line = batch.lines[i];
      batch.lines[full] = line + 1;
      full += static_cast<std::size_t>(line->is_full());  // without a branch, as in Line::holds
    }
    for (std::size_t i = 0; i < full; ++i) {
      storage::prefetch_line(batch.lines[i]);
      storage::prefetch_line(batch.lines[i] + 1);
    }
    count = full;
  }
}

}  // namespace

struct DedupIndex::Table {
  std::array<Shard, kShards> shards;
  std::vector<std::vector<Slot>> loaded;  ///< for each shard, what load() has not inserted yet; empty after loading
  std::size_t loaded_count = 0;           ///< all ids that load() was given
  std::vector<storage::IdPlace> elsewhere;
  std::size_t size = 0;
  storage::IdRuns runs;
  storage::IdRuns pack_runs;
  raft::Index first_in_runs{1};  ///< runs have the ids of entries [first_in_runs, last_in_runs]
  raft::Index last_in_runs;
  raft::Index forgotten_before;
  std::size_t to_sweep = 0;     ///< how many shards may still hold something to remove,
  std::size_t next_shard = 0;   ///< beginning with this one, in a circle
  std::size_t sweep_debt = 0;   ///< ids that the last sweep has copied, and that the pace has not allowed yet
  std::uint64_t additions = 0;  ///< of ids and of runs

  void allow_copies(std::size_t count) { sweep_debt -= std::min(sweep_debt, count); }
  void sweep_next_shard() {
    Shard& shard = shards[next_shard];
    size -= shard.remove([this](std::uint64_t packed) { return is_unwanted(unpack(packed).log_index); });
    sweep_debt = shard.size();
    next_shard = (next_shard + 1) % kShards;
    --to_sweep;
  }

  [[nodiscard]] static std::size_t shard_of(storage::IdKey key) { return key.value >> 32U; }
  [[nodiscard]] static std::uint32_t fingerprint_of(storage::IdKey key) {
    return std::max(static_cast<std::uint32_t>(key.value), kEmpty + 1);
  }
  [[nodiscard]] const Line* first_line(storage::IdKey key) const {
    return shards[shard_of(key)].first_of(fingerprint_of(key));
  }
  [[nodiscard]] bool may_contain(storage::IdKey key) const {
    bool found = false;
    shards[shard_of(key)].each(fingerprint_of(key), [&found](std::uint64_t /*packed*/) {
      found = true;
      return false;
    });
    return found;
  }

  /// Begins with the first of these ids, and has their first lines fetched. The loop that asks for them does nothing
  /// else: each request has to find its page first, and the processor does so only for instructions that are close.
  void fetch(std::span<const storage::IdKey> keys, Batch& batch) const {
    batch.keys = keys.first(std::min(Batch::kSizeMax, keys.size()));
    for (std::size_t i = 0; i < batch.keys.size(); ++i) { batch.lines[i] = first_line(keys[i]); }
    for (std::size_t i = 0; i < batch.keys.size(); ++i) { storage::prefetch_line(batch.lines[i]); }
  }
  /// A bit for each id of the batch.
  [[nodiscard]] std::uint32_t candidates(const Batch& batch) const {
    std::uint32_t likely = 0;
    for (std::size_t i = 0; i < batch.keys.size(); ++i) {
      const std::uint32_t fingerprint = fingerprint_of(batch.keys[i]);
      const Line& line = *batch.lines[i];
      // Without a branch, as in Line::holds.
      const auto here = static_cast<std::uint32_t>(line.holds(fingerprint));
      const auto further_on = static_cast<std::uint32_t>(line.was_passed_by(fingerprint));
      likely |= (here | further_on) << i;
    }
    std::uint32_t found = 0;
    for (; likely != 0; likely &= likely - 1) {
      const int i = std::countr_zero(likely);
      if (may_contain(batch.keys[static_cast<std::size_t>(i)])) { found |= std::uint32_t{1} << i; }
    }
    return found;
  }
  [[nodiscard]] bool is_in_runs(raft::Index index) const { return index >= first_in_runs && index <= last_in_runs; }
  /// Whether the ids of this entry are forgotten or in a run. Without a branch, as in Line::holds.
  [[nodiscard]] bool is_unwanted(raft::Index index) const {
    const auto is_below = [index](raft::Index limit) { return static_cast<unsigned>(index.value < limit.value); };
    return (is_below(forgotten_before) | (is_below(last_in_runs.next()) & ~is_below(first_in_runs))) != 0;
  }

  [[nodiscard]] std::uint64_t pack(storage::IdPlace place) {
    if (place.log_index.value < kIndexLimit && place.ordinal < kOrdinalLimit && place.log_index != raft::Index{}) {
      return place.log_index.value << kOrdinalBits | place.ordinal;
    }
    elsewhere.push_back(place);
    return kElsewhere | (elsewhere.size() - 1);
  }
  [[nodiscard]] storage::IdPlace unpack(std::uint64_t packed) const {
    if ((packed & kElsewhere) != 0) { return elsewhere[packed & ~kElsewhere]; }
    return {raft::Index{packed >> kOrdinalBits}, static_cast<std::uint32_t>(packed & (kOrdinalLimit - 1))};
  }
};

DedupIndex::DedupIndex() : table_(std::make_unique<Table>()) {}
DedupIndex::~DedupIndex() = default;
DedupIndex::DedupIndex(DedupIndex&&) noexcept = default;
DedupIndex& DedupIndex::operator=(DedupIndex&&) noexcept = default;

void DedupIndex::insert(storage::IdHash hash, storage::IdPlace place) {
  const storage::IdKey key = key_of(hash);
  table_->shards[Table::shard_of(key)].insert(Table::fingerprint_of(key), table_->pack(place));
  ++table_->size;
  ++table_->additions;
  table_->allow_copies(kCopiesPerInsert);
}

void DedupIndex::insert(std::span<const Id> ids) {
  std::array<storage::IdKey, Batch::kSizeMax> keys;
  Batch batch;
  table_->size += ids.size();
  table_->additions += ids.size();
  table_->allow_copies(kCopiesPerInsert * ids.size());
  for (; !ids.empty(); ids = ids.subspan(batch.keys.size())) {
    const std::size_t count = std::min(ids.size(), keys.size());
    for (std::size_t i = 0; i < count; ++i) { keys[i] = key_of(ids[i].hash); }
    table_->fetch(std::span(keys).first(count), batch);
    fetch_room(batch);
    for (std::size_t i = 0; i < count; ++i) {
      table_->shards[Table::shard_of(keys[i])].insert(Table::fingerprint_of(keys[i]), table_->pack(ids[i].place));
    }
  }
}

// The shards take their ids in turn. If each did so when it had enough, all would do it at about the same time.
void DedupIndex::load(std::span<const Id> ids) {
  // What a shard has collected by its next turn, give or take a few per cent. That fits into a vector of 2,048.
  constexpr std::size_t kIdsPerShard = 1800;
  table_->loaded.resize(kShards);
  for (const Id& id : ids) {
    const storage::IdKey key = key_of(id.hash);
    Slot& slot = table_->loaded[Table::shard_of(key)].emplace_back();
    slot.fingerprint = Table::fingerprint_of(key);
    slot.place = table_->pack(id.place);
    if (++table_->loaded_count % kIdsPerShard != 0) { continue; }
    const std::size_t shard = table_->loaded_count / kIdsPerShard % kShards;
    table_->shards[shard].insert(table_->loaded[shard]);
    table_->loaded[shard].clear();
  }
  table_->size += ids.size();
}

bool DedupIndex::finish_loading(std::size_t ids_max) {
  auto& loaded = table_->loaded;
  for (std::size_t touched = 0; !loaded.empty() && touched < ids_max; loaded.pop_back()) {
    Shard& shard = table_->shards[loaded.size() - 1];
    shard.insert(loaded.back());
    touched += shard.size();
    ++table_->additions;
  }
  return loaded.empty();
}

void DedupIndex::forget_before(raft::Index index) {
  if (index <= table_->forgotten_before) { return; }
  table_->forgotten_before = index;
  std::erase_if(table_->runs, [index](const auto& run) { return run->last_index() < index; });
  table_->to_sweep = kShards;
}

void DedupIndex::sweep() {
  table_->allow_copies(kCopiesPerSweep);
  if (table_->to_sweep != 0 && table_->sweep_debt == 0) { table_->sweep_next_shard(); }
}

bool DedupIndex::sweep_all(std::size_t ids_max) {
  if (!finish_loading(ids_max)) { return false; }
  for (std::size_t touched = 0; table_->to_sweep != 0 && touched < ids_max; table_->sweep_next_shard()) {
    touched += table_->shards[table_->next_shard].size();
  }
  return table_->to_sweep == 0;
}

void DedupIndex::take_runs(storage::IdRuns runs) {
  table_->runs = std::move(runs);
  const bool has_runs = !table_->runs.empty();
  table_->first_in_runs = has_runs ? table_->runs.front()->first_index() : raft::Index{1};
  table_->last_in_runs = has_runs ? table_->runs.back()->last_index() : raft::Index{};
  ++table_->additions;
  table_->to_sweep = kShards;
}

void DedupIndex::take_pack_runs(storage::IdRuns runs) {
  table_->pack_runs = std::move(runs);
  ++table_->additions;
}

const storage::IdRuns& DedupIndex::runs() const {
  return table_->runs;
}

bool DedupIndex::runs_may_contain(storage::IdKey key) const {
  return std::ranges::any_of(table_->runs, [key](const auto& run) { return run->may_contain(key); });
}

bool DedupIndex::is_in_runs(raft::Index log_index) const {
  return table_->is_in_runs(log_index);
}

std::vector<storage::IdPlace> DedupIndex::find(storage::IdHash hash) const {
  std::vector<storage::IdPlace> places;
  const storage::IdKey key = key_of(hash);
  table_->shards[Table::shard_of(key)].each(Table::fingerprint_of(key), [&](std::uint64_t packed) {
    places.push_back(table_->unpack(packed));
    return true;
  });
  return places;
}

std::vector<std::uint32_t> DedupIndex::candidates(std::span<const storage::IdHash> hashes) const {
  std::vector<storage::IdKey> keys(hashes.size());
  std::ranges::transform(hashes, keys.begin(), storage::key_of);
  std::vector<std::uint32_t> numbers;
  Batch one;
  Batch other;
  Batch* batch = &one;
  Batch* next = &other;
  // While one batch of ids is looked at, the memory for the next is on its way.
  table_->fetch(keys, *batch);
  for (std::size_t from = 0; from < keys.size(); from += batch->keys.size(), std::swap(batch, next)) {
    table_->fetch(std::span(keys).subspan(from + batch->keys.size()), *next);
    for (std::uint32_t found = table_->candidates(*batch); found != 0; found &= found - 1) {
      numbers.push_back(static_cast<std::uint32_t>(from) + static_cast<std::uint32_t>(std::countr_zero(found)));
    }
  }
  for (const auto& run : table_->runs) { run->add_candidates(keys, numbers); }
  for (const auto& run : table_->pack_runs) { run->add_candidates(keys, numbers); }
  std::ranges::sort(numbers);
  numbers.erase(std::ranges::unique(numbers).begin(), numbers.end());
  return numbers;
}

bool DedupIndex::may_contain(storage::IdHash hash) const {
  return table_->may_contain(key_of(hash));
}

std::uint64_t DedupIndex::additions() const {
  return table_->additions;
}

std::uint64_t DedupIndex::size_with_runs() const {
  std::uint64_t size = table_->size;
  for (const auto& run : table_->runs) { size += run->size(); }
  return size;
}

std::size_t DedupIndex::size() const {
  return table_->size;
}

std::size_t DedupIndex::memory_bytes() const {
  std::size_t bytes = sizeof(Table) + table_->elsewhere.capacity() * sizeof(storage::IdPlace);
  for (const Shard& shard : table_->shards) { bytes += shard.memory_bytes(); }
  for (const auto& slots : table_->loaded) { bytes += slots.size() * sizeof(Slot); }
  return bytes;
}

}  // namespace weir::broker
