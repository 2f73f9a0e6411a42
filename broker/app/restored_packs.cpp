#include "broker/app/restored_packs.hpp"

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "broker/core/history/objects/pack_objects.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/state/saving/checkpoint_frames.hpp"
#include "storage/bucket/sealed_object.hpp"
#include "storage/lmdb_log_store.hpp"
#include "storage/packs/pack_check.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kRestoreRequests = 8;

struct MadeFile {
  std::uint64_t number = 0;
  std::string bytes;
};
using Made = BucketResult<std::optional<MadeFile>>;

/// Calls `make` for each number below `count`, and stores the files. Stops at the first error.
[[nodiscard]] BucketResult<void> store_all(std::size_t count, const std::function<Made(std::size_t)>& make,
                                           storage::PackStore& store) {
  std::atomic<std::size_t> next = 0;
  std::mutex mutex;  // the store takes one file at a time
  BucketResult<void> result;
  const auto work = [&] {
    for (std::size_t own = next++; own < count; own = next++) {
      const Made made = make(own);
      const std::scoped_lock lock(mutex);
      if (!result) { return; }
      if (!made) {
        result = std::unexpected(made.error());
      } else if (*made) {
        const auto put = store.put((*made)->number, (*made)->bytes);
        if (!put) { result = std::unexpected(put.error()); }
      }
    }
  };
  std::vector<std::jthread> threads;
  while (threads.size() < std::min(count, kRestoreRequests)) { threads.emplace_back(work); }
  threads.clear();
  return result;
}

[[nodiscard]] Made copy_object(storage::ObjectStore& bucket, const NewHome& home, const storage::PackFilePtr& file) {
  const auto reader = storage::open_pack(file);
  if (!reader) { return std::unexpected(reader.error()); }
  const auto& note = reader->eviction();
  if (!note) { return std::nullopt; }
  const std::string key = home.keys.of(
      PackKey{.number = file->number(), .first_index = reader->trailer().name.first_index, .begun = home.begun});
  const auto copied = bucket.copy(note->key, key);
  const auto size = copied ? bucket.size_of(key) : std::unexpected(copied.error());
  if (!size) { return std::unexpected(size.error()); }
  if (*size != note->body_bytes + note->rest_bytes) { return storage::bad_object(note->key, "it has another size"); }
  std::string rest(note->rest_bytes, '\0');
  if (auto read = file->read_at(0, rest); !read) { return std::unexpected(std::move(read.error())); }
  return MadeFile{.number = file->number(),
                  .bytes = storage::packs::evicted_file(std::move(rest), key, note->body_bytes)};
}

/// The small tables of the newest checkpoint. False if there is none that can be read.
[[nodiscard]] bool load_newest_tables(const storage::LogStore& store, LocalState& state) {
  const std::vector<raft::Index> indexes = store.checkpoints();
  if (indexes.empty()) { return false; }
  const auto checkpoint = store.checkpoint(indexes.back());
  if (!checkpoint) { return false; }
  std::string_view frames = checkpoint->state.view();
  const auto tables = take_frame(frames) ? take_frame(frames) : std::nullopt;
  return tables && state.restore(*tables).has_value();
}

[[nodiscard]] std::string way_without_pack(std::uint64_t number) {
  return "put its file back; or, on the only member, restore a backup or see: weir give-up " + std::to_string(number) +
         " --data DIR";
}

}  // namespace

BucketResult<LostObjects> add_evicted_packs(storage::ObjectStore& bucket, std::span<const wire::PackCopy> copies,
                                            Verify verify, storage::PackStore& store) {
  std::mutex mutex;
  LostObjects lost;
  const auto fetch = [&](std::size_t place) -> Made {
    const wire::PackCopy& copy = copies[place];
    const auto verified = verify == Verify::all ? verify_copy(bucket, copy) : BucketResult<void>();
    auto file = verified ? fetch_evicted_file(bucket, copy) : std::unexpected(verified.error());
    if (file) { return MadeFile{.number = copy.pack, .bytes = *std::move(file)}; }
    if (file.error().code != storage::Errc::bad_object) { return std::unexpected(std::move(file.error())); }
    const std::scoped_lock lock(mutex);
    lost.emplace(copy.key, std::move(file.error().text));
    return std::nullopt;
  };
  if (auto stored = store_all(copies.size(), fetch, store); !stored) {
    return std::unexpected(std::move(stored.error()));
  }
  return lost;
}

