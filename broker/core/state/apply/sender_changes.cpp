// How a change of a topic affects its settings for senders.
#include <optional>
#include <string>

#include "broker/core/state/apply/state_machine.hpp"

namespace weir::broker {

/// Comes before any other change, so that a refused one changes nothing.
std::optional<wire::Refused> StateMachine::refuse_senders(const wire::TopicChange& asked) const {
  const bool exists = tables_.topics.find_live(asked.topic).has_value();
  if (asked.action == wire::TopicAction::remove || (asked.action == wire::TopicAction::change && !exists)) {
    return std::nullopt;
  }
  if (asked.action == wire::TopicAction::create && exists &&
      tables_.senders.after(asked) != tables_.senders.of(asked.topic)) {
    return wire::refusal(wire::RefusalKind::conflict, "topic '" + asked.topic + "' exists with other settings");
  }
  if (tables_.senders.has_room(asked)) { return std::nullopt; }
  return wire::refusal(wire::RefusalKind::quota,
                       std::to_string(kSenderTopicsMax) +
                           " topics have settings for senders (such as id_from), and no more can; nothing "
                           "was changed: set those to null that nobody needs, or set them for a pattern");
}

void StateMachine::change_senders(const wire::TopicChange& asked, wire::TopicChanged& changed) {
  const bool stays = changed.what != wire::TopicWhat::removed;
  changed.senders = stays ? tables_.senders.after(asked) : wire::SenderSettings{};
  if (changed.senders == tables_.senders.of(asked.topic)) { return; }
  tables_.senders.set(asked.topic, changed.senders);
  if (changed.what == wire::TopicWhat::unchanged) { changed.what = wire::TopicWhat::changed; }
}

}  // namespace weir::broker
