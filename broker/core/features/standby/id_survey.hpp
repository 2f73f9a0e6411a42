// The feature that tells a mirror which ids of a batch may be known here, before it stores the batch
// (docs/api/cluster.md#storing-copies). It reads only memory.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "broker/core/feature.hpp"
#include "broker/core/tasks/scope.hpp"
#include "wire/outcome.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

class IdSurvey final : public Feature {
 public:
  struct Candidate {
    std::uint32_t ordinal = 0;
    bool is_repeated = false;  ///< an earlier event of the batch has its id
  };
  using Done = std::move_only_function<void(std::vector<Candidate>)>;

  explicit IdSurvey(const Kernel& kernel) : node_(kernel) {}

  /// The events that Node::find_id has to decide about, in their order. All others are new.
  void candidates(wire::PublishView events, Done done);
  /// Whether retention has removed this event from a topic whose ids are meant to last as long as their events.
  [[nodiscard]] bool is_outlived(const std::string& topic, const wire::EventResult& event) const;

 private:
  const Kernel& node_;
  Scope scope_;
};

}  // namespace weir::broker
