// Consumer groups: decides each change of one, and keeps what is known of them all (docs/design/groups.md).
// Runs on the core strand. Deterministic: the only clock is the log time that it is given.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/saving/table_saving.hpp"
#include "broker/core/state/tables/groups/group.hpp"
#include "raft/types.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// A group stands for a service of a tenant, not for a client.
inline constexpr std::size_t kGroupsMax = 10'000;
/// Of groups whose names are the same up to the first dot, so that no holder of `group:{tenant}.*` takes them all.
/// Below Level::many_groups it limits all groups, so no cluster is beyond it after an upgrade.
inline constexpr std::size_t kTenantGroupsMax = 1024;
/// This many workers can share a group without an order. Below Level::dispatch, it limits all ranges of a group.
inline constexpr std::size_t kGroupLeasesMax = 512;
/// With this many ranges, in one group or in all, no new events are handed out. Each takes about 300 bytes and its
/// reason. A group with fewer than kGroupLeasesMax is not stopped by the others, and neither is an ordered one.
inline constexpr std::size_t kGroupRangesMax = std::size_t{1} << 17U;
inline constexpr std::size_t kAllRangesMax = 2 * kGroupRangesMax;

class Groups {
 public:
  /// The log time and the end of the log when a change is applied.
  struct Now {
    std::uint64_t time_ms = 0;
    Position last_position;
    wire::Level level = wire::Level::first;  ///< the one in force
  };
  /// Where a group begins, or where it is moved to: the meaning of `start` in a change.
  struct Start {
    Position committed;
    wire::KnownLosses known_losses = {};
  };
  /// How a claim adds a range.
  enum class Growth : std::uint8_t { new_events = 1, split = 2 };

  /// Null if there is no group of this name.
  [[nodiscard]] const Group* find(std::string_view name) const;
  [[nodiscard]] const std::map<std::string, Group, std::less<>>& all() const { return groups_; }
  /// The names of those with an event that is handed out for the last time, or is dead.
  [[nodiscard]] const std::set<std::string, std::less<>>& at_limit() const { return at_limit_; }
  /// The names of those with this dead-letter topic, in order.
  [[nodiscard]] std::vector<std::string> with_dead_letters_in(std::string_view topic) const;
  /// The first dead-letter topic of any group whose name follows this one.
  [[nodiscard]] std::optional<std::string> dead_letter_topic_after(std::string_view topic) const;
  /// Covers all groups; 0 while there are none.
  [[nodiscard]] std::uint64_t digest() const { return totals_.digest; }
  [[nodiscard]] bool has_room(const Group& group, Growth growth, wire::Level level) const;

  /// Why put() would refuse.
  [[nodiscard]] std::optional<wire::Refused> refusal_of_put(const wire::GroupChange& asked, wire::Level level) const;
  /// Handles put and create. Without `start`, a group stays where it is.
  wire::Outcome put(const wire::GroupChange& asked, std::optional<Start> start, wire::Level level);
  wire::Outcome remove(std::string_view name);
  /// Call this when the feature level has risen, or was restored.
  void raise(wire::Level level);

  /// Replaces the reasons that may quote an event up to `lost_to`, from the range with the number `next` on. Each takes
  /// a look. True: it has come to the end.
  [[nodiscard]] bool erase_reasons(std::string_view name, Position lost_to, std::size_t& next, std::size_t& looks);

  // --- handing events out (groups_leases.cpp)
  wire::Outcome queue(const wire::GroupChange& asked, Now now);
  wire::Outcome claim(const wire::GroupChange& asked, Now now);

  // --- what workers do with a lease
  wire::Outcome commit(const wire::GroupPosition& asked, Now now);
  wire::Outcome renew(const wire::GroupChange& asked, Now now);
  wire::Outcome give_back(const wire::GroupChange& asked, Now now);
  /// Whether a commit comes with new events. If so, the commit must be new too: if the lease has committed this before,
  /// the request repeats one that was stored.
  enum class With : std::uint8_t { nothing_new = 1, new_events = 2 };
  /// Why commit() would refuse, or why the batch around it must be refused.
  [[nodiscard]] std::optional<wire::Refused> check(const wire::GroupPosition& asked, Now now, With with) const;

