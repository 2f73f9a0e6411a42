#include "tests/sim/history.hpp"

#include <array>
#include <cstdio>
#include <utility>

namespace weir::sim {
namespace {

using Field = std::pair<const char*, std::uint64_t Coverage::*>;

constexpr std::array kFields{Field{"elections", &Coverage::elections},
                             Field{"truncations", &Coverage::truncations},
                             Field{"crashes", &Coverage::crashes},
                             Field{"crashes of leaders", &Coverage::leader_crashes},
                             Field{"short reigns", &Coverage::short_reigns},
                             Field{"torn writes", &Coverage::torn_writes},
                             Field{"partitions", &Coverage::partitions},
                             Field{"isolated leaders", &Coverage::isolated_leaders},
                             Field{"bridges", &Coverage::bridges},
                             Field{"one-way cuts", &Coverage::one_way_cuts},
                             Field{"messages lost", &Coverage::messages_lost},
                             Field{"messages doubled", &Coverage::messages_doubled},
                             Field{"messages overtaken", &Coverage::messages_overtaken},
                             Field{"checkpoints", &Coverage::checkpoints},
                             Field{"ids moved", &Coverage::id_moves},
                             Field{"failed moves", &Coverage::failed_id_moves},
                             Field{"ids found in runs", &Coverage::ids_in_runs},
                             Field{"failed saves", &Coverage::failed_saves},
                             Field{"log drops", &Coverage::log_drops},
                             Field{"snapshot pieces", &Coverage::snapshot_pieces},
                             Field{"snapshots refused", &Coverage::snapshots_refused},
                             Field{"snapshots installed", &Coverage::snapshots_installed},
                             Field{"crashes in snapshots", &Coverage::snapshot_crashes},
                             Field{"starts from checkpoints", &Coverage::starts_from_checkpoints},
                             Field{"digests compared", &Coverage::digests_compared},
                             Field{"adds", &Coverage::adds},
                             Field{"promotes", &Coverage::promotes},
                             Field{"removals", &Coverage::removals},
                             Field{"leaders removed", &Coverage::leader_removals},
                             Field{"refused changes", &Coverage::refused_changes},
                             Field{"transfers", &Coverage::transfers},
                             Field{"configurations cut off", &Coverage::configs_cut_off},
                             Field{"wipes", &Coverage::wipes},
                             Field{"calls of images beside their members", &Coverage::duplicate_calls},
                             Field{"older images at followers", &Coverage::older_images},
                             Field{"upgrades", &Coverage::upgrades},
                             Field{"readmissions", &Coverage::readmissions},
                             Field{"drains", &Coverage::drains},
                             Field{"pauses", &Coverage::pauses},
                             Field{"stalls", &Coverage::stalls},
                             Field{"full disks", &Coverage::full_disks},
                             Field{"disks that have filled up", &Coverage::filled_disks},
                             Field{"full disks that were emptied", &Coverage::emptied_disks},
                             Field{"disk errors", &Coverage::disk_errors},
                             Field{"clock jumps", &Coverage::clock_jumps},
                             Field{"stored", &Coverage::stored},
                             Field{"duplicates", &Coverage::duplicates},
                             Field{"ids that outlived their events", &Coverage::outlived},
                             Field{"unknown outcomes", &Coverage::unknown_outcomes},
                             Field{"refusals", &Coverage::refusals},
                             Field{"id reuses", &Coverage::id_reuses},
                             Field{"failed expectations", &Coverage::failed_expectations},
                             Field{"claims", &Coverage::claims},
                             Field{"claims with a lease", &Coverage::id_leases},
                             Field{"releases of ids", &Coverage::id_releases},
                             Field{"events read", &Coverage::events_read},
                             Field{"floors raised", &Coverage::floors_raised},
                             Field{"gaps told", &Coverage::gaps_told},
                             Field{"reader moves", &Coverage::reader_moves},
                             Field{"linear look-ups", &Coverage::linear_lookups},
                             Field{"linear reads", &Coverage::linear_reads},
                             Field{"leases", &Coverage::leases},
                             Field{"leases in order", &Coverage::ordered_leases},
                             Field{"leases of several lanes", &Coverage::leases_of_lanes},
                             Field{"repeated claims", &Coverage::repeated_claims},
                             Field{"seeks of groups", &Coverage::group_seeks},
                             Field{"groups declared again", &Coverage::group_declarations},
                             Field{"results of workers", &Coverage::results},
                             Field{"leases lost", &Coverage::leases_lost},
                             Field{"commits", &Coverage::commits},
                             Field{"renewals", &Coverage::renewals},
                             Field{"nacks", &Coverage::nacks},
                             Field{"dead letters", &Coverage::dead_letters},
                             Field{"delayed events", &Coverage::delayed_events},
                             Field{"retries of delayed events", &Coverage::delayed_duplicates},
                             Field{"cancelled events", &Coverage::cancellations},
                             Field{"moved envelopes", &Coverage::moved_envelopes},
                             Field{"entries with tokens", &Coverage::token_entries},
                             Field{"cuts", &Coverage::cuts},
                             Field{"merges", &Coverage::merges},
                             Field{"drops", &Coverage::drops},
                             Field{"erasures", &Coverage::erasures},
                             Field{"merges of packs that are not built", &Coverage::merges_of_unbuilt},
                             Field{"crashes while building", &Coverage::build_crashes},
                             Field{"packs without room", &Coverage::failed_builds},
                             Field{"snapshots with packs", &Coverage::snapshots_with_packs},
                             Field{"look-ups of apply in packs", &Coverage::pack_lookups},
                             Field{"duplicates of packed events", &Coverage::packed_duplicates},
                             Field{"claims of packed ids", &Coverage::packed_claims},
                             Field{"repeats of packed batch keys", &Coverage::packed_keys},
                             Field{"batch keys that two tenants use", &Coverage::shared_keys},
                             Field{"batches retried with another token", &Coverage::keys_of_other_tokens},
                             Field{"floors in packs", &Coverage::packed_floors},
                             Field{"reads that start in packs", &Coverage::packed_seeks},
                             Field{"groups that start in packs", &Coverage::packed_starts},
                             Field{"lags in packs", &Coverage::packed_lags},
                             Field{"dead letters from packs", &Coverage::packed_dead_letters},
                             Field{"delayed events from packs", &Coverage::packed_envelopes},
                             Field{"topics removed", &Coverage::topic_removals},
                             Field{"closed topics", &Coverage::closed_topics},
                             Field{"writes to closed topics", &Coverage::closed_refusals},
                             Field{"expired topics", &Coverage::expired_topics},
                             Field{"expiries that a write overtook", &Coverage::overtaken_expiries},
                             Field{"forgotten topics", &Coverage::forgotten_topics},
                             Field{"names used again while in packs", &Coverage::reused_packed_names},
                             Field{"expired keys", &Coverage::expired_keys},
                             Field{"tombstones that a write overtook", &Coverage::overtaken_tombstones},
                             Field{"replaced delayed events", &Coverage::replaced_events},
                             Field{"retries of replaced events", &Coverage::replaced_duplicates},
                             Field{"retries of batches with delays", &Coverage::delayed_batch_retries},
                             Field{"failed conditions on topics", &Coverage::failed_conditions},
                             Field{"pages read backward", &Coverage::backward_pages},
                             Field{"damaged packs", &Coverage::damaged_packs},
                             Field{"packs repaired", &Coverage::repaired_packs},
                             Field{"purges", &Coverage::purges},
                             Field{"compacted", &Coverage::compacted},
                             Field{"values deleted from other partitions", &Coverage::moved_values},
                             Field{"lost tombstones", &Coverage::lost_tombstones},
                             Field{"recounts", &Coverage::recounts},
                             Field{"events erased from closed topics", &Coverage::erased_events},
                             Field{"erased keys", &Coverage::erased_keys},
                             Field{"tombstone gaps", &Coverage::tombstone_gaps},
                             Field{"tables compared", &Coverage::tables_compared},
                             Field{"floors within entries", &Coverage::inner_floors},
                             Field{"withdrawn events", &Coverage::withdrawn_events},
                             Field{"withdrawals from compacted topics", &Coverage::withdrawn_replaced},
                             Field{"withdrawals from packs", &Coverage::packed_withdrawals},
                             Field{"withdrawn events that merges left out", &Coverage::withdrawn_from_packs},
                             Field{"duplicates of erased events", &Coverage::withdrawn_duplicates},
                             Field{"withdrawals that compaction overtook", &Coverage::overtaken_withdrawals},
                             Field{"removals by a filter", &Coverage::withdrawn_keys},
                             Field{"withdrawn dead letters and replays", &Coverage::withdrawn_letters},
                             Field{"withdrawn delayed events", &Coverage::withdrawn_delayed},
                             Field{"timers that passed to an earlier event", &Coverage::inherited_timers},
                             Field{"latest events that were kept", &Coverage::latest_of_key},
                             Field{"states that fell back to an earlier event", &Coverage::restored_values},
                             Field{"events that a reader was told to drop", &Coverage::retractions_followed},
                             Field{"packs stored in the bucket", &Coverage::stored_packs},
                             Field{"evictions", &Coverage::evictions},
                             Field{"fetches of evicted blocks", &Coverage::fetches},
                             Field{"reads without the bucket", &Coverage::failed_fetches},
                             Field{"outages of the bucket", &Coverage::bucket_outages},
                             Field{"faults of requests", &Coverage::bucket_faults},
                             Field{"crashes in transfers", &Coverage::transfer_crashes},
                             Field{"lost objects", &Coverage::lost_objects},
                             Field{"losses for good", &Coverage::vanished_objects},
                             Field{"swapped buckets", &Coverage::swapped_buckets},
                             Field{"restores after losses", &Coverage::restores_after_losses},
                             Field{"objects repaired", &Coverage::repaired_objects},
                             Field{"states in the bucket", &Coverage::archived_states},
                             Field{"objects deleted", &Coverage::swept_objects},
                             Field{"restores", &Coverage::restores},
                             Field{"events in later partitions", &Coverage::partitioned_events},
                             Field{"events in chosen partitions", &Coverage::placed_events},
                             Field{"misplaced requests", &Coverage::misplaced_requests},
                             Field{"truncated partitions", &Coverage::truncated_partitions},
                             Field{"record batches", &Coverage::record_batches},
                             Field{"retries of record batches", &Coverage::repeated_batches},
                             Field{"record batches out of order", &Coverage::batches_out_of_order},
                             Field{"batches of old epochs", &Coverage::old_epochs},
                             Field{"forgotten producers", &Coverage::forgotten_producers},
                             Field{"forgotten producers that resume", &Coverage::resumed_producers},
                             Field{"rebalances", &Coverage::rebalances},
                             Field{"returns of static members", &Coverage::static_returns},
                             Field{"commits of offsets", &Coverage::offset_commits},
                             Field{"fenced commits", &Coverage::fenced_commits},
                             Field{"committed transactions", &Coverage::committed_transactions},
                             Field{"aborted transactions", &Coverage::aborted_transactions},
                             Field{"transactions that timed out", &Coverage::overdue_transactions},
                             Field{"transactions that an operator aborted", &Coverage::cancelled_transactions},
                             Field{"requests of zombies", &Coverage::fenced_transactions},
                             Field{"pieces of transactions", &Coverage::transaction_pieces},
                             Field{"late batches", &Coverage::late_batches},
                             Field{"other late requests", &Coverage::late_changes},
                             Field{"staged batches moved", &Coverage::moved_batches},
                             Field{"staged batches from packs", &Coverage::packed_batches},
                             Field{"staged batches of removed topics", &Coverage::dropped_batches},
                             Field{"staged duplicates", &Coverage::staged_duplicates},
                             Field{"staged offsets that a commit overtook", &Coverage::overtaken_offsets}};

}  // namespace

Coverage& Coverage::operator+=(const Coverage& other) {
  for (const auto& [name, field] : kFields) { this->*field += other.*field; }
  return *this;
}

std::string Coverage::text() const {
  std::string text;
  for (const auto& [name, field] : kFields) {
    text += (text.empty() ? "" : ", ") + std::string(name) + " " + std::to_string(this->*field);
  }
  return text;
}

std::string Coverage::missing() const {
  for (const auto& [name, field] : kFields) {
    if (this->*field == 0) { return name; }
  }
  return {};
}

/// FNV-1a over whole words, with a shift so that high bits count too.
void History::mix(std::uint64_t word) {
  hash_ = (hash_ ^ word) * 0x100000001b3U;
  hash_ ^= hash_ >> 29U;
}

void History::note(std::string_view kind, std::uint64_t a, std::uint64_t b, std::uint64_t c, std::uint64_t d) {
  mix(timeline_.now_us());
  for (const char letter : kind) { mix(static_cast<unsigned char>(letter)); }
  for (const std::uint64_t word : {a, b, c, d}) { mix(word); }
}

void History::print(const std::string& text) const {
  const auto now = static_cast<double>(timeline_.now_us()) / static_cast<double>(kSecond);
  std::printf("%10.6f %s\n", now, text.c_str());
}

}  // namespace weir::sim
