// The feature that hands events to the workers of consumer groups, and writes dead letters (docs/design/groups.md).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/core/feature.hpp"
#include "broker/core/ports/reading.hpp"
#include "broker/core/state/query/group_info.hpp"

namespace weir::broker {

class Dispatcher;

class ConsumerGroups final : public Feature {
 public:
  explicit ConsumerGroups(const Kernel& kernel);
  ~ConsumerGroups() override;

  /// Does not fill in the lag.
  [[nodiscard]] std::optional<GroupInfo> group(std::string_view name, GroupDetail detail = GroupDetail::ranges) const;
  /// Why the settings of a put or create would be refused now.
  [[nodiscard]] std::optional<wire::Refused> foresee(const wire::GroupChange& asked) const;
  /// Lists groups with their lags, in as many turns as it takes.
  void groups(GroupQuery query, std::move_only_function<void(std::vector<GroupInfo>)> done);
  /// What a replay must expect, if it reads its letters now.
  [[nodiscard]] Offset last_removal() const;

  void list_tasks(TaskList& tasks) override;
  void responded(const DecodedEntry& entry) override;
  void peer_down(raft::NodeId peer) override;
  [[nodiscard]] bool serve(WriteJob& job) override;
  void add_counters(Counters& counters) const override;

 private:
  const Kernel& node_;
  std::unique_ptr<Dispatcher> dispatcher_;
};

}  // namespace weir::broker
