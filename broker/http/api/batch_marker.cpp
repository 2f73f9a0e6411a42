#include "broker/http/api/batch_marker.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdint>

#include "broker/http/text/json_text.hpp"
#include "storage/random_id.hpp"
#include "values/event_marks.hpp"
#include "values/hex.hpp"

namespace weir::broker::http {

namespace {

constexpr std::size_t kBatchIdDigits = 16;

/// Setting up a std::random_device can take longer than parsing a small batch.
std::uint64_t new_batch_id() {
  std::uint64_t id = 0;
  return ::getentropy(&id, sizeof(id)) == 0 ? id : storage::random_id();
}

bool appears_at_once(std::string_view event) {
  // Most events need not be taken apart for this. A member's name may be written with escapes.
  const bool may_be_delayed = event.contains("del") || event.contains('\\');
  if (!may_be_delayed || json_kind(event) != JsonKind::object) { return true; }
  return std::ranges::none_of(json_members(event), [](const JsonMember& member) {
    return (member.name == "delay" || member.name == "deliver_at") && json_kind(member.value) != JsonKind::null;
  });
}

}  // namespace

BatchMarker::BatchMarker(std::span<const std::string_view> events)
    : count_(static_cast<std::size_t>(std::ranges::count_if(events, appears_at_once))) {
  if (count_ > 1) { text_ = values::hex(new_batch_id(), kBatchIdDigits); }
}

void BatchMarker::mark(wire::EventView& event) {
  if (text_.empty()) { return; }
  text_.resize(kBatchIdDigits);
  for (const std::size_t number : {next_, count_}) {
    text_ += ' ';
    text_ += std::to_string(number);
  }
  ++next_;
  event.headers.push_back({.name = values::kBatchMark, .value = text_});
}

}  // namespace weir::broker::http