BucketResult<std::vector<std::uint64_t>> fetch_missing_packs(storage::ObjectStore& bucket, const ObjectKeys& keys,
                                                             storage::LogStore& store) {
  std::vector<std::uint64_t> numbers;
  LocalState state;
  if (!load_newest_tables(store, state)) { return numbers; }
  for (const BuiltPack& pack : state.shelf()->packs) {
    if (store.packs()->find(pack.row.number) == nullptr) { numbers.push_back(pack.row.number); }
  }
  const auto fetch = [&](std::size_t place) -> Made {
    const std::uint64_t number = numbers[place];
    if (const StoredPack* const stored = state.packs().stored().find(number)) {
      auto evicted = fetch_evicted_file(bucket, stored->copy);
      if (evicted) { return MadeFile{.number = number, .bytes = *std::move(evicted)}; }
    }
    // Its copy may have been recorded after the checkpoint.
    auto whole = download_any_copy(bucket, keys, *state.shelf()->packs.find(number));
    if (!whole) { return std::unexpected(std::move(whole.error())); }
    if (auto& bytes = *whole) { return MadeFile{.number = number, .bytes = *std::move(bytes)}; }
    return storage::bad_object(keys.copies_of(number),
                               "pack " + std::to_string(number) + " has no good copy; " + way_without_pack(number));
  };
  if (auto stored = store_all(numbers.size(), fetch, *store.packs()); !stored) {
    return std::unexpected(std::move(stored.error()));
  }
  return numbers;
}

BucketResult<std::vector<PackRow>> lost_packs_in(const storage::LogStore& store, std::uint64_t suspect) {
  std::vector<PackRow> lost;
  LocalState state;
  if (!load_newest_tables(store, state)) { return lost; }
  for (const BuiltPack& pack : state.shelf()->packs) {
    const storage::PackFilePtr file = store.packs()->find(pack.row.number);
    if (file != nullptr && pack.row.number != suspect) { continue; }
    if (file != nullptr) {
      const auto reader = storage::open_pack(file);
      auto checked = reader ? storage::packs::check_pack(*reader) : std::unexpected(reader.error());
      if (checked) { continue; }
      if (checked.error().code != storage::Errc::damaged) { return std::unexpected(std::move(checked.error())); }
    }
    lost.push_back(pack.row);
  }
  return lost;
}

std::string advice_on_missing_pack(const std::string& folder, const std::string& node) {
  const auto store = storage::LmdbLogStore::open({.folder = folder, .node_name = node});
  const auto lost = store ? lost_packs_in(**store) : std::unexpected(store.error());
  if (!lost || lost->empty()) { return {}; }
  const std::uint64_t number = lost->front().number;
  return "the file of pack " + std::to_string(number) + " is missing; " + way_without_pack(number);
}

BucketResult<void> copy_objects(storage::ObjectStore& bucket, const NewHome& home,
                                const std::set<std::uint64_t>& in_use, storage::PackStore& store) {
  // Only the numbers, so that each file goes when it is replaced.
  std::vector<std::uint64_t> numbers;
  for (const storage::PackFilePtr& file : store.files()) { numbers.push_back(file->number()); }
  const auto copy = [&](std::size_t place) -> Made {
    Made made = copy_object(bucket, home, store.find(numbers[place]));
    const bool is_needless =
        !made && made.error().code == storage::Errc::bad_object && !in_use.contains(numbers[place]);
    return is_needless ? std::nullopt : std::move(made);
  };
  return store_all(numbers.size(), copy, store);
}

}  // namespace weir::broker
