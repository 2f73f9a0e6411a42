#include "broker/core/history/shelf/local_packs.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "raft/check.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kPackJobBytes = PackRow::kSavedBytes + 1 + (3 * sizeof(std::uint64_t));
/// Added to the source of a saved job.
constexpr std::uint8_t kJobHasLeaps = 128;
constexpr std::uint8_t kJobHasAge = 64;

[[nodiscard]] std::optional<PackJob> restore_job(ImageReader& image) {
  const PackRow row = PackRow::restore(image);
  const std::uint8_t source = image.u8();
  PackJob job{
      .row = row,
      .source = static_cast<PackSource>(source % kJobHasAge),
      .horizon = {.time_ms = image.u64(), .claims_before = raft::Index{image.u64()}, .claims_before_ms = image.u64()}};
  if ((source & kJobHasAge) != 0) { job.horizon.aged_before_ms = image.u64(); }
  job.horizon.leaps.resize(source >= kJobHasLeaps ? image.count(sizeof(TimeLeap)) : 0);
  for (TimeLeap& leap : job.horizon.leaps) { leap = {.ms = image.u64(), .ago_ms = image.u64()}; }
  std::vector<wire::PositionSet::Word> words(image.count(sizeof(wire::PositionSet::Word)));
  for (auto& word : words) { word = {.number = image.u64(), .bits = image.u64()}; }
  auto compacted = wire::PositionSet::of_words(std::move(words));
  if (!compacted || (job.source != PackSource::log && job.source != PackSource::packs)) { return std::nullopt; }
  job.compacted = std::make_shared<const wire::PositionSet>(*std::move(compacted));
  return job;
}

/// No empty pack is ever built. A restore puts one in the place of a pack that it gives up.
[[nodiscard]] std::optional<PackFacts> facts_if_empty(const storage::PackFilePtr& file) {
  constexpr std::uint64_t kEmptyPackBytesMax = 1024;
  if (file->size() > kEmptyPackBytesMax) { return std::nullopt; }
  const auto reader = storage::open_pack(file);
  const auto has_rows = [](const storage::packs::Section& section) { return section.row_count > 0; };
  if (!reader || std::ranges::any_of(reader->trailer().sections, has_rows)) { return std::nullopt; }
  return PackFacts{.content_digest = reader->trailer().content_digest()};
}

}  // namespace

const PackJob* LocalPacks::job(std::uint64_t number) const {
  const auto found = std::ranges::find(jobs_, number, [](const PackJob& each) { return each.row.number; });
  return found == jobs_.end() ? nullptr : &*found;
}

bool LocalPacks::can_build(const PackJob& job) const {
  return job.row.first_index <= shelf_->last_index.next();
}

bool LocalPacks::is_compacted(Position position) const {
  const auto job = compacted_.lower_bound(position);
  return job != compacted_.end() && job->second->contains(position);
}

void LocalPacks::order(PackJob job) {
  const auto is_replaced = [&job](const PackJob& each) {
    return each.source == PackSource::packs && each.row.lies_in(job.row.first_index, job.row.last_index);
  };
  wire::PositionSet earlier;
  for (const PackJob& each : jobs_) {
    if (is_replaced(each)) { earlier.add(*each.compacted); }
  }
  if (!earlier.empty()) {
    earlier.add(*job.compacted);
    job.compacted = std::make_shared<const wire::PositionSet>(std::move(earlier));
  }
  std::erase_if(jobs_, is_replaced);
  jobs_.push_back(std::move(job));
  find_compacted();
}

void LocalPacks::find_compacted() {
  compacted_.clear();
  for (const PackJob& each : jobs_) {
    if (!each.compacted->empty()) { compacted_.emplace(each.row.last_position, each.compacted); }
  }
}

void LocalPacks::drop(raft::Index first, raft::Index last, const PackTable& table) {
  Shelf shelf = *shelf_;
  shelf.packs.remove(first, last);
  // Behind a cut that is not built, the stretch is still read from the log: by readers, and by a merge that spans it.
  // Only its jobs say what compaction has removed there. They stay, and build nothing once their turn comes.
  const bool is_in_log = shelf.last_index.next() < first;
  std::erase_if(jobs_, [=](const PackJob& each) {
    return each.row.lies_in(first, last) && (!is_in_log || each.compacted->empty());
  });
  publish(std::move(shelf), table);
}

