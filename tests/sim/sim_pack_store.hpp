// A PackStore without a disk, for simulations and tests of the core. Durable data lives in a PackDisk, which outlives
// the store. To simulate a crash, retire the store and make another on the same PackDisk.
//
// Deterministic: faults happen only on request. One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/packs/pack_check.hpp"
#include "storage/packs/pack_runs.hpp"
#include "storage/packs/pack_store.hpp"
#include "tests/sim/memory_id_run.hpp"

namespace weir::sim {

/// The text of every error that a test has requested.
inline constexpr const char* kFaultOnRequest = "as asked for";

[[nodiscard]] inline std::string joined(const storage::packs::PackBytes& bytes) {
  std::string whole;
  for (const std::string_view part : bytes.parts()) { whole += part; }
  return whole;
}

class MemoryPackFile final : public storage::PackFile {
 public:
  MemoryPackFile(std::uint64_t number, std::string bytes) : number_(number), bytes_(std::move(bytes)) {}

  [[nodiscard]] std::uint64_t number() const override { return number_; }
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }
  [[nodiscard]] std::expected<void, storage::Error> read_at(std::uint64_t offset, std::span<char> out) const override {
    if (offset > size() || out.size() > size() - offset) {
      return std::unexpected(storage::Error{storage::Errc::damaged, "the pack is cut off"});
    }
    if (on_read) { on_read(offset); }
    bytes_.copy(out.data(), out.size(), offset);
    return {};
  }

  [[nodiscard]] const std::string& bytes() const { return bytes_; }
  [[nodiscard]] std::expected<void, storage::Error> check() const {
    const auto read = [this](std::uint64_t offset, std::span<char> out) { return read_at(offset, out); };
    return storage::packs::check_pack(read, size(), number_);
  }
  [[nodiscard]] bool is_rotten() const { return is_rotten_; }
  void flip_bit(std::uint64_t place) {
    bytes_[place % size()] = static_cast<char>(bytes_[place % size()] ^ 1);
    is_rotten_ = true;
  }
  /// Undoes the only flip_bit().
  void mend(std::uint64_t place) {
    flip_bit(place);
    is_rotten_ = false;
  }

  std::function<void(std::uint64_t offset)> on_read;

 private:
  const std::uint64_t number_;
  std::string bytes_;
  bool is_rotten_ = false;
};

/// The packs that survive a crash, and the faults that are requested.
struct PackDisk {
  using Files = std::map<std::uint64_t, std::shared_ptr<MemoryPackFile>>;
  Files files;
  Files removed;               ///< since the folder was last flushed, which put() does; a crash brings them back
  std::uint64_t puts = 0;      ///< how many files were stored
  std::uint64_t removals = 0;  ///< how often remove() was called
  storage::IdRuns runs;
  std::optional<storage::Errc> fail_next_put;
  std::optional<storage::Errc> fail_next_index;  ///< of the next call that has something to write
  /// If set, put() stores what this makes of a pack, as another version of the compressor would.
  std::function<std::string(std::string_view)> repack;
  /// If set, add() calls this first. `before` is the file that is replaced, or null.
  std::function<void(const MemoryPackFile* before, const storage::PackFilePtr& file)> on_put;

  void add(const std::shared_ptr<MemoryPackFile>& file) {
    const auto before = files.find(file->number());
    if (on_put) { on_put(before == files.end() ? nullptr : before->second.get(), file); }
    files[file->number()] = file;
    removed.clear();
    ++puts;
  }

  /// Flips a bit of the byte at `place` modulo the pack's size, also for those who hold it. False: there is no such
  /// pack.
  bool flip_bit(std::uint64_t number, std::uint64_t place = 0) {
    const auto found = files.find(number);
    if (found != files.end()) { found->second->flip_bit(place); }
    return found != files.end();
  }
};

