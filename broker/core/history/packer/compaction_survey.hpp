// Finds the packed events of compacted topics that a later one replaces, and the tombstones whose time is over
// (docs/design/state.md#compaction). Only the leader does this: its merges name the events that go.
// One thread at a time, never the core strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/history/packer/key_scan.hpp"
#include "broker/core/history/packer/pack_survey.hpp"
#include "broker/core/history/packer/usage_recount.hpp"
#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/state/query/retention.hpp"

namespace weir::broker {

/// By topic and log time: until then, its tombstones from this position on stay. A reader may have just read a value
/// that one of them deletes.
using TombstoneWaits = std::map<std::pair<std::string, std::uint64_t>, Position>;

/// What a survey goes by, besides the settings. No pointer is null.
struct CompactionTerms {
  std::shared_ptr<const KafkaConfigTable> configs;
  std::shared_ptr<const TombstoneWaits> waits;      ///< as the last survey has left them
  std::vector<std::string> held = {};               ///< the topics whose retention waits (RetentionWatch::take_held)
  std::set<std::string, std::less<>> pressed = {};  ///< those that must lose all that is replaced, as a quota is full
  std::set<ErasedKey::Key> erased = {};
  wire::PositionSet removed = {};  ///< RemovedEvents
  std::vector<TimeLeap> leaps = {};
};

struct CompactionResult {
  /// Merges of one pack each. They must enter the log in this order, so that no event outlives one that deletes it.
  SurveyResult survey;
  bool is_complete = true;            ///< false: there was more than one survey can name
  bool has_left_out = false;          ///< events of compacted topics; one of them may need any tombstone, so all stay
  std::uint64_t due_ms = UINT64_MAX;  ///< the log time at which the events that stay are worth another survey
  TombstoneWaits waits;
  TopicPositions cleared;  ///< for each of CompactionTerms::held: see RetentionWatch::cleared
};

class CompactionSurvey {
 public:
  /// `left_out`: the numbers of packs that it must not read or change. Requires the inputs of all unbuilt merges there.
  CompactionSurvey(ShelfPtr shelf, std::set<std::uint64_t> left_out, RuleCopy rules, CompactionTerms terms,
                   const PackLimits& limits, Rewrite rewrite, std::uint64_t now_ms);

  /// Looks at one pack. Empty: there are more.
  [[nodiscard]] std::optional<PackResult<CompactionResult>> step();

 private:
  /// What one pack could lose.
  struct Finding {
    wire::PositionSet replaced;
    wire::PositionSet
        cleaned;  ///< only in a cleaning round: expired tombstones, and values that another series deletes
    std::map<std::string, Position, std::less<>> last_expired;  ///< by partition
    std::uint64_t weight = 0;                                   ///< of all its events of compacted topics
    std::uint64_t replaced_weight = 0;
    std::uint64_t overdue_ms = UINT64_MAX;  ///< from then on, it must lose what is replaced, however little
    bool has_deleted = false;               ///< an event of a key that was deleted later
    UsageRecount::Bytes replaced_usage;
    UsageRecount::Bytes cleaned_usage;
  };

  void begin();
  void begin_pass();
  [[nodiscard]] bool is_surveyed(const OpenPack::Slice& slice) const;
  /// The events of compacted topics that this pass is about, newest first. Removed ones, and those of erased keys, go
  /// into `finding`.
  [[nodiscard]] PackResult<std::vector<KeyScan::Event>> events_of(const BuiltPack& pack, Finding& finding);
  /// The same for a slice. Appends the positions of the latter to `erased`.
  void meet(const OpenPack::Slice& slice, std::span<const OpenPack::Event> events, std::vector<KeyScan::Event>& met,
            std::vector<Position>& erased, Finding& finding);
  /// Whether `age_ms` have passed since this log time, by the guarded age.
  [[nodiscard]] bool has_passed(std::uint64_t age_ms, std::uint64_t since_ms) const;
  /// Whether the event is younger than its topic's minimum lag. Then it neither goes nor replaces anything.
  [[nodiscard]] bool is_young(const OpenPack::Event& event, const KafkaConfigs& configs);
  void take(const std::vector<KeyScan::Event>& events, std::size_t pack, Finding& finding);
  /// Whether retention waits for this topic. It may then not pass the pack that is being read.
  bool keeps_held(std::string_view topic);
  void end_pass();
  /// The values that it deletes go now or soon, and its time counts from then.
  void wait_for_readers(const KeyScan::Event& tombstone);
  /// Requires a tombstone without older values. True: it goes if this is a cleaning round.
  [[nodiscard]] bool expires(const KeyScan::Tombstone& tombstone);
  [[nodiscard]] std::uint64_t kept_ms(const KeyScan::Event& tombstone) const;
  /// Begins again, with twice as many passes over the packs.
  void divide_keys();
  /// Gives up the newest packs until the findings are within their bound.
  void limit_findings();
  void decide();

  ShelfPtr shelf_;
  std::set<std::uint64_t> left_out_;
  std::optional<RuleCopy> copy_;
  std::unique_ptr<const PackRules> rules_;  ///< made of copy_ by the first step
  CompactionTerms terms_;
  PackLimits limits_;
  Rewrite rewrite_;
  std::uint64_t now_ms_;

  /// Each pass goes from the newest pack to the oldest, with those keys whose hash belongs to it.
  std::size_t passes_ = 1;
  std::size_t pass_ = 0;
  std::size_t packs_left_ = 0;  ///< in this pass
  KeyScan keys_;
  UsageRecount usage_;

  std::vector<Finding> findings_;             ///< of the oldest packs
  std::uint64_t cleaning_ms_ = UINT64_MAX;    ///< when a cleaning round is due
  std::uint64_t next_round_ms_ = UINT64_MAX;  ///< the same, once there has been one now
  /// A tombstone behind this position may have an older value left after a cleaning round, so readers need it.
  Position cleanable_to_{kNumberLimit};
  CompactionResult result_;
};

}  // namespace weir::broker
