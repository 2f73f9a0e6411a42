#include "broker/service/write/event_bundler.hpp"

#include <utility>

namespace weir::broker {

std::size_t unencoded_bytes(const wire::EventView& event) {
  std::size_t bytes = event.topic.size() + event.id.size() + event.source.size() + event.key.size() +
                      event.content_type.size() + event.body.size();
  for (const wire::Header& header : event.headers) { bytes += header.name.size() + header.value.size(); }
  return bytes;
}

bool EventBundler::suits(const wire::EventView& event, const WriteOptions& options) {
  return !options.traced_since_us && unencoded_bytes(event) <= kEventBytesMax && wire::is_well_formed(event);
}

bool EventBundler::takes(const WriteOptions& options) const {
  return options.timeout_ms == timeout_ms_ && count() < kBundleEventsMax && bytes_ + kEventBytesMax <= kBytesMax;
}

void EventBundler::add(const wire::EventView& event, LaneWrite::Done done) {
  events_.add(event);
  bytes_ += unencoded_bytes(event);
  dones_.push_back(std::move(done));
}

LaneWrite EventBundler::finish() && {
  events_.separate_events();
  LaneWrite write{.request = events_.finish_view().value(),
                  .options = {.timeout_ms = timeout_ms_},
                  .done = nullptr,
                  .pipeline = nullptr};
  if (count() == 1) {
    write.done = std::move(dones_.front());
  } else {
    write.bundled = std::move(dones_);
  }
  return write;
}

}  // namespace weir::broker
