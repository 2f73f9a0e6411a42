// Lists the topics and consumer groups that the node has applied.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/history/read/pack_reads.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/reading.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/state/query/group_info.hpp"
#include "broker/core/tasks/turns.hpp"

namespace weir::broker {

class Listings {
 public:
  Listings(const LocalState& state, const LogTime& log_time, const Clock& clock, Turns& turns, PackReads& packs)
      : state_(state), log_time_(log_time), clock_(clock), turns_(turns), packs_(packs) {}

  // The same as in Node and ConsumerGroups.
  [[nodiscard]] TopicPage topics(const TopicQuery& query) const;
  [[nodiscard]] std::optional<TopicInfo> topic(std::string_view name) const;
  [[nodiscard]] std::optional<GroupInfo> group(std::string_view name, GroupDetail detail) const;
  using GroupsDone = std::move_only_function<void(std::vector<GroupInfo>)>;
  void groups(GroupQuery query, GroupsDone done);

 private:
  struct Measuring;
  struct GroupListing;
  [[nodiscard]] GroupInfo describe(std::string name, const Group& group, GroupDetail detail) const;
  /// Looks at the next name, and adds that group if it is asked for. False: the list is complete.
  bool list_next(GroupListing& listing, std::size_t& looks) const;
  /// One step of Turns.
  bool measure(const std::shared_ptr<GroupListing>& shared, std::size_t looks);
  void go_on(std::shared_ptr<GroupListing> listing);
  /// Adds what the shelf has for the group that is being measured, and goes on.
  void add_packed(const std::shared_ptr<GroupListing>& listing);

  const LocalState& state_;
  const LogTime& log_time_;
  const Clock& clock_;
  Turns& turns_;
  PackReads& packs_;
};

}  // namespace weir::broker
