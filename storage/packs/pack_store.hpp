// Where a node keeps its packs, and the runs that say which pack holds an id or a topic. The store does not know which
// packs count: the saved state lists them, and the core removes the others (docs/design/packs.md).
//
// Thread rule: any thread, but only one call of put(), put_checked(), index() or forget_runs_behind() at a time.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/entry.hpp"
#include "storage/error.hpp"
#include "storage/ids/id_run.hpp"
#include "storage/packs/fetched_blocks.hpp"
#include "storage/packs/pack_check.hpp"
#include "storage/packs/pack_reader.hpp"
#include "values/shared_map.hpp"

namespace weir::storage {

/// One copy of a pack. It stays readable for as long as somebody holds it, and takes no descriptor between reads.
class PackFile {
 public:
  PackFile() = default;
  PackFile(const PackFile&) = delete;
  PackFile& operator=(const PackFile&) = delete;
  virtual ~PackFile() = default;

  [[nodiscard]] virtual std::uint64_t number() const = 0;
  [[nodiscard]] virtual std::uint64_t size() const = 0;
  /// Fills `out`. Errors: damaged if the bytes are missing or the disk cannot return them; io.
  [[nodiscard]] virtual std::expected<void, Error> read_at(std::uint64_t offset, std::span<char> out) const = 0;
  /// Empty unless the pack is evicted.
  [[nodiscard]] const std::shared_ptr<FetchedBlocks>& fetched() const { return fetched_; }

 private:
  const std::shared_ptr<FetchedBlocks> fetched_ = std::make_shared<FetchedBlocks>();
};
using PackFilePtr = std::shared_ptr<const PackFile>;
/// By number.
using PackFileMap = values::SharedMap<PackFilePtr>;

/// The reader holds the file.
[[nodiscard]] inline std::expected<packs::PackReader, Error> open_pack(const PackFilePtr& file) {
  return packs::PackReader::open(
      [file](std::uint64_t offset, std::span<char> out) { return file->read_at(offset, out); }, file->size());
}

/// A pack whose keys belong into the runs.
struct IndexedPack {
  PackFilePtr file;
  raft::Index first_index;  ///< the stretch of the log that its content comes from
  raft::Index last_index;
  std::uint64_t key_count = 0;  ///< how many keys KeysOf finds in it
};

/// Appends a pack's keys, each with a place inside the pack's stretch. Only the core knows how keys are made.
using KeysOf = std::function<std::expected<void, Error>(const PackFilePtr& file, std::vector<KeyedPlace>& keys)>;

/// What index() may do with the keys that are in runs already.
enum class OldKeys : std::uint8_t {
  /// They all stay, because a start may begin with older packs than those given. Damaged runs are replaced by
  /// temporary ones, which no start uses.
  keep = 1,
  /// No start needs other packs than those given. So the runs are made anew if one is damaged, or if more than half of
  /// their keys are no longer in any of the packs.
  renew = 2,
};

class PackStore {
 public:
  PackStore() = default;
  PackStore(const PackStore&) = delete;
  PackStore& operator=(const PackStore&) = delete;
  virtual ~PackStore() = default;

  [[nodiscard]] virtual PackFileMap files() const = 0;
  /// The size of all those files.
  [[nodiscard]] virtual std::uint64_t bytes() const = 0;
  /// Null if there is no such pack.
  [[nodiscard]] virtual PackFilePtr find(std::uint64_t number) const = 0;
  /// Writes a pack, reads it back and compares it. On return it is durable, and has replaced any other copy with that
  /// number. An error changes nothing. It is `gone` if a snapshot has replaced this store.
  [[nodiscard]] virtual std::expected<PackFilePtr, Error> put_checked(const packs::CheckedPack& pack) = 0;
  /// Checks the bytes first.
  [[nodiscard]] std::expected<PackFilePtr, Error> put(std::uint64_t number, std::string_view bytes) {
    auto pack = packs::CheckedPack::of(number, packs::PackBytes(raft::Bytes(nullptr, bytes)));
    if (!pack) { return std::unexpected(std::move(pack.error())); }
    return put_checked(*pack);
  }
  /// Takes these packs out of files() and of later snapshots at once, and never waits for the disk. Their files go
  /// once nobody holds them. After a crash they may be back.
  virtual void remove(std::span<const std::uint64_t> numbers) = 0;

  /// Returns runs that hold the keys of all of `packs`, which are in log order, and perhaps more keys. Only packs that
  /// end behind the last run are read, unless the runs are made anew. Runs are derived: no snapshot has them. After an
  /// error, those that were returned before can still be used. It is `gone` if a snapshot has replaced this store.
  [[nodiscard]] virtual std::expected<IdRuns, Error> index(std::span<const IndexedPack> packs, const KeysOf& keys_of,
                                                           OldKeys old_keys) = 0;
  /// Removes the runs that end behind `index`, so that the next index() reads their packs. Runs that were returned
  /// before can still be used.
  virtual void forget_runs_behind(raft::Index index) = 0;
};

}  // namespace weir::storage
