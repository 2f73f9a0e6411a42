// Copies events from one cluster to another, exactly once (docs/guides/mirror.md). Keeps nothing on its own machine, so
// it may be killed at any moment. One thread; starts none.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>

#include "clients/cli/mirror/mirror_copies.hpp"
#include "clients/cli/mirror/mirror_known_ids.hpp"
#include "clients/cli/mirror/mirror_source.hpp"
#include "clients/cli/mirror/mirror_standby.hpp"
#include "clients/cli/mirror/mirror_target.hpp"

namespace weir::cli {

struct MirrorProgress {
  std::string cursor;
  std::uint64_t copied = 0;                   ///< since the mirror's first start
  std::uint64_t duplicates = 0;               ///< events whose ids the target already had, since this process started
  std::optional<std::size_t> held = {};       ///< delayed events; only of a standby
  std::optional<std::uint64_t> skipped = {};  ///< events whose keys have a later one; only of a restore
  /// The age of the oldest event that may be missing at the target.
  std::chrono::milliseconds lag{0};
};

class MirrorCopier {
 public:
  /// `on_progress` is called after each attempt to store a batch, and each second while there is none.
  MirrorCopier(client::ClientOptions source, client::ClientOptions target, MirrorRules rules,
               std::function<void(const MirrorProgress&)> on_progress);

  /// Succeeds only with MirrorRules::runs_once. Errors name the cluster that they are about.
  [[nodiscard]] client::Result<void> run();
  [[nodiscard]] MirrorProgress progress() const;

 private:
  using Steps = std::span<MirrorBatch::Step>;
  enum class Copied : std::uint8_t {
    all = 1,
    resumed = 2,  ///< the target had another checkpoint, and the source was moved there
  };

  [[nodiscard]] client::Result<void> open();
  [[nodiscard]] client::Result<void> open_standby();
  [[nodiscard]] client::Result<void> keep_equal_partitions();
  [[nodiscard]] client::Result<void> seek_to_checkpoint();
  [[nodiscard]] MirrorRole role() const { return standby_ ? MirrorRole::standby : MirrorRole::plain; }
  [[nodiscard]] client::Result<Copied> copy_batch(MirrorBatch& batch);
  [[nodiscard]] client::Result<Copied> copy_to_standby(MirrorBatch& batch);
  [[nodiscard]] client::Result<Copied> follow_source();
  [[nodiscard]] client::Result<Copied> copy(Steps steps);
  /// Does what comes before the first step's request, if it has to.
  [[nodiscard]] client::Result<void> prepare(MirrorBatch::Step& step);
  /// The first steps that one request can store.
  [[nodiscard]] Steps next_part(Steps steps) const;
  /// False: the target has reported known ids, and the steps have changed.
  [[nodiscard]] client::Result<bool> store(Steps steps);
  [[nodiscard]] client::Result<void> finish_removals(const MirrorBatch& batch);
  /// Succeeds if the step should be tried again.
  [[nodiscard]] client::Result<void> handle_refusal(MirrorBatch::Step& step, client::Error error);
  [[nodiscard]] client::Result<void> resume_after_conflict();
  /// Pauses and returns true if the error, which names its cluster, may pass.
  [[nodiscard]] bool wait_out(const client::Error& error);
  void note_resumed();

  MirrorRules rules_;
  MirrorSource source_;
  MirrorTarget target_;
  MirrorKnownIds known_ids_{target_, rules_};
  MirrorCopies copies_{target_, rules_};
  std::optional<MirrorStandby> standby_;
  std::function<void(const MirrorProgress&)> on_progress_;
  std::string writer_;
  /// Until then, another writer's checkpoint may be the last batch of a process that was killed.
  bool is_only_writer_ = false;
  /// Set while a cluster is being waited for.
  std::optional<client::Deadline> failure_said_at_;
  std::size_t window_ = SIZE_MAX;  // steps in the next request: doubles with a success, halves with a failure
  std::uint64_t duplicates_ = 0;
  std::uint64_t overlap_to_ = 0;  // for the checkpoints
  std::uint64_t began_at_ = 0;    // likewise
  std::uint64_t skipped_ = 0;
  bool has_named_gone_ = false;
  std::size_t remedies_ = 0;                             // for the step that the target refuses
  client::Deadline refresh_due_ = client::Clock::now();  // of a checkpoint without events
  std::chrono::system_clock::time_point complete_until_ = std::chrono::system_clock::now();
};

}  // namespace weir::cli
