#include "broker/http/api/mark_input.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/ports/held_key.hpp"
#include "broker/http/api/publish_inputs.hpp"
#include "values/event_marks.hpp"
#include "values/quantity.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

std::expected<void, std::string> parse_mark(MarkInput& marks, const std::string& name, std::string_view text) {
  if (name == "ttl") {
    const auto ms = values::parse_span_ms(text);
    if (!ms || *ms == 0 || *ms > values::kTtlMsMax) {
      return std::unexpected("ttl must be a duration from 1ms to 366 days, such as 30s, not " + values::quoted(text));
    }
    marks.ttl_ms = std::to_string(*ms);
    return {};
  }
  const auto is_on = values::parse_bool(text);
  if (!is_on) { return std::unexpected(name + " must be " + is_on.error()); }
  (name == "last" ? marks.is_last : marks.replaces) = *is_on;
  return {};
}

/// False if the mark is not one of a publisher, is malformed, or is there already.
bool read_stored_mark(MarkInput& marks, const wire::Header& mark) {
  if (mark.name == values::kLastMark) { return mark.value.empty() && !std::exchange(marks.is_last, true); }
  if (mark.name == values::kReplaceMark) { return mark.value.empty() && !std::exchange(marks.replaces, true); }
  return mark.name == values::kTtlMark && !mark.value.starts_with('0') && values::ttl_ms_of(mark.value).has_value() &&
         std::exchange(marks.ttl_ms, mark.value).empty();
}

std::expected<void, std::string> check_mark_rules(const MarkInput& marks, const wire::EventView& event) {
  const bool is_delayed = event.topic == kScheduleTopic;
  const bool has_ttl = !marks.ttl_ms.empty();
  if (marks.is_last && is_delayed) { return std::unexpected("last cannot be combined with delay or deliver_at"); }
  if (marks.is_last && has_ttl) {
    return std::unexpected("last cannot be combined with ttl: a closed topic takes no tombstone");
  }
  if (has_ttl && event.key.empty()) { return std::unexpected("ttl needs a key"); }
  if (has_ttl && wire::is_tombstone(event.content_type, event.body)) {
    return std::unexpected("a tombstone has no ttl");
  }
  if (marks.replaces && (!is_delayed || event.key.empty())) {
    return std::unexpected("replace needs a key, and delay or deliver_at");
  }
  return {};
}

}  // namespace

void MarkInput::append_to(std::vector<wire::Header>& headers) const {
  if (is_last) { headers.push_back({.name = values::kLastMark, .value = {}}); }
  if (!ttl_ms.empty()) { headers.push_back({.name = values::kTtlMark, .value = ttl_ms}); }
  if (replaces) { headers.push_back({.name = values::kReplaceMark, .value = {}}); }
}

bool is_mark_member(std::string_view name) {
  return name == "last" || name == "ttl" || name == "replace";
}

std::expected<void, std::string> take_mark(MarkInput& marks, const JsonMember& member) {
  const JsonKind kind = json_kind(member.value);
  if (kind == JsonKind::null) { return {}; }
  if (member.name == "ttl") {
    if (kind != JsonKind::string) { return std::unexpected(R"('ttl' must be a string, such as "30s")"); }
    return parse_mark(marks, member.name, json_unquoted(member.value));
  }
  if (kind != JsonKind::boolean) { return std::unexpected("'" + member.name + "' must be true or false"); }
  return parse_mark(marks, member.name, member.value);
}

std::expected<void, std::string> take_marks(MarkInput& marks, const Inputs& given, std::optional<std::string_view> ttl,
                                            std::optional<std::string_view> last) {
  marks.is_last = given[in::kLast].value_or(false);
  marks.replaces = given[in::kReplace];
  if (last && !given.has(in::kLast)) {
    if (auto taken = parse_mark(marks, "last", *last); !taken) { return taken; }
  }
  if (given.has(in::kTtl)) { ttl = given[in::kTtl]; }
  return ttl ? parse_mark(marks, "ttl", *ttl) : std::expected<void, std::string>();
}

std::expected<void, std::string> check_marks(const wire::EventView& event) {
  MarkInput marks;
  for (const wire::Header& header : event.headers) {
    if (values::is_mark(header.name) && !read_stored_mark(marks, header)) {
      return std::unexpected("the mark " + values::quoted(header.name) +
                             " is not for publishers, is malformed, or occurs twice");
    }
  }
  return check_mark_rules(marks, event);
}

HoldTtl held_ttl_ms(const wire::EventView& event) {
  if (event.topic == kScheduleTopic) { return std::unexpected("hold cannot be combined with delay or deliver_at"); }
  if (!event.id.empty()) { return std::unexpected("hold cannot be combined with id: a duplicate would hold nothing"); }
  if (wire::is_tombstone(event.content_type, event.body)) { return std::unexpected("a tombstone cannot be held"); }
  const auto ttl = std::ranges::find(event.headers, values::kTtlMark, &wire::Header::name);
  const auto ttl_ms = ttl == event.headers.end() ? std::nullopt : values::ttl_ms_of(ttl->value);
  if (ttl_ms.value_or(0) >= kHoldTtlMsMin) { return ttl_ms; }
  return std::unexpected("hold needs a key, and a ttl of at least " + std::to_string(kHoldTtlMsMin / 1000) + "s");
}

}  // namespace weir::broker::http
