// What each table does when a topic ends (docs/design/state.md#what-depends-on-a-topic).
// Runs on the core strand. Deterministic.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/core/state/apply/reason_erasure.hpp"
#include "broker/core/state/apply/transaction_rules.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "wire/pack_entry.hpp"
#include "wire/retain_entry.hpp"

namespace weir::broker {

/// What the entry that is being applied may change. Work that takes steps is finished before the entry is.
struct EntryScope {
  const StateView& state;
  Tables& tables;
  TransactionRules& transactions;
  ReasonErasure& reasons;
  std::vector<TopicId>& removed;  ///< for Applied
};

/// Whether a table keeps the topic from expiring.
[[nodiscard]] bool is_kept_alive(const Tables& tables, TopicId topic, std::uint64_t now_ms);

/// `last` is the position of the topic's last event.
void follow_closing(const EntryScope& scope, TopicId topic, Position last);
/// Requires a topic that a TOPIC entry has just removed.
void follow_removal(const EntryScope& scope, TopicId topic);
/// Forgets and expires the topics of the entry. The leader has chosen them a moment ago, so each is checked again.
void end_topics(const EntryScope& scope, const wire::RetainEntry& entry);
/// Drops the delayed events and staged batches whose envelopes lie below the floors. Only `weir give-up` and a restore
/// without a lost pack raise those so far.
void drop_lost_envelopes(const EntryScope& scope);
/// For an ERASE entry: what was removed must now leave all tables.
void apply_erasure(const EntryScope& scope, const wire::PackEntry& entry);

/// Removes the dead letters that were replayed to this group. False: there are none.
bool remove_replays(const EntryScope& scope, std::string_view group);

}  // namespace weir::broker
