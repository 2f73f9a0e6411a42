// The history of a run: a hash that is the same for the same seed, lines for people, and coverage. Values and printing;
// one thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "tests/sim/timeline.hpp"

namespace weir::sim {

/// Counts events that runs must cover. A new feature gets its counter here (and its row in history.cpp) together with
/// whatever provokes it.
struct Coverage {
  std::uint64_t elections = 0;
  std::uint64_t truncations = 0;
  std::uint64_t crashes = 0;
  std::uint64_t leader_crashes = 0;
  std::uint64_t short_reigns = 0;
  std::uint64_t torn_writes = 0;
  std::uint64_t partitions = 0;
  std::uint64_t isolated_leaders = 0;
  std::uint64_t bridges = 0;
  std::uint64_t one_way_cuts = 0;
  std::uint64_t messages_lost = 0;
  std::uint64_t messages_doubled = 0;
  std::uint64_t messages_overtaken = 0;
  std::uint64_t checkpoints = 0;
  std::uint64_t id_moves = 0;
  std::uint64_t failed_id_moves = 0;
  std::uint64_t ids_in_runs = 0;  ///< ids found in runs
  std::uint64_t failed_saves = 0;
  std::uint64_t log_drops = 0;
  std::uint64_t snapshot_pieces = 0;
  std::uint64_t snapshots_refused = 0;
  std::uint64_t snapshots_installed = 0;
  std::uint64_t snapshot_crashes = 0;
  std::uint64_t starts_from_checkpoints = 0;
  std::uint64_t digests_compared = 0;
  std::uint64_t adds = 0;
  std::uint64_t promotes = 0;
  std::uint64_t removals = 0;
  std::uint64_t leader_removals = 0;
  std::uint64_t refused_changes = 0;
  std::uint64_t transfers = 0;
  std::uint64_t configs_cut_off = 0;
  std::uint64_t wipes = 0;
  std::uint64_t duplicate_calls = 0;
  std::uint64_t older_images = 0;
  std::uint64_t upgrades = 0;  ///< of single nodes; others may still run the previous release
  std::uint64_t readmissions = 0;
  std::uint64_t drains = 0;
  std::uint64_t pauses = 0;
  std::uint64_t stalls = 0;
  std::uint64_t full_disks = 0;
  std::uint64_t filled_disks = 0;
  std::uint64_t emptied_disks = 0;
  std::uint64_t disk_errors = 0;
  std::uint64_t clock_jumps = 0;
  std::uint64_t stored = 0;
  std::uint64_t duplicates = 0;
  std::uint64_t outlived = 0;  ///< of these, ids that were known although their event was gone
  std::uint64_t unknown_outcomes = 0;
  std::uint64_t refusals = 0;
  std::uint64_t id_reuses = 0;
  std::uint64_t failed_expectations = 0;
  std::uint64_t claims = 0;
  std::uint64_t id_leases = 0;  ///< claims of ids that were told when they end
  std::uint64_t id_releases = 0;
  std::uint64_t events_read = 0;
  std::uint64_t floors_raised = 0;
  std::uint64_t gaps_told = 0;
  std::uint64_t reader_moves = 0;
  std::uint64_t linear_lookups = 0;
  std::uint64_t linear_reads = 0;
  std::uint64_t leases = 0;
  std::uint64_t ordered_leases = 0;
  std::uint64_t leases_of_lanes = 0;
  std::uint64_t repeated_claims = 0;  ///< that got the same lease again
  std::uint64_t group_seeks = 0;
  std::uint64_t group_declarations = 0;
  std::uint64_t results = 0;
  std::uint64_t leases_lost = 0;
  std::uint64_t commits = 0;
  std::uint64_t renewals = 0;
  std::uint64_t nacks = 0;
  std::uint64_t dead_letters = 0;
  std::uint64_t delayed_events = 0;  ///< that were delivered
  std::uint64_t delayed_duplicates = 0;
  std::uint64_t cancellations = 0;
  std::uint64_t moved_envelopes = 0;
  std::uint64_t token_entries = 0;
  std::uint64_t cuts = 0;
  std::uint64_t merges = 0;
  std::uint64_t drops = 0;
  std::uint64_t erasures = 0;
  std::uint64_t merges_of_unbuilt = 0;
  std::uint64_t build_crashes = 0;
  std::uint64_t failed_builds = 0;
  std::uint64_t snapshots_with_packs = 0;
  std::uint64_t pack_lookups = 0;
  std::uint64_t packed_duplicates = 0;
  std::uint64_t packed_claims = 0;
  std::uint64_t packed_keys = 0;
  std::uint64_t shared_keys = 0;
  std::uint64_t keys_of_other_tokens = 0;
  std::uint64_t packed_floors = 0;
  std::uint64_t packed_seeks = 0;
  std::uint64_t packed_starts = 0;
  std::uint64_t packed_lags = 0;
  std::uint64_t packed_dead_letters = 0;
  std::uint64_t packed_envelopes = 0;
  std::uint64_t topic_removals = 0;
  std::uint64_t closed_topics = 0;
  std::uint64_t closed_refusals = 0;
  std::uint64_t expired_topics = 0;
  std::uint64_t overtaken_expiries = 0;
  std::uint64_t forgotten_topics = 0;
  std::uint64_t reused_packed_names = 0;
  std::uint64_t expired_keys = 0;
  std::uint64_t overtaken_tombstones = 0;
  std::uint64_t replaced_events = 0;
  std::uint64_t replaced_duplicates = 0;
  std::uint64_t delayed_batch_retries = 0;  ///< that their keys have recognised
  std::uint64_t failed_conditions = 0;      ///< of changes of topics
  std::uint64_t backward_pages = 0;
  std::uint64_t damaged_packs = 0;
  std::uint64_t repaired_packs = 0;
  std::uint64_t purges = 0;
  std::uint64_t compacted = 0;     ///< events
  std::uint64_t moved_values = 0;  ///< that a tombstone in another partition has removed
  std::uint64_t lost_tombstones = 0;
  std::uint64_t tombstone_gaps = 0;
  std::uint64_t tables_compared = 0;
  std::uint64_t recounts = 0;
  std::uint64_t erased_events = 0;  ///< of closed topics
  std::uint64_t erased_keys = 0;    ///< that a saved state was searched for
  std::uint64_t inner_floors = 0;
  std::uint64_t withdrawn_events = 0;
  std::uint64_t withdrawn_replaced = 0;
  std::uint64_t packed_withdrawals = 0;
  std::uint64_t withdrawn_from_packs = 0;
  std::uint64_t withdrawn_duplicates = 0;
  std::uint64_t overtaken_withdrawals = 0;
  std::uint64_t withdrawn_keys = 0;
  std::uint64_t withdrawn_letters = 0;
  std::uint64_t withdrawn_delayed = 0;
  std::uint64_t inherited_timers = 0;
  std::uint64_t latest_of_key = 0;
  std::uint64_t restored_values = 0;
  std::uint64_t retractions_followed = 0;
  std::uint64_t stored_packs = 0;
  std::uint64_t evictions = 0;
  std::uint64_t fetches = 0;
  std::uint64_t failed_fetches = 0;
  std::uint64_t bucket_outages = 0;
  std::uint64_t bucket_faults = 0;
  std::uint64_t transfer_crashes = 0;
  std::uint64_t lost_objects = 0;
  std::uint64_t vanished_objects = 0;
  std::uint64_t swapped_buckets = 0;
  std::uint64_t restores_after_losses = 0;
  std::uint64_t repaired_objects = 0;
  std::uint64_t archived_states = 0;
  std::uint64_t swept_objects = 0;
  std::uint64_t restores = 0;
  std::uint64_t partitioned_events = 0;
  std::uint64_t placed_events = 0;
  std::uint64_t misplaced_requests = 0;
  std::uint64_t truncated_partitions = 0;
  std::uint64_t record_batches = 0;
  std::uint64_t repeated_batches = 0;
  std::uint64_t batches_out_of_order = 0;
  std::uint64_t old_epochs = 0;
  std::uint64_t forgotten_producers = 0;
  std::uint64_t resumed_producers = 0;
  std::uint64_t rebalances = 0;
  std::uint64_t static_returns = 0;
  std::uint64_t offset_commits = 0;
  std::uint64_t fenced_commits = 0;
  std::uint64_t committed_transactions = 0;
  std::uint64_t aborted_transactions = 0;
  std::uint64_t overdue_transactions = 0;
  std::uint64_t cancelled_transactions = 0;
  std::uint64_t fenced_transactions = 0;
  std::uint64_t transaction_pieces = 0;
  std::uint64_t late_batches = 0;
  std::uint64_t late_changes = 0;
  std::uint64_t moved_batches = 0;
  std::uint64_t packed_batches = 0;
  std::uint64_t dropped_batches = 0;
  std::uint64_t staged_duplicates = 0;
  std::uint64_t overtaken_offsets = 0;

  Coverage& operator+=(const Coverage& other);
  /// "elections 12, truncations 3, ...".
  [[nodiscard]] std::string text() const;
  /// Returns the name of a counter that is still 0; empty if none is.
  [[nodiscard]] std::string missing() const;
};

enum class Verbosity : std::uint8_t { quiet = 1, lines = 2 };

class History {
 public:
  History(const Timeline& timeline, Verbosity verbosity) : timeline_(timeline), verbosity_(verbosity) {}

  /// Adds an event to the hash, with the time: its kind, and numbers that tell it from others.
  void note(std::string_view kind, std::uint64_t a = 0, std::uint64_t b = 0, std::uint64_t c = 0, std::uint64_t d = 0);
  /// Prints a line for people; `text` is a function, so that quiet runs do not pay for it.
  template <class Text>
  void say(const Text& text) {
    if (verbosity_ == Verbosity::lines) { print(text()); }
  }
  [[nodiscard]] std::uint64_t hash() const { return hash_; }

  Coverage coverage;

 private:
  void mix(std::uint64_t word);
  void print(const std::string& text) const;

  const Timeline& timeline_;
  Verbosity verbosity_;
  std::uint64_t hash_ = 0xcbf29ce484222325U;
};

}  // namespace weir::sim
