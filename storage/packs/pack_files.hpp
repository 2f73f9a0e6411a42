// The PackStore on a real disk: the packs of one generation, a file for each (storage/README.md#packs).
//
// Thread rule: as PackStore. Uses a mutex: docs/design/log.md#locks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/file.hpp"
#include "storage/packs/pack_runs.hpp"
#include "storage/packs/pack_store.hpp"
#include "storage/shared_file.hpp"

namespace weir::storage {

/// What the name and the size of a pack's file say.
struct PackRecord {
  std::uint64_t number = 0;
  std::uint64_t copy = 0;  ///< a copy that replaces another has a higher one, so that the two never share a path
  std::uint64_t bytes = 0;
  std::uint64_t checksum = 0;  ///< XXH3-64 of the whole file
  friend bool operator==(const PackRecord&, const PackRecord&) = default;
};

[[nodiscard]] std::string pack_file_name(const PackRecord& record);
/// All copies of packs in a folder, ascending by number and copy. Opens none of them.
[[nodiscard]] std::expected<std::vector<PackRecord>, Error> packs_in(const std::string& generation);

class DiskPack final : public PackFile {
 public:
  /// `generation` is the folder. It stays on disk for as long as one of its packs is held.
  DiskPack(std::shared_ptr<const SharedFile> generation, const PackRecord& record);

  [[nodiscard]] std::uint64_t number() const override { return record_.number; }
  [[nodiscard]] std::uint64_t size() const override { return record_.bytes; }
  [[nodiscard]] std::expected<void, Error> read_at(std::uint64_t offset, std::span<char> out) const override;

  [[nodiscard]] const PackRecord& record() const { return record_; }
  [[nodiscard]] const SharedFile& file() const { return file_; }
  enum class Depth : std::uint8_t { checksums = 1, content = 2 };
  /// Runs check_checksums or check_pack on what the disk has, and compares the checksum in the name. Calls `looked_at`
  /// with the size of each piece; an error from it ends the work.
  [[nodiscard]] std::expected<void, Error> verify(
      Depth depth, const std::function<std::expected<void, Error>(std::size_t)>& looked_at) const;

 private:
  friend class PackFiles;
  [[nodiscard]] std::expected<File, Error> open() const;

  const std::shared_ptr<const SharedFile> generation_;
  const PackRecord record_;
  mutable SharedFile file_;
};
using DiskPackPtr = std::shared_ptr<const DiskPack>;

class PackFiles final : public PackStore {
 public:
  /// Finds the packs and their runs, and removes what a crash left: half-written files and replaced copies. Reads no
  /// pack. `segment_files` removes files and lends its reserve.
  [[nodiscard]] static std::expected<std::shared_ptr<PackFiles>, Error> open(const std::string& generation,
                                                                             std::weak_ptr<SegmentFiles> segment_files);

  // --- PackStore
  [[nodiscard]] PackFileMap files() const override;
  [[nodiscard]] std::uint64_t bytes() const override;
  [[nodiscard]] PackFilePtr find(std::uint64_t number) const override;
  [[nodiscard]] std::expected<PackFilePtr, Error> put_checked(const packs::CheckedPack& checked) override;
  void remove(std::span<const std::uint64_t> numbers) override;
  [[nodiscard]] std::expected<IdRuns, Error> index(std::span<const IndexedPack> packs, const KeysOf& keys_of,
                                                   OldKeys old_keys) override;
  void forget_runs_behind(raft::Index index) override;

  /// As files().
  [[nodiscard]] std::vector<DiskPackPtr> disk_packs() const;
  /// As find().
  [[nodiscard]] DiskPackPtr disk_pack(std::uint64_t number) const;
  /// Asks the scrub to verify the pack soon.
  void suspect(std::uint64_t number);
  [[nodiscard]] std::set<std::uint64_t> take_suspects();
  /// What index() has returned last, or what was found on disk.
  [[nodiscard]] IdRuns runs() const { return runs_->runs(); }
  /// A snapshot has replaced this generation, so the store is empty and refuses to write. Returns the generation's
  /// folder, which is also held by calls in flight and by whoever holds a pack.
  [[nodiscard]] std::shared_ptr<SharedFile> retire();

 private:
  PackFiles(const std::string& generation, std::weak_ptr<SegmentFiles> segment_files, std::unique_ptr<PackRuns> runs);
  /// Null once the store is retired.
  [[nodiscard]] std::shared_ptr<SharedFile> generation() const;
  /// Makes `pack` the copy of this number, or none if it is null. Returns the copy before. Requires the mutex.
  DiskPackPtr replace(std::uint64_t number, const DiskPackPtr& pack);

  const std::weak_ptr<SegmentFiles> segment_files_;
  const std::unique_ptr<PackRuns> runs_;
  std::uint64_t last_copy_ = 0;  ///< used by put_checked() only

  mutable std::mutex mutex_;  // protects everything below
  std::shared_ptr<SharedFile> generation_;
  PackFileMap packs_;  ///< each is a DiskPack
  std::multiset<std::uint64_t> sizes_;
  std::uint64_t bytes_ = 0;
  std::set<std::uint64_t> suspects_;
};

}  // namespace weir::storage
