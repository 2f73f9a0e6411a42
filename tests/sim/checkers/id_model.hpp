// The model's table of ids: which events and claims have them, and from which entry to which each was known. An id is
// forgotten at the entry that passes it, and never comes back. One thread.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "raft/entry.hpp"
#include "tests/sim/checkers/leap_model.hpp"
#include "wire/dedup_entry.hpp"
#include "wire/topic.hpp"

namespace weir::sim {

/// An id that came into the log with an event or a claim, and how long it was known.
struct KnownId {
  std::uint64_t position = 0;          ///< position of the event; 0 = the id was only claimed
  raft::Index since;                   ///< the entry that added it
  std::optional<raft::Index> to = {};  ///< the entry that removed it, or the first one after its lease or its window
  std::uint64_t time_ms = 0;           ///< of an event or a key: when it was stored
  bool is_in_window = false;           ///< retention has removed its event, and left it to its window
  // --- of a claim
  std::string owner = {};
  std::uint64_t expires_ms = 0;  ///< 0 = it has no lease
  bool is_release = false;       ///< it only counts how often the id was released
  // --- of a delayed event that was replaced
  std::optional<std::string> replaced_body = {};
  std::uint64_t due_ms = 0;
};

class IdModel {
 public:
  /// Topic, source and id.
  using Id = std::tuple<std::string, std::string, std::string>;

  // --- changes, all as of the entry that began last
  /// `time_ms` is the log time. Leases and windows that are over by then end with this entry.
  void begin(raft::Index index, std::uint64_t time_ms);
  /// Comes before the begin() of its entry, whose log time is `time_ms`.
  void note(const wire::TimeNote& note, std::uint64_t time_ms) { leaps_.apply(note, time_ms_, time_ms); }
  /// Returns null if the topic remembers no ids.
  KnownId* add_event(const Id& id, std::uint64_t position);
  /// The same for the key of a batch, as far as one of its events decides how long that is known.
  KnownId* add_key(const std::string& topic);
  /// The same as far as the window of one of its topics does; null if that has none.
  KnownId* add_key_in_window(const std::string& topic);
  /// The event of `known` is removed.
  void remove_event(const std::string& topic, KnownId& known);
  /// A claim is as old as its entry says. Returns true if something was noted that lasts for good.
  bool apply(const wire::IdClaim& claim, std::uint64_t entry_ms);
  /// Its window begins with record_replaced().
  void add_replaced(const Id& id, const std::string& body, std::uint64_t due_ms);
  /// Returns true if something was noted that lasts for good.
  bool record_replaced(const wire::ReplacedId& replaced, std::uint64_t entry_ms);
  void raise(wire::Level level) { level_ = level; }
  void end_claims(raft::Index before, std::uint64_t before_ms);
  void set(const std::string& topic, const wire::TopicSettings& settings);
  /// Requires that its events were removed.
  void remove_topic(const std::string& topic);

  // --- questions
  [[nodiscard]] const LeapModel& leaps() const { return leaps_; }
  [[nodiscard]] bool remembers_ids(const std::string& topic) const;
  /// Whether an id that retention passes now stays until its window ends.
  [[nodiscard]] bool outlives_retention(const std::string& topic) const;
  [[nodiscard]] const KnownId* find(const Id& id) const;
  /// Whether it is known, and will outlive its event.
  [[nodiscard]] bool is_permanent(const Id& id) const;
  /// The ids that are claimed with a lease, and when each lease ends. `owner` is set.
  [[nodiscard]] std::vector<std::pair<wire::IdClaim, std::uint64_t>> leases() const;
  /// Returns everything that a decision about this id after `index` may have found.
  [[nodiscard]] std::vector<KnownId> known_after(const wire::IdClaim& id, raft::Index index) const;
  /// Returns whether every decision about this id at `index` or later must have found it.
  [[nodiscard]] bool is_known_since(const wire::IdClaim& id, raft::Index index) const;
  /// Returns whether an entry after `index` has refused to claim or release this id.
  [[nodiscard]] bool was_refused_after(const wire::IdClaim& id, raft::Index index) const;

 private:
  struct Topic {
    wire::Setting dedup;
    bool is_window_implied = false;                    ///< by compaction
    wire::Setting age;                                 ///< of its retention
    std::optional<raft::Index> forever_from;           ///< ids added from this entry on outlive their events
    std::vector<KnownId*> outlived;                    ///< ids that have outlived their events
    std::multimap<std::uint64_t, KnownId*> in_window;  ///< all that only a window keeps, by time
    std::vector<KnownId*> early_keys;                  ///< those of them that are keys from before Level::lasting_ids
    std::multimap<std::uint64_t, KnownId*> claims;     ///< for good, and releases; by time
    std::multimap<std::uint64_t, KnownId*> by_time;    ///< all but leases, until a window has passed them
    raft::Index off_until;                             ///< the last entry that found its dedup off
  };
  struct Claim {
    Topic* topic = nullptr;
    KnownId* known = nullptr;
  };

  bool claim_for_good(const Id& id, const wire::IdClaim& claim, std::uint64_t entry_ms);
  /// The owner renews the lease, makes the claim last for good, or releases it.
  bool change_own(const Id& id, const wire::IdClaim& claim, std::uint64_t entry_ms);
  void note_claim(const Id& id, KnownId& known, std::uint64_t entry_ms);
  [[nodiscard]] static bool outlives_log(const Topic& topic, const KnownId& known);
  /// Removes an event or a claim. Its id goes too, unless its topic remembers ids forever.
  void part(Topic& topic, KnownId& known) const;
  void forget(KnownId& known) const;
  void follow_window(Topic& topic) const;
  void forget_before(std::multimap<std::uint64_t, KnownId*>& ids, std::uint64_t time_ms) const;
  void end_old_claims();

  raft::Index index_;
  std::uint64_t time_ms_ = 0;
  LeapModel leaps_;
  std::map<Id, std::list<KnownId>> ids_;  ///< oldest first; only the last may still be known
  std::map<Id, std::list<KnownId>> releases_;
  std::list<KnownId> keys_;
  std::map<Id, raft::Index> refused_;  ///< by which entry last
  std::set<Id> leased_;                ///< claimed with a lease
  std::map<std::string, Topic> topics_;
  std::deque<Claim> claims_;  ///< for good, and releases; ascending
  std::multimap<std::uint64_t, Claim> claims_by_time_;
  raft::Index claims_before_;
  std::uint64_t claims_before_ms_ = 0;
  std::uint64_t aged_before_ms_ = 0;  ///< by the broker's retention, from Level::lasting_ids on
  std::set<Id> unrecorded_;           ///< of replaced events
  wire::Level level_ = wire::Level::first;
};

}  // namespace weir::sim
