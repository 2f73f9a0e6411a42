// Feature levels: no member uses a feature before all members know it (wire/README.md, "Levels").
// Values only: no thread rule.
//
// A node states in its Hello which level it knows. Once all members know a higher level than the cluster's, the leader
// writes it into the log. From that LEVEL entry on, its commands, fields and rules apply to all entries, proposed or
// applied. A feature names its level here and checks `level() >= Level::my_feature` in both places.
#pragma once

#include <cstdint>
#include <string>

namespace weir::wire {

/// Numbers are on the wire and in the log: never re-used. Features that are released together share a number.
enum class Level : std::uint16_t {
  first = 1,            ///< the first release, which states no level
  request_numbers = 2,  ///< entries say which request brought an event (PublishEntry::request_number)
  normal_content = 2,   ///< an id may be repeated with another spelling of its content (normal_content_digest)
  plus_is_blank = 2,    ///< `?id=a+b` means "a b" (Node::is_spelt_with_plus)
  tokens = 3,           ///< TOKEN entries, and tokens in the saved state
  deliveries = 4,       ///< groups renew leases, take events back, count deliveries and have dead letters
  owned_ids = 4,        ///< ids are claimed by an owner, for a while or for good, and released
  sender_settings = 4,  ///< topics say how requests of other programs are read
  uncounted_nack = 5,   ///< a nack may give events back without counting their delivery
  packs = 5,            ///< PACK entries; floors say what they remove; a window for ids never brings ids back
  dispatch = 5,         ///< the leader hands out claims; groups keep an order, and replay their dead letters
  schedule = 5,         ///< delayed events
  token_room = 5,       ///< expired tokens make room for new ones
  url_tokens = 5,       ///< a stored token may be allowed in URLs
  wide_names = 5,       ///< names of topics in any script, and longer levels
  topic_defaults = 5,   ///< settings for all topics that match a pattern
  compaction = 5,       ///< the setting `compact`; PACK entries remove single events
  webhooks = 5,         ///< SenderFlag, ids from forms, and events whose id may be stored with other content
  kafka = 5,            ///< KAFKA entries, batches of producers, and partitions
  erased_reasons = 6,   ///< an erasure also removes the reasons of nacks that may quote a removed event
  dated_losses = 6,     ///< removals and groups record their entry, and cursors carry one (KnownLosses::as_of)
  saved_state_10 = 6,   ///< the saved state has version 10
  empty_keys = 6,       ///< a compacted topic takes records whose key is empty
  retained_ids = 6,     ///< Setting::Kind::retained
  topic_configs = 6,    ///< TopicChange::kafka_configs, and KafkaChange::partitions
  backlog_reports = 6,  ///< members tell each other how far their packing is behind
  resync = 6,           ///< a member without room to follow may give up its data (Resync)
  kafka_commits = 6,    ///< commits of any number, with leader epoch and time; they go with their topic
  standby = 6,          ///< events whose client has chosen their partition (PublishEntry::placed_event)
  upload_bound = 6,     ///< PackAction::archive
  producer_resume = 6,  ///< a Kafka producer that may have been forgotten continues with any sequence number
  large_batches = 6,    ///< a record batch has up to kRecordBatchEventsMax events
  key_deletes = 6,      ///< the table KeyDeletes
  copied_ids = 6,       ///< fetches mark ids with `weir-copy`; the setting `copied_ids`
  marks = 6,            ///< events close their topics, have a time to live, or replace a delayed event
  expiry = 6,           ///< the setting `expire`; topics are forgotten, and record where they were created
  quotas = 6,           ///< TopicChange::quota
  self_publish = 6,     ///< Verb::publish_self, and the rates of stored tokens
  many_groups = 6,      ///< up to 10,000 groups; an operator retries, dead-letters or skips a waiting event
  transactions = 6,     ///< Kafka's transactions, and Verb::transaction
  member_checks = 7,    ///< the frame MemberCheck: probes, and the leader's reports of what members have acknowledged
  revocations = 7,      ///< revocations of JWTs, Verb::revoke, and version 11 of the saved state
  whole_transactions = 7,  ///< a transaction reserves its ids, and commits all of its records or none
  outliving_ids = 7,       ///< a `dedup` duration outlives retention
  lifecycle = 7,           ///< what depends on a topic keeps it alive, or survives its expiry
  incarnations = 7,        ///< an ETag tells a topic from a forgotten one of the same name
  stuck_events = 7,        ///< an operator skips an event while a worker holds it for the third time
  deleted_keys = 7,        ///< the table DeletedKeys
  lost_envelopes = 7,      ///< a floor above the envelope of a delayed event or a staged batch drops that
  standby_copies = 7,      ///< requests that a standby stores whatever its ids and quotas say (CopyTerms)
  kept_usage = 7,          ///< quotas count large headers; PackAction::recount
  erased_keys = 7,         ///< TopicAction::erase_key
  escaped_ids = 7,         ///< SenderFlag::escaped_ids
  held_keys = 8,           ///< the frame HoldReport, without which a leader lets held keys expire
  exact_floors = 8,        ///< a floor may lie within an entry; erased keys leave topics that are not compacted
  guarded_rows = 8,        ///< RETAIN entries note leaps of log time, and remove idle rows and ended revocations
  topic_conditions = 8,    ///< TopicChange::expected and must_exist
  refused_commits = 8,     ///< TransactionState::refused
  removed_events = 8,      ///< TopicAction::remove_events
  dated_erasures = 8,      ///< PackEntry::later_removals_ms
  dedup_rule = 8,          ///< a batch's key has a scope and a window; `forever` is the longest duration
  guarded_omissions = 9,   ///< TopicChange::omitted
  dated_lead = 9,          ///< TimeNote::is_ahead
  saved_state_13 = 9,      ///< the saved state has version 13
  span_packs = 9,          ///< packs have version 2
  framed_events = 9,       ///< a PUBLISH entry may carry its bodies in compressed frames
  lasting_ids = 9,         ///< ids, claims and batch keys last for their topic's window, whatever carried them
  declarations = 9,        ///< groups and tokens are declared again and changed, and no declaration seeks
  selected_removals = 9,   ///< a removal takes the filters of a read, and reaches weir's own copies
  retractions = 9,         ///< streams can follow removals
  saved_state_14 = 10,     ///< the saved state has version 14
  named_partitions = 10,   ///< an expectation for a topic with several partitions must name its partition
  whole_usage = 10,        ///< quotas count ids, keys and all headers
  tenant_plans = 10,       ///< a quota for one tenant replaces the one for each tenant
  gaps_by_parent = 10,     ///< forgotten topics are recorded by their parent
  forwarded_bundles = 10,  ///< a Forward may have several requests, each of one event
};

/// The lowest level at which a node serves, proposes and saves checkpoints. Below it, a node only replays the log, by
/// the rules of each entry's own level. Every peer must know it.
inline constexpr Level kLevelServed = Level::saved_state_13;
/// The highest level that this build knows.
inline constexpr Level kLevelKnown = Level::saved_state_14;

[[nodiscard]] inline std::string to_string(Level level) {
  return std::to_string(static_cast<unsigned>(level));
}

}  // namespace weir::wire