class SimPackStore final : public storage::PackStore {
 public:
  explicit SimPackStore(std::shared_ptr<PackDisk> disk = std::make_shared<PackDisk>()) : disk_(std::move(disk)) {
    disk_->files.merge(disk_->removed);
    disk_->removed.clear();
  }

  [[nodiscard]] PackDisk& disk() { return *disk_; }
  /// After a crash or the install of a snapshot: the store is empty, and put() and index() return `gone`.
  void retire() {
    disk_ = std::make_shared<PackDisk>();
    is_retired_ = true;
  }

  [[nodiscard]] storage::PackFileMap files() const override {
    storage::PackFileMap all;
    for (const auto& [number, file] : disk_->files) { all.put(number, file); }
    return all;
  }
  [[nodiscard]] std::uint64_t bytes() const override {
    std::uint64_t bytes = 0;
    for (const auto& [number, file] : disk_->files) { bytes += file->size(); }
    return bytes;
  }
  [[nodiscard]] storage::PackFilePtr find(std::uint64_t number) const override {
    const auto found = disk_->files.find(number);
    return found == disk_->files.end() ? nullptr : found->second;
  }
  [[nodiscard]] std::expected<storage::PackFilePtr, storage::Error> put_checked(
      const storage::packs::CheckedPack& pack) override {
    if (is_retired_) { return replaced(); }
    if (const auto code = std::exchange(disk_->fail_next_put, std::nullopt)) { return as_asked(*code); }
    const std::string bytes = joined(pack.bytes());
    const auto file = std::make_shared<MemoryPackFile>(pack.number(), disk_->repack ? disk_->repack(bytes) : bytes);
    disk_->add(file);
    return storage::PackFilePtr(file);
  }
  void remove(std::span<const std::uint64_t> numbers) override {
    ++disk_->removals;
    for (const std::uint64_t number : numbers) { disk_->removed.insert(disk_->files.extract(number)); }
  }

  /// Like the real store, except that the newest two of three runs are merged.
  [[nodiscard]] std::expected<storage::IdRuns, storage::Error> index(std::span<const storage::IndexedPack> packs,
                                                                     const storage::KeysOf& keys_of,
                                                                     storage::OldKeys old_keys) override {
    if (is_retired_) { return replaced(); }
    storage::IdRuns runs = disk_->runs;
    if (old_keys == storage::OldKeys::renew && storage::are_mostly_unused(runs, packs)) { runs.clear(); }
    const raft::Index covered = runs.empty() ? raft::Index{} : runs.back()->last_index();
    raft::Index last = covered;
    std::vector<storage::KeyedPlace> keys;
    for (const storage::IndexedPack& pack : packs) {
      if (pack.last_index <= covered) { continue; }
      if (auto found = keys_of(pack.file, keys); !found) { return std::unexpected(std::move(found.error())); }
      last = std::max(last, pack.last_index);
    }
    if (last > covered) {
      if (const auto code = std::exchange(disk_->fail_next_index, std::nullopt)) { return as_asked(*code); }
      auto run = std::make_shared<MemoryIdRun>(covered.next(), last, std::move(keys));
      if (runs.size() == 2) {
        run = MemoryIdRun::merge(static_cast<const MemoryIdRun&>(*runs.back()), *run, raft::Index{});
        runs.pop_back();
      }
      runs.push_back(std::move(run));
    }
    disk_->runs = runs;
    return runs;
  }
  void forget_runs_behind(raft::Index index) override {
    std::erase_if(disk_->runs, [index](const auto& run) { return run->last_index() > index; });
  }

 private:
  [[nodiscard]] static std::unexpected<storage::Error> replaced() {
    return std::unexpected(storage::Error{storage::Errc::gone, "a snapshot has replaced these packs"});
  }
  [[nodiscard]] static std::unexpected<storage::Error> as_asked(storage::Errc code) {
    return std::unexpected(storage::Error{code, kFaultOnRequest});
  }

  std::shared_ptr<PackDisk> disk_;
  bool is_retired_ = false;
};

}  // namespace weir::sim
