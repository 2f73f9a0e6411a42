// Builds the packs that the log has ordered, one at a time, and takes them into use. Also keeps the shelf's runs free
// of damage and of keys that are gone. Runs on the core strand. Everything that it is given outlives it; callbacks of a
// destroyed object do nothing.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "broker/core/life.hpp"
#include "broker/core/packs/pack_rules.hpp"
#include "broker/core/packs/pack_work.hpp"
#include "broker/core/recovery/checkpoints.hpp"
#include "broker/core/turns.hpp"

namespace weir::broker {

class Packer {
 public:
  Packer(StateMachine& state, Checkpoints& checkpoints, Disk& disk, Turns& turns, const Clock& clock, Life& life,
         PackTrouble trouble);

  /// being_freed: the disk is nearly full, and what earlier packs have replaced must go before the next is written.
  enum class Room : std::uint8_t { usable = 1, being_freed = 2 };
  /// Call this with every tick, unless an entry is being applied or a snapshot installed. Returns the pack
  /// that it has put on the shelf.
  std::optional<BuiltPack> tick(Room room);
  /// A snapshot is about to replace the state. What is under way is of no use any more.
  void abandon();
  /// Whether the last attempt has failed for want of disk space.
  [[nodiscard]] bool lacks_room() const { return lacks_room_; }

  // --- since the start
  [[nodiscard]] std::uint64_t packs_built() const { return packs_built_; }
  [[nodiscard]] std::uint64_t bytes_written() const { return bytes_written_; }

 private:
  /// What a job has left for the shelf.
  struct Built {
    std::uint64_t number = 0;
    std::optional<BuiltPack> pack;
    storage::IdRuns runs;
  };

  /// Null if none can be begun now.
  [[nodiscard]] const PackJob* next_job();
  void copy_rules(const PackJob& job);
  void build(const PackJob& job, RuleCopy rules);
  [[nodiscard]] static PackResult<Built> build(const storage::LogStore& log, storage::PackStore& store,
                                               const PackJob& job, const Shelf& shelf, const PackRules& rules);
  [[nodiscard]] static PackResult<std::optional<BuiltPack>> write(const storage::LogStore& log,
                                                                  storage::PackStore& store, const PackRow& row,
                                                                  const Shelf& shelf, const PackRules& rules);
  [[nodiscard]] std::optional<BuiltPack> take_into_use(Built built);
  /// Removes the file of a pack that was merged or dropped while it was being built.
  void discard(std::uint64_t number);
  /// True: it has begun to.
  bool renew_runs();
  void failed(const std::string& what, const PackError& failure);

  StateMachine& state_;
  Checkpoints& checkpoints_;
  Disk& disk_;
  Turns& turns_;
  const Clock& clock_;
  Life& life_;
  PackTrouble trouble_;
  bool is_busy_ = false;
  bool lacks_room_ = false;
  std::optional<Built> built_;  ///< waits for a moment at which no entry is being applied
  std::uint64_t failed_job_ = 0;
  std::uint64_t retry_at_us_ = 0;
  std::uint64_t retry_pause_us_ = 0;
  std::weak_ptr<const Shelf> renewed_;  ///< the shelf whose runs were looked after last
  std::uint64_t packs_built_ = 0;
  std::uint64_t bytes_written_ = 0;
  std::shared_ptr<Packer*> self_;  ///< callbacks hold it weakly; abandon() replaces it
};

}  // namespace weir::broker
