#include "broker/core/features/archive/tier/eviction_pass.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/history/objects/pack_objects.hpp"
#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/names/internal_topics.hpp"
#include "raft/check.hpp"
#include "storage/bucket/sealed_object.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kPacksPerEvictionStep = 256;
/// One pass makes at most so many files, and stops at this size, because they wait in memory.
constexpr std::size_t kNewFilesMax = 16;
constexpr std::uint64_t kNewFileBytesMax = std::uint64_t{16} << 20U;
/// On a disk that fills up, young packs go until so much is freed. Then the disk is looked at again.
constexpr std::uint64_t kFreedPerPass = std::uint64_t{64} << 20U;

[[nodiscard]] std::optional<SeenPack> read_seen(const BuiltPack& pack) {
  const auto open = OpenPack::open(pack);
  const auto envelopes = open ? open->slices_of(kScheduleTopic) : std::unexpected(open.error());
  if (!envelopes) { return std::nullopt; }
  const auto staged = open->slices_of(kStagingTopic);
  if (!staged) { return std::nullopt; }
  const auto& note = open->eviction();
  return SeenPack{.file = pack.file,
                  .evicted_to = note ? note->key : std::string(),
                  .body_bytes = note ? note->body_bytes : 0,
                  .envelopes_end = envelopes->rows.empty() ? Offset{} : envelopes->rows.back().last_offset.next(),
                  .staged_to = staged->rows.empty() ? Position{} : staged->rows.back().last_position};
}

}  // namespace

std::optional<PackResult<EvictionPass::Result>> EvictionPass::operator()(const storage::LogStore& log) {
  if (looked_at_ == 0) { result_.is_filling_up = log.is_filling_up(); }
  const std::size_t end = std::min(looked_at_ + kPacksPerEvictionStep, shelf_->packs.size());
  for (; looked_at_ < end; ++looked_at_) { look_at(shelf_->packs[looked_at_]); }
  if (end < shelf_->packs.size()) { return std::nullopt; }
  return std::move(result_);
}

void EvictionPass::look_at(const BuiltPack& pack) {
  const StoredPack* const stored = rules_.stored.find(pack.row.number);
  const bool is_stored =
      stored != nullptr && rules_.keys.is_own(stored->copy.key) && PackFacts::of(stored->copy) == pack.facts;
  const SeenPack* const seen = see(pack);
  const bool is_evicted = seen != nullptr && !seen->evicted_to.empty();
  PackTotals& totals = result_.totals;
  ++(is_stored ? totals.stored : totals.waiting);
  totals.waiting_bytes += is_stored ? 0 : pack.file->size() + (is_evicted ? seen->body_bytes : 0);
  totals.evicted += is_evicted ? 1 : 0;
  totals.evicted_bytes += is_evicted ? seen->body_bytes : 0;

  const bool has_room = result_.files.size() < kNewFilesMax && new_bytes_ < kNewFileBytesMax;
  if (has_room && is_evicted && stored == nullptr && rules_.suspected.contains(pack.row.number)) {
    fetch_back(pack, seen->evicted_to);
  }
  if (!is_stored || !has_room) { return; }
  const bool is_damaged = rules_.damaged.contains(pack.row.number);
  const bool is_superseded = is_evicted && seen->evicted_to != stored->copy.key;
  const bool goes = seen != nullptr && !is_evicted && stored->copy.body_bytes > 0 && should_evict(pack, *seen);
  if (is_damaged || is_superseded || goes) { replace(pack, *stored, goes && !is_damaged ? stored->copy.key : ""); }
}

const SeenPack* EvictionPass::see(const BuiltPack& pack) {
  const auto known = before_.find(pack.row.number);
  auto seen =
      known != before_.end() && known->second.file.lock() == pack.file ? std::move(known->second) : read_seen(pack);
  return seen ? &result_.seen.emplace(pack.row.number, *std::move(seen)).first->second : nullptr;
}

bool EvictionPass::should_evict(const BuiltPack& pack, const SeenPack& seen) const {
  const bool has_envelopes = (rules_.envelopes_from && seen.envelopes_end > *rules_.envelopes_from) ||
                             (rules_.staged_from && seen.staged_to >= *rules_.staged_from);
  if (!rules_.may_evict || has_envelopes || rules_.suspected.contains(pack.row.number)) { return false; }
  return (result_.is_filling_up && freed_bytes_ < kFreedPerPass) ||
         (pack.row.last_time_ms < rules_.before_ms && !rules_.is_bucket_down);
}

/// The object may have gone since it was verified. Only a read shows that it is not in an archive class.
BucketResult<std::string> EvictionPass::evicted_file(const BuiltPack& pack, const StoredPack& stored) const {
  const wire::PackCopy& copy = stored.copy;
  const auto must_wait = std::unexpected(storage::Error{storage::Errc::gone, "the bucket is down"});
  if (rules_.is_bucket_down && !rules_.listed.has(stored)) { return must_wait; }
  auto file = rules_.damaged.contains(copy.pack) ? std::nullopt : evict_file(pack.file, copy);
  if (rules_.is_bucket_down) { return file ? BucketResult<std::string>(*std::move(file)) : must_wait; }
  if (!file) { return fetch_evicted_file(*bucket_, copy); }
  const auto size = bucket_->size_of(copy.key);
  if (!size) { return std::unexpected(size.error()); }
  if (*size != copy.bytes) { return storage::bad_object(copy.key, "it has " + std::to_string(*size) + " bytes"); }
  if (const auto last = bucket_->get(copy.key, copy.bytes - 1, 1); !last) { return std::unexpected(last.error()); }
  return *std::move(file);
}

void EvictionPass::replace(const BuiltPack& pack, const StoredPack& stored, std::string evicts_to) {
  const wire::PackCopy& copy = stored.copy;
  auto file = evicted_file(pack, stored);
  if (file) {
    WEIR_CHECK(rules_.keys.is_own(copy.key) && PackFacts::of(copy) == pack.facts, copy.key);
    WEIR_CHECK(!rules_.is_bucket_down || rules_.listed.has(stored), copy.key);
    new_bytes_ += file->size();
    freed_bytes_ += copy.body_bytes;
    result_.files.push_back({.number = copy.pack, .bytes = *std::move(file), .evicts_to = std::move(evicts_to)});
  } else if (file.error().code == storage::Errc::bad_object) {
    result_.bad.push_back({.step = wire::CopyStep::bad, .copy = copy, .why = file.error().text});
  } else if (file.error().code == storage::Errc::bucket_down) {
    note_outage(std::move(file.error()));
  }
}

/// The error may say that the bucket is gone, so the rest of this pass relies on no listing.
void EvictionPass::note_outage(storage::Error error) {
  result_.outage = std::move(error);
  rules_.is_bucket_down = true;
  rules_.listed = {};
}

/// The table forgets the copy of a pack that is merged. If it had replaced a bad one just before, the file still names
/// that. The good object stays until the merge has a copy.
void EvictionPass::fetch_back(const BuiltPack& pack, const std::string& bad_key) {
  if (rules_.is_bucket_down) { return; }
  auto whole = download_any_copy(*bucket_, rules_.keys, pack, bad_key);
  if (!whole) {
    note_outage(std::move(whole.error()));
  } else if (auto& bytes = *whole) {
    new_bytes_ += bytes->size();
    result_.files.push_back({.number = pack.row.number, .bytes = *std::move(bytes)});
  }
}

}  // namespace weir::broker
