#include "broker/core/features/standby/id_survey.hpp"

#include <set>
#include <utility>

#include "broker/core/kernel.hpp"
#include "broker/core/state/query/id_search.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

void IdSurvey::candidates(wire::PublishView events, Done done) {
  auto step = [this, events = std::move(events), done = std::move(done), next = std::uint32_t{0},
               seen = std::set<wire::Hash128>(), found = std::vector<Candidate>()](std::size_t looks) mutable {
    const IdSearch search(node_.state);
    for (; next < events.event_count(); ++next, --looks) {
      if (looks == 0) { return false; }
      const std::string_view topic = values::whole_topic(events.topic(next));
      const EventId id{.source = events.source(next), .id = events.id(next)};
      if (id.id.empty() || !node_.state.topics().remembers_ids(topic)) { continue; }
      const bool is_repeated = !seen.insert(wire::id_hash(topic, id.source, id.id)).second;
      if (is_repeated || search.may_know(topic, id)) { found.push_back({.ordinal = next, .is_repeated = is_repeated}); }
    }
    done(std::move(found));
    return true;
  };
  node_.reading.turns.begin(scope_.guard_step(std::move(step)));
}

bool IdSurvey::is_outlived(const std::string& topic, const wire::EventResult& event) const {
  const Topics& topics = node_.state.topics();
  const wire::Setting::Kind window = topics.dedup(topic).kind;
  return (window == wire::Setting::Kind::unset || window == wire::Setting::Kind::retained) &&
         event.offset < topics.partition(values::partition_name(topic, event.partition)).first_offset;
}

}  // namespace weir::broker
