#include "broker/core/state/tables/schedule/key_timers.hpp"

namespace weir::broker {

bool KeyTimers::has_any_of(TopicId topic) const {
  const auto row = table_.rows().lower_bound(Key(topic, ""));
  return row != table_.rows().end() && row->first.first == topic;
}

std::optional<wire::Refused> KeyTimers::refuse(std::uint64_t bytes) const {
  if (bytes_ + bytes <= bytes_max_) { return std::nullopt; }
  wire::Refused refused =
      wire::refusal(wire::RefusalKind::quota, std::to_string(queue_.size()) +
                                                  " keys have a ttl, and there is no room for more; nothing was "
                                                  "stored: wait until some have expired, or delete some");
  refused.names_no_event = true;
  return refused;
}

void KeyTimers::put(const Key& key, const Timer& timer) {
  erase(key);
  table_.put(key, timer);
  enqueue(*table_.rows().find(key));
}

void KeyTimers::enqueue(const Row& row) {
  queue_.emplace(std::pair(row.second.due_ms(), row.second.position), &row);
  bytes_ += bytes_of(row.first.second);
}

void KeyTimers::erase(const Key& key) {
  const Timer* const timer = table_.find(key);
  if (timer == nullptr) { return; }
  queue_.erase({timer->due_ms(), timer->position});
  bytes_ -= bytes_of(key.second);
  table_.erase(key);
}

bool KeyTimers::drop_cancelled(std::size_t looks) {
  for (; !cancelled_.empty(); cancelled_.pop_back()) {
    while (has_any_of(cancelled_.back())) {
      if (looks-- == 0) { return false; }
      erase(Key(table_.rows().lower_bound(Key(cancelled_.back(), ""))->first));
    }
  }
  return true;
}

void KeyTimers::Timer::save(ImageWriter& image, const Key& key) const {
  image.number(static_cast<std::uint32_t>(key.first.value));
  image.sized_text(key.second);
  for (const std::uint64_t each : {position.value, stored_ms, ttl_ms}) { image.number(each); }
}

KeyTimers::Key KeyTimers::Timer::restore(ImageReader& image) {
  const TopicId topic{image.u32()};
  Key key(topic, image.text(image.u16()));
  for (std::uint64_t* const each : {&position.value, &stored_ms, &ttl_ms}) { *each = image.u64(); }
  return key;
}

bool KeyTimers::restore(ImageReader& image) {
  if (!table_.restore(image)) { return false; }
  for (const Row& row : table_.rows()) { enqueue(row); }
  return queue_.size() == table_.rows().size();
}

}  // namespace weir::broker
