// Builds the packs that the log has ordered, and takes them into use.
// Runs on the core strand. Everything that it is given outlives it.
//
// It picks jobs, drafts several side by side, writes one at a time once the shelf reaches it, and installs that one on
// the shelf (Stage). A build that fails, or whose job has gone, is forgotten. A job that is still there then begins
// again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "broker/core/consensus/life.hpp"
#include "broker/core/history/checkpoints/checkpoints.hpp"
#include "broker/core/history/objects/bucket_link.hpp"
#include "broker/core/history/packer/build_rota.hpp"
#include "broker/core/history/packer/draft_source.hpp"
#include "broker/core/history/packer/pack_build.hpp"
#include "broker/core/tasks/backoff.hpp"
#include "broker/core/tasks/task.hpp"
#include "broker/core/tasks/turns.hpp"

namespace weir::broker {

class Packer : public Task {
 public:
  struct Hooks {
    /// The disk is nearly full, and what earlier packs have replaced must go before the next is written.
    std::function<bool()> waits_for_room;
    /// RunRenewal::is_due_or_running.
    std::function<bool()> waits_for_runs;
    /// Packing does not keep up with the publishers, or only thanks to frames. Speed then counts for more than size.
    std::function<bool()> is_under_load;
    /// Set while builds should be spread over time (BuildRota).
    std::function<std::optional<BuildRota::Turn>()> turn;
    /// This pack was put on the shelf.
    std::function<void(const BuiltPack&)> built;
    PackTrouble trouble;
  };
  Packer(const PackLimits& limits, LocalState& state, Checkpoints& checkpoints, Disk& disk, BucketLink& bucket,
         Turns& turns, const Clock& clock, Life& life, Hooks hooks);

  void tick() override;
  void reset() override;

  /// A pack is being written, or the shelf does not have it yet.
  [[nodiscard]] bool is_writing() const;
  /// Whether the last attempt has failed for want of disk space.
  [[nodiscard]] bool lacks_room() const { return lacks_room_; }
  /// Why packs cannot be built, once several attempts in a row have failed; otherwise empty.
  [[nodiscard]] std::string_view lasting_failure() const;
  /// Whether the last attempt to build this pack has failed because the bucket did not give its inputs.
  [[nodiscard]] bool lacks_input(std::uint64_t number) const { return without_input_.contains(number); }

  // --- since the start
  [[nodiscard]] std::uint64_t packs_built() const { return packs_built_; }
  [[nodiscard]] std::uint64_t bytes_written() const { return bytes_written_; }

 private:
  struct Drafting {};
  struct Drafted {  ///< waits for its turn
    PackDraft draft;
  };
  struct Writing {};
  struct Written {  ///< waits for a moment at which no entry is being applied
    FinishedJob job;
  };
  using Stage = std::variant<Drafting, Drafted, Writing, Written>;
  struct Build {
    PackRow row;
    std::uint64_t began_us = 0;
    Stage stage = Drafting{};
  };

  // --- picking
  void pick();
  /// Null if none can be begun now.
  [[nodiscard]] const PackJob* next_job();
  /// The cut that follows those that are being built; null if none should be drafted ahead of its turn.
  [[nodiscard]] const PackJob* cut_ahead() const;
  [[nodiscard]] bool has_to_wait(const PackJob& job) const;

  // --- drafting
  void copy_rules(const PackJob& job);
  void draft(const PackRow& row, RuleCopy rules);
  [[nodiscard]] BucketOffer offer_for(std::uint64_t number) const;
  [[nodiscard]] bool is_bucket_up() const;
  void draft_from(const Shelf& shelf, const PackRow& row, RuleCopy rules);
  void draft_unless_copied(const PackRow& row, RuleCopy rules);
  /// Looks in the bucket for merges that this node has skipped, and takes them as inputs.
  void draft_from_skipped(const PackRow& row, RuleCopy rules);
  /// Takes the directory and the ids of the pack's copy in the bucket, in place of building it.
  void adopt(const PackRow& row, const wire::PackCopy& copy);
  /// Requires a pack that is wanted.
  [[nodiscard]] PackFormat format_of(std::uint64_t number) const;
  void drafted(std::uint64_t number, PackResult<PackDraft> made);
  void forget_needless_drafts();

  // --- writing
  void write_next();
  void written(std::uint64_t number, PackResult<FinishedJob> finished);

  // --- installing
  /// Puts the pack that was written on the shelf, and returns it.
  [[nodiscard]] std::optional<BuiltPack> install();
  /// Removes the file of a pack that was merged or dropped while it was being written.
  void discard(std::uint64_t number);

  // --- failures
  void build_failed(std::uint64_t number, const PackError& failure);
  void failed(const std::string& what, const PackError& failure);

  /// False once the pack was merged or dropped.
  [[nodiscard]] bool is_wanted(std::uint64_t number) const;
  /// Whether it is wanted, and the shelf reaches it.
  [[nodiscard]] bool is_in_turn(std::uint64_t number) const;

  std::size_t builds_max_;
  LocalState& state_;
  Checkpoints& checkpoints_;
  Disk& disk_;
  BucketLink& bucket_;
  Turns& turns_;
  const Clock& clock_;
  Life& life_;
  Hooks hooks_;
  std::map<std::uint64_t, Build> builds_;  ///< by number; their stretches never overlap
  BuildRota rota_;
  bool lacks_room_ = false;
  std::map<std::uint64_t, Backoff> without_input_;  ///< these jobs wait, and the others go on
  std::uint64_t failed_job_ = 0;
  std::string failure_;  ///< of that job; empty if it was damage, which is reported by itself
  Backoff retry_{Backoff::Limits{.first_us = 250'000, .longest_us = 4'000'000}};
  std::uint64_t packs_built_ = 0;
  std::uint64_t bytes_written_ = 0;
};

}  // namespace weir::broker
