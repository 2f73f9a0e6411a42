// Counts what the packs keep of topics with holes, for quotas (docs/design/state.md#quotas). CompactionSurvey shows it
// the events. One thread at a time, never the core strand.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "broker/core/history/shelf/pack_rules.hpp"
#include "wire/pack_entry.hpp"

namespace weir::broker {

class UsageRecount {
 public:
  using Bytes = std::map<TopicId, std::uint64_t>;

  /// What a retained event of this topic counts; 0 if it is not to be recounted.
  [[nodiscard]] static std::uint64_t size_of(const storage::packs::Event& event, const RuleCopy::Named& topic);

  void found(TopicId topic, std::uint64_t bytes);
  /// A merge leaves these out.
  void removed(const Bytes& bytes);
  /// Some of its events cannot be read now.
  void leave_out(TopicId topic) { left_out_.insert(topic); }

  /// Appends entries for the topics whose corrections are wrong. They must follow the merges.
  void propose(const PackRules& rules, std::vector<wire::PackEntry>& changes) const;

 private:
  Bytes kept_;
  std::set<TopicId> left_out_;
};

}  // namespace weir::broker
