// The replicated state for all who only read it: its tables, and how far the log is applied. Only StateMachine changes
// it. Questions that concern several tables have classes of their own in this directory.
// Runs on the core strand.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/state/tables/built_history.hpp"
#include "broker/core/state/tables/tables.hpp"

namespace weir::broker {

class StateView {
 public:
  [[nodiscard]] const Tables& tables() const { return tables_; }
  [[nodiscard]] const Topics& topics() const { return tables_.topics; }
  [[nodiscard]] const EventIndex& events() const { return tables_.topics.events(); }
  [[nodiscard]] const KnownIds& ids() const { return tables_.ids; }
  [[nodiscard]] const LeasedIds& leased_ids() const { return tables_.leased_ids; }
  [[nodiscard]] const Groups& groups() const { return tables_.groups; }
  [[nodiscard]] const Schedule& schedule() const { return tables_.schedule; }
  [[nodiscard]] const Tokens& tokens() const { return tables_.tokens; }
  [[nodiscard]] const RevokedSubjects& revoked() const { return tables_.revocations.index().subjects; }
  [[nodiscard]] const Senders& senders() const { return tables_.senders; }
  [[nodiscard]] const KafkaState& kafka() const { return tables_.kafka; }
  [[nodiscard]] const PackTable& packs() const { return tables_.packs; }
  [[nodiscard]] const UploadBound& upload_bound() const { return tables_.upload_bound; }

  /// The lease under which this id is claimed at the moment; null if there is none. `hash` is that of topic, source and
  /// id.
  [[nodiscard]] const IdLease* lease_on(storage::IdHash hash, std::string_view topic, const EventId& id) const {
    const IdLease* lease = leased_ids().empty() ? nullptr : leased_ids().find(hash, topic, id);
    return lease == nullptr || time_ms_ > lease->expires_ms || !topics().remembers_ids(topic) ? nullptr : lease;
  }

  // --- how far the log is applied. During StateMachine::go_on(), these values already include the current entry.
  /// An entry is applied in part.
  [[nodiscard]] bool is_applying() const { return is_applying_; }
  [[nodiscard]] raft::Index applied_index() const { return applied_index_; }
  [[nodiscard]] Position last_position() const { return events().last_position(); }
  /// Log time of the last entry that carried one. Never falls.
  [[nodiscard]] std::uint64_t time_ms() const { return time_ms_; }
  [[nodiscard]] Groups::Now now() const {
    return {.time_ms = time_ms_, .last_position = last_position(), .level = level()};
  }
  /// The feature level in force. Apply asks here for rules that came with a level (wire/level.hpp).
  [[nodiscard]] wire::Level level() const { return tables_.levels.level(); }
  [[nodiscard]] std::optional<raft::Index> level_since(wire::Level level) const { return tables_.levels.since(level); }

  /// Null while the level is too low for the log to have them.
  [[nodiscard]] const LeapTable* logged_leaps() const {
    return level() >= wire::Level::guarded_rows ? &tables_.leaps : nullptr;
  }
  /// For what apply ends by age.
  [[nodiscard]] std::vector<TimeLeap> leaps() const { return tables_.leaps.as_of(time_ms_); }

  /// Whether all members agree on the entry of each loss, so that a cursor can name one.
  [[nodiscard]] bool dates_losses() const { return level() >= wire::Level::dated_losses; }

  /// The entry that created the topic, which tells it from a forgotten one of the same name. 0 if there is none, or if
  /// that was below Level::incarnations.
  [[nodiscard]] raft::Index incarnation(std::string_view topic) const {
    const auto since = level_since(wire::Level::incarnations);
    const auto known = since ? topics().find(topic) : std::nullopt;
    return known && topics()[*known].created_at >= *since ? topics()[*known].created_at : raft::Index{};
  }

  // --- what retention left
  /// No event and no claim before this entry is retained, in the log or in a pack.
  [[nodiscard]] raft::Index first_index() const { return first_index_; }
  /// No event up to here is retained.
  [[nodiscard]] Position removed_to() const { return removed_to_; }
  /// Where the next cut begins.
  [[nodiscard]] raft::Index first_uncut() const { return std::max(first_index_, packs().packed_to().next()); }
  [[nodiscard]] Horizon horizon() const {
    return {.time_ms = time_ms_,
            .claims_before = ids().claims_before(),
            .claims_before_ms = ids().claims_before_ms(),
            .leaps = leaps(),
            .aged_before_ms = topics().aged_before_ms()};
  }
  /// Whether something of this entry is retained. Such an entry is never hollow.
  [[nodiscard]] bool retains(raft::Index index) const {
    if (ids().has_claims(index)) { return true; }
    const auto row = events().find(index);
    return row && topics().keeps(*row);
  }

  // --- what differs among members
  [[nodiscard]] const BuiltHistory& built() const { return *built_; }
  /// This node does not need the log before this entry. The event index has all rows from here on.
  [[nodiscard]] raft::Index first_needed() const { return std::max(first_index_, built_->last_index().next()); }

 protected:
  explicit StateView(std::unique_ptr<BuiltHistory> built) : built_(std::move(built)) {}
  ~StateView() = default;
  StateView(StateView&&) noexcept = default;
  StateView& operator=(StateView&&) noexcept = default;

  Tables tables_;
  std::unique_ptr<BuiltHistory> built_;
  raft::Index applied_index_;
  std::uint64_t time_ms_ = 0;
  raft::Index first_index_{1};
  Position removed_to_;
  bool is_applying_ = false;
};

}  // namespace weir::broker
