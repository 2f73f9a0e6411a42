#include "broker/core/state/query/same_content.hpp"

namespace weir::broker {

wire::EventView EventRef::content() const {
  return {.key = events->key(ordinal), .content_type = events->content_type(ordinal), .body = events->body(ordinal)};
}

wire::Hash128 remembered_content(EventRef event, wire::Level level) {
  return level >= wire::Level::normal_content ? wire::normal_content_digest(*event.events, event.ordinal)
                                              : wire::content_digest(event.content());
}

ContentDigests ContentDigests::of(EventRef event, wire::Level level) {
  return {.exact = level < wire::Level::packs ? wire::content_digest(event.content()) : wire::Hash128{},
          .normal = wire::normal_content_digest(*event.events, event.ordinal)};
}

bool has_same_bytes(const wire::EventView& one, const wire::EventView& other) {
  return one.body == other.body && one.key == other.key && one.content_type == other.content_type;
}

bool are_twins(EventRef one, EventRef other) {
  return !one.events->carried_digest(one.ordinal) && !other.events->carried_digest(other.ordinal) &&
         has_same_bytes(one.content(), other.content());
}

bool is_same_content(EventRef stored, EventRef event, wire::Level level) {
  // Nearly every repeat has the very same bytes, and comparing them costs less than two digests.
  return event.events->may_differ(event.ordinal) || are_twins(stored, event) ||
         is_same_content(ContentDigests::of(stored, level), event, level);
}

bool is_same_content(const ContentDigests& stored, EventRef event, wire::Level level) {
  if (level >= wire::Level::packs) { return is_same_content(stored.normal, event, level); }
  return event.events->may_differ(event.ordinal) || stored.exact == wire::content_digest(event.content()) ||
         (level >= wire::Level::normal_content && stored.normal == remembered_content(event, level));
}

bool is_same_content(const wire::Hash128& remembered, EventRef event, wire::Level level) {
  return event.events->may_differ(event.ordinal) || remembered == remembered_content(event, level) ||
         remembered == wire::content_digest(event.content());
}

std::string difference(const wire::EventView& stored, const wire::EventView& event) {
  const auto digest = [](std::string_view content_type, std::string_view body) {
    return wire::normal_content_digest({.content_type = content_type, .body = body});
  };
  std::string parts;
  const auto add = [&parts](const char* part) { parts += (parts.empty() ? "another " : " and ") + std::string(part); };
  if (stored.key != event.key) { add("key"); }
  if (digest(stored.content_type, {}) != digest(event.content_type, {})) { add("content type"); }
  if (digest(stored.content_type, stored.body) != digest(stored.content_type, event.body)) {
    add("payload (spacing and order count)");
  }
  return parts.empty() ? std::string(kSomeDifference) : parts;
}

}  // namespace weir::broker