void LocalPacks::finish(std::uint64_t number, const std::optional<BuiltPack>& built, storage::IdRuns runs,
                        const PackTable& table) {
  const PackJob* const done = job(number);
  WEIR_CHECK(done != nullptr && can_build(*done), number);
  const PackRow row = done->row;
  Shelf shelf = *shelf_;
  shelf.runs = std::move(runs);
  shelf.packs.remove(row.first_index, row.last_index);
  // A later merge of the very same stretch has more to leave out, and stays.
  std::erase_if(jobs_, [&row](const PackJob& each) {
    return each.row.number <= row.number && each.row.lies_in(row.first_index, row.last_index);
  });
  if (built) { shelf.packs.add(*built); }
  publish(std::move(shelf), table);
}

void LocalPacks::take_runs(storage::IdRuns runs) {
  auto shelf = std::make_shared<Shelf>(*shelf_);
  shelf->runs = std::move(runs);
  shelf_ = std::move(shelf);
}

/// The shelf ends where the oldest cut begins that is not built.
void LocalPacks::publish(Shelf shelf, const PackTable& table) {
  const auto cut = std::ranges::find(jobs_, PackSource::log, &PackJob::source);
  shelf.last_index = cut == jobs_.end() ? table.packed_to() : cut->row.first_index.prev();
  shelf.last_position = cut == jobs_.end() ? table.last_position() : cut->row.after;
  shelf_ = std::make_shared<const Shelf>(std::move(shelf));
  find_compacted();
}

// --- checkpoints

RowSaving LocalPacks::begin_saving() const {
  RowSaving saving;
  saving.add_counted_rows(shelf_->packs, shelf_->packs.size() * BuiltPack::kSavedBytes);
  ImageWriter jobs;
  save_jobs(jobs);
  saving.add(jobs);
  return saving;
}

void LocalPacks::save_jobs(ImageWriter& image) const {
  image.number(static_cast<std::uint32_t>(jobs_.size()));
  for (const PackJob& each : jobs_) {
    each.row.save(image);
    const Horizon& horizon = each.horizon;
    const int flags = (horizon.leaps.empty() ? 0 : kJobHasLeaps) + (horizon.aged_before_ms == 0 ? 0 : kJobHasAge);
    image.number(static_cast<std::uint8_t>(static_cast<int>(each.source) + flags));
    for (const std::uint64_t number : {horizon.time_ms, horizon.claims_before.value, horizon.claims_before_ms}) {
      image.number(number);
    }
    if (horizon.aged_before_ms != 0) { image.number(horizon.aged_before_ms); }
    if (!horizon.leaps.empty()) { image.number(static_cast<std::uint32_t>(horizon.leaps.size())); }
    for (const TimeLeap& leap : horizon.leaps) {
      image.number(leap.ms);
      image.number(leap.ago_ms);
    }
    image.number(static_cast<std::uint32_t>(each.compacted->words().size()));
    for (const auto& word : each.compacted->words()) {
      image.number(word.number);
      image.number(word.bits);
    }
  }
}

bool LocalPacks::restore(ImageReader& image, const PackTable& table) {
  Shelf shelf;
  raft::Index reached;
  for (std::uint32_t left = image.count(BuiltPack::kSavedBytes); left > 0; --left) {
    const BuiltPack pack = BuiltPack::restore(image);
    if (pack.row.first_index <= std::exchange(reached, pack.row.last_index)) { return false; }
    shelf.packs.add(pack);
  }
  for (std::uint32_t left = image.count(kPackJobBytes); left > 0; --left) {
    auto job = restore_job(image);
    if (!job) { return false; }
    jobs_.push_back(*std::move(job));
  }
  publish(std::move(shelf), table);
  return true;
}

std::expected<void, storage::Error> LocalPacks::find_files(const storage::PackStore& store) {
  auto shelf = std::make_shared<Shelf>(*shelf_);
  for (const BuiltPack& pack : shelf_->packs) {
    const storage::PackFilePtr file = store.find(pack.row.number);
    if (file == nullptr) {
      return std::unexpected(storage::Error{storage::Errc::damaged,
                                            "the file of pack " + std::to_string(pack.row.number) + " is missing"});
    }
    if (const auto facts = facts_if_empty(file)) {
      shelf->packs.remove(pack.row.first_index, pack.row.last_index);
      shelf->packs.add({.row = pack.row, .facts = *facts, .file = file});
    } else {
      shelf->packs.take_file(file);
    }
  }
  shelf_ = std::move(shelf);
  return {};
}

}  // namespace weir::broker