  // --- what operators do with a waiting event
  /// Handles retry, dead_letter and skip.
  wire::Outcome resolve(const wire::GroupChange& asked, Now now);

  // --- checkpoints (groups_saving.cpp)
  void save(ImageWriter& image) const;
  /// Saves in steps. The result is that of save() at this moment, whatever changes before the last step.
  void begin_saving();
  /// True = nothing is left to write.
  [[nodiscard]] bool go_on_saving(std::size_t& looks, ImageWriter& image);
  /// About how much save() and save_deliveries() write.
  [[nodiscard]] std::size_t saved_bytes() const { return totals_.bytes; }
  /// Requires an empty object. Data that is cut short is noticed by the image; false = the data makes no sense.
  [[nodiscard]] bool restore(ImageReader& image);

  // --- a second table: the ranges
  void save_deliveries(ImageWriter& image) const;
  /// The same in steps, as above. Comes after begin_saving().
  void begin_saving_deliveries();
  [[nodiscard]] bool go_on_saving_deliveries(std::size_t& looks, ImageWriter& image);
  /// Comes after restore().
  [[nodiscard]] bool restore_deliveries(ImageReader& image);

  // --- a third table, from Level::dated_losses on: the dates of their known losses
  void save_loss_dates(ImageWriter& image) const;
  /// Comes after restore().
  [[nodiscard]] bool restore_loss_dates(ImageReader& image);

 private:
  using Place = std::map<std::string, Group, std::less<>>::iterator;
  /// What is known of all groups together, or the share of one.
  struct Totals {
    std::uint64_t digest = 0;
    std::size_t bytes = 0;  ///< in the saved state
    std::size_t ranges = 0;
    std::size_t commits = 0;  ///< from Level::dispatch on
  };
  /// How groups are compared, or were saved in the image that is being read.
  enum class Form : std::uint8_t {
    whole = 1,  ///< below Level::dispatch: each with all its ranges (whole_groups.hpp)
    rows = 2,
  };
  /// The ranges of all groups on their way into an image.
  struct RangeSaving {
    bool has_count = false;
    std::deque<std::pair<std::string, RangeTable::Rows>> groups = {};
    std::size_t next = 0;  ///< of the first group

    [[nodiscard]] bool go_on(std::size_t& looks, ImageWriter& image);
  };

  /// Makes a change of a group, and keeps the totals and a saving in line with it.
  template <class Change>
  void alter(Place place, const Change& change) {
    take_out(place->first, place->second);
    change(place->second);
    add(place->first, place->second);
  }
  void take_out(const std::string& name, const Group& group);
  void add(const std::string& name, const Group& group);
  [[nodiscard]] Totals totals_of(const std::string& name, const Group& group) const;
  static void save_group(ImageWriter& image, const std::string& name, const Group& group, Form form);
  [[nodiscard]] RangeSaving range_saving() const;

  [[nodiscard]] std::optional<wire::Refused> check_count(const std::string& name, wire::Level level) const;
  void index_dead_letters(const std::string& name, const Group& group);
  wire::GroupChanged amend(Place place, const wire::GroupChange& asked, std::optional<Start> start);
  [[nodiscard]] std::optional<wire::Refused> check_room(const Group& group, const wire::GroupChange& asked,
                                                        const wire::GroupPart& part, Now now) const;

  std::map<std::string, Group, std::less<>> groups_;
  /// Over all groups, so that a lease of a removed group is never taken for another one.
  std::uint64_t last_lease_ = 0;
  Form form_ = Form::whole;
  Totals totals_;
  std::set<std::string, std::less<>> at_limit_;
  std::set<std::pair<std::string, std::string>> by_dead_letters_;  ///< topics and their groups
  TableSaving<std::string> saving_;
  std::optional<RangeSaving> saving_ranges_;
};

/// The order that a put leaves.
[[nodiscard]] wire::GroupOrder order_after(const wire::GroupChange& asked, wire::GroupOrder before);
[[nodiscard]] wire::Refused no_such_group(std::string_view name);
/// The group after a change.
[[nodiscard]] wire::GroupChanged group_changed(wire::GroupWhat what, const Group& group, std::uint64_t lease = 0);

}  // namespace weir::broker
