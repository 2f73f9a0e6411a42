// A run: the ids of one part of the log, sorted on disk, with a filter in memory. Runs hold the ids that memory has no
// room for (storage/README.md has the bytes; docs/design/publishing.md#ids-on-disk).
//
// A run never changes, so any thread may use it.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.hpp"
#include "storage/error.hpp"

namespace weir::storage {

struct Checkpoint;
class IdBuckets;

/// 128 bits of an id's hash (wire::id_hash); neither the table nor a run ever sees the id itself.
struct IdHash {
  std::uint64_t high = 0;
  std::uint64_t low = 0;
  friend auto operator<=>(const IdHash&, const IdHash&) = default;
};

/// The place of an event in a PUBLISH entry, or of a claim in a DEDUP entry.
struct IdPlace {
  raft::Index log_index;
  std::uint32_t ordinal = 0;
  friend auto operator<=>(const IdPlace&, const IdPlace&) = default;
};

/// The part of an id's hash that is kept: 42 bits. Among 100 million ids, one in 40,000 look-ups of a new id finds
/// another id with the same key, which the log then rules out.
struct IdKey {
  static constexpr unsigned kBits = 42;
  std::uint64_t value = 0;  ///< below 2^kBits
  friend auto operator<=>(const IdKey&, const IdKey&) = default;
};
[[nodiscard]] constexpr IdKey key_of(IdHash hash) {
  return {(hash.high >> 54U) << 32U | hash.low >> 32U};
}

struct KeyedPlace {
  IdKey key;
  IdPlace place;
  friend auto operator<=>(const KeyedPlace&, const KeyedPlace&) = default;
};

class IdRun {
 public:
  IdRun() = default;
  IdRun(const IdRun&) = delete;
  IdRun& operator=(const IdRun&) = delete;
  virtual ~IdRun() = default;

  /// The run has every id of these entries, except those that retention had removed when it was made.
  [[nodiscard]] virtual raft::Index first_index() const = 0;
  [[nodiscard]] virtual raft::Index last_index() const = 0;
  [[nodiscard]] virtual std::uint64_t size() const = 0;
  [[nodiscard]] virtual std::size_t memory_bytes() const = 0;
  [[nodiscard]] virtual std::uint64_t disk_bytes() const { return 0; }
  /// False = the run does not have the id. Never waits for the disk.
  [[nodiscard]] virtual bool may_contain(IdKey key) const = 0;
  /// Appends the number of each key that the run may contain. For many keys, this is much faster than asking for each.
  virtual void add_candidates(std::span<const IdKey> keys, std::vector<std::uint32_t>& numbers) const;
  /// Reads and verifies everything. Calls `looked_at` with the size of each piece; an error from it ends the work.
  [[nodiscard]] virtual std::expected<void, Error> verify(
      const std::function<std::expected<void, Error>(std::size_t)>& /*looked_at*/) const {
    return {};
  }
  /// Part of the run could not be read or was wrong. LogStore::move_ids or PackStore::index makes it again.
  [[nodiscard]] virtual bool is_damaged() const { return false; }
  /// Appends every place of this key. Reads the disk.
  [[nodiscard]] virtual std::expected<void, Error> find(IdKey key, std::vector<IdPlace>& places) const = 0;
};

/// Sorted by their parts of the log, without gaps.
using IdRuns = std::vector<std::shared_ptr<const IdRun>>;

[[nodiscard]] bool has_damaged(const IdRuns& runs);

/// Returns every place that the runs hold for these keys, key by key. Reads the disk for runs whose filter has the key.
[[nodiscard]] std::expected<std::vector<KeyedPlace>, Error> find_ids(const IdRuns& runs,
                                                                     const std::vector<IdKey>& keys);

/// Appends the ids in a checkpoint's delta. Only the core knows the format of these bytes, so it provides this function
/// (core/checkpoints.hpp). The error says what is wrong with them.
using IdsOf = std::function<std::expected<void, std::string>(const Checkpoint&, std::vector<KeyedPlace>&)>;

// --- on disk

/// With which the names of the runs of the log's ids begin. Other chains of runs have other names.
inline constexpr std::string_view kLogIdsChain = "ids";
[[nodiscard]] std::string id_run_file_name(raft::Index first, raft::Index last, std::string_view chain = kLogIdsChain);

/// Verifies head and filter; pages are verified when they are read. damaged, io, version; setup if there is no file.
[[nodiscard]] std::expected<std::shared_ptr<const IdRun>, Error> open_id_run(const std::string& path);

/// Writes the ids of entries [first, last] to `path`. The content is durable on return, the name is not.
[[nodiscard]] std::expected<void, Error> write_id_run(const std::string& path, raft::Index first, raft::Index last,
                                                      const IdBuckets& ids);
/// Merges consecutive runs into one, without ids of entries before `first_needed`. All must come from open_id_run.
[[nodiscard]] std::expected<void, Error> merge_id_runs(const std::string& path, const IdRuns& runs,
                                                       raft::Index first_needed);
/// The same, for a run of entries [first, last], whichever the parts are of.
[[nodiscard]] std::expected<void, Error> merge_id_runs(const std::string& path, raft::Index first, raft::Index last,
                                                       const IdRuns& runs, raft::Index first_needed);

}  // namespace weir::storage
