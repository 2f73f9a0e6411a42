#include "broker/core/state/query/same_content.hpp"

namespace weir::broker {

wire::Hash128 remembered_content(const wire::EventView& event, wire::Level level) {
  return level >= wire::Level::normal_content ? wire::normal_content_digest(event) : wire::content_digest(event);
}

bool has_same_bytes(const wire::EventView& one, const wire::EventView& other) {
  return one.body == other.body && one.key == other.key && one.content_type == other.content_type;
}

bool is_same_content(const wire::EventView& stored, const wire::EventView& event, wire::Level level) {
  // Nearly every repeat has the very same bytes, and comparing them costs less than two digests.
  return event.may_differ || has_same_bytes(stored, event) || is_same_content(ContentDigests::of(stored), event, level);
}

bool is_same_content(const ContentDigests& stored, const wire::EventView& event, wire::Level level) {
  if (level >= wire::Level::packs) { return is_same_content(stored.normal, event, level); }
  return event.may_differ || stored.exact == wire::content_digest(event) ||
         (level >= wire::Level::normal_content && stored.normal == wire::normal_content_digest(event));
}

bool is_same_content(const wire::Hash128& remembered, const wire::EventView& event, wire::Level level) {
  return event.may_differ || remembered == wire::content_digest(event) ||
         (level >= wire::Level::normal_content && remembered == wire::normal_content_digest(event));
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
