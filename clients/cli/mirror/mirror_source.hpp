// The cluster that a mirror reads from: a subscription, cut into batches. One thread at a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "clients/cli/mirror/mirror_settings.hpp"
#include "clients/cpp/subscription.hpp"

namespace weir::cli {

/// What a mirror copies, and how it behaves.
struct MirrorRules {
  std::string pattern;
  std::string name = "default";
  std::string start = "earliest";  ///< where a mirror without a checkpoint begins
  bool skips_gaps = false;
  bool is_standby = false;
  bool copies_removals = false;  ///< only a standby
  bool restores = false;         ///< it stores events whose ids have outlived them at the target
  bool runs_once = false;        ///< it ends when it has copied what the source had at its start
};

struct MirrorBatch {
  /// What the target knows of an event's id (MirrorKnownIds).
  enum class IdUse : std::uint8_t {
    unchecked = 1,
    fresh = 2,
    duplicate = 3,
    duplicate_of_gone = 4,
    again = 5,   ///< the event is stored all the same
    copied = 6,  ///< the target has it, but would compare it with an earlier event of that id
  };
  /// An event, a removal of events, other progress of the source's cursor, or a change of what a standby holds.
  struct Step {
    std::string cursor = {};  ///< empty: it stays where it is
    std::string copy = {};    ///< the event for the target; empty: there is nothing to publish
    std::string held = {};    ///< changes of the HeldTopic that are stored with it
    std::string topic = {};
    std::optional<std::uint32_t> partition = {};
    std::uint64_t offset = 0;
    std::optional<std::uint64_t> time_ms = {};
    std::string gap = {};  ///< what the source has removed before this step, if a standby has yet to judge that
    IdUse id_use = IdUse::unchecked;
    bool has_id = false;
    bool has_ttl = false;
    client::Retracted retracted = {};  ///< without positions: none
  };
  std::vector<Step> steps;
  std::size_t bytes = 0;
  /// False if it has only passed other mirrors' checkpoints. Recording that with a checkpoint would keep two mirrors of
  /// opposite directions busy for ever.
  bool needs_checkpoint = false;
  /// It is empty, and a linearizable read has confirmed that nothing is left to copy.
  bool is_idle = false;
  /// The source had nothing more at some moment in it.
  bool has_caught_up = false;
  /// Not empty: the records of some removals were gone before the mirror read them.
  std::string missed_removals;
  /// With MirrorRules::runs_once: nothing follows.
  bool is_last = false;
  /// Why the mirror must stop after these steps.
  std::optional<client::Error> stop;
};

/// Why a mirror stops at a gap.
[[nodiscard]] client::Error refusal_of_gap(const std::string& detail);

class MirrorSource {
 public:
  MirrorSource(client::ClientOptions options, MirrorRules rules);

  /// Asks for the end of the log, linearizably, and returns the cluster's epoch. Call it first.
  [[nodiscard]] client::Result<std::string> open();
  /// Events of these topics keep their partitions. Those of a standby always do.
  void keep_partitions(PartitionCounts topics) { kept_partitions_ = std::move(topics); }
  /// Reads from here on; `from` is as in docs/api/reading.md.
  void seek(std::string from);
  /// Returns what has arrived, after waiting up to a second for the first event. Requires seek().
  [[nodiscard]] MirrorBatch next(std::string_view target_epoch);
  /// Everything up to here was returned; may be empty. Requires seek().
  [[nodiscard]] const std::string& cursor() const { return subscription_->cursor(); }
  /// As of open().
  [[nodiscard]] std::uint64_t end_position() const { return end_position_; }
  [[nodiscard]] client::Client& client() { return client_; }

 private:
  [[nodiscard]] client::Result<client::HttpResponse> read_linearizably(std::string_view from);
  void confirm_idle(MirrorBatch& batch);
  void add_event(const client::ReceivedEvent& event, std::string_view target_epoch, MirrorBatch& batch) const;
  void add_gap(const client::Gap& gap, MirrorBatch& batch) const;
  void add_retractions(MirrorBatch& batch);
  void add_step(MirrorBatch::Step step, MirrorBatch& batch) const;

  client::Client client_;
  MirrorRules rules_;
  PartitionCounts kept_partitions_;
  std::string from_;
  std::optional<client::Subscription> subscription_;
  std::vector<client::Retracted> retracted_;  // since the last notice
  std::uint64_t end_position_ = 0;            // as of open()
  bool is_caught_up_ = false;
};

}  // namespace weir::cli
