#include "broker/core/state/apply/sender_changes.hpp"

#include <string>

namespace weir::broker {

std::optional<wire::Refused> refuse_senders(const Tables& tables, const wire::TopicChange& asked) {
  const bool exists = tables.topics.find_live(asked.topic).has_value();
  if (asked.action == wire::TopicAction::remove || (asked.action == wire::TopicAction::change && !exists)) {
    return std::nullopt;
  }
  if (asked.action == wire::TopicAction::create && exists &&
      tables.senders.after(asked) != tables.senders.of(asked.topic)) {
    return wire::refusal(wire::RefusalKind::conflict, "topic '" + asked.topic + "' exists with other settings");
  }
  if (tables.senders.has_room(asked)) { return std::nullopt; }
  return wire::refusal(wire::RefusalKind::quota,
                       std::to_string(kSenderTopicsMax) +
                           " topics have settings for senders (such as id_from), and no more can; nothing "
                           "was changed: set those to null that nobody needs, or set them for a pattern");
}

void change_senders(Tables& tables, const wire::TopicChange& asked, wire::TopicChanged& changed) {
  const bool stays = changed.what != wire::TopicWhat::removed;
  changed.senders = stays ? tables.senders.after(asked) : wire::SenderSettings{};
  if (changed.senders == tables.senders.of(asked.topic)) { return; }
  tables.senders.set(asked.topic, changed.senders);
  if (changed.what == wire::TopicWhat::unchanged) { changed.what = wire::TopicWhat::changed; }
}

}  // namespace weir::broker
