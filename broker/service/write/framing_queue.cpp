#include "broker/service/write/framing_queue.hpp"

#include <utility>
#include <variant>

#include "wire/framer.hpp"

namespace weir::broker {

bool FramingQueue::is_batch(const WriteRequest& request) {
  const auto* events = std::get_if<wire::PublishView>(&request);
  return events != nullptr && events->bytes().size() >= wire::kBodyFrameBytesMin;
}

void FramingQueue::push(std::uint64_t connection, LaneWrite write) {
  Connection& sender = connections_[connection];
  if (sender.waiting.empty()) { turns_.push_back(connection); }
  sender.waiting.push_back(std::move(write));
  ++sender.write_count;
}

std::optional<FramingQueue::Job> FramingQueue::start_job(bool wants_frames) {
  while (!turns_.empty() && job_bytes_ < kJobBytesMax) {
    Started& next = start_next();
    if (wants_frames && is_batch(next.write.request)) {
      const auto& events = std::get<wire::PublishView>(next.write.request);
      next.job_bytes = events.bytes().size();
      job_bytes_ += next.job_bytes;
      return Job{.number = first_number_ + started_.size() - 1, .events = events};
    }
  }
  return std::nullopt;
}

FramingQueue::Started& FramingQueue::start_next() {
  const std::uint64_t connection = turns_.front();
  turns_.pop_front();
  std::list<LaneWrite>& waiting = connections_.at(connection).waiting;
  started_.push_back({.connection = connection, .write = std::move(waiting.front())});
  waiting.pop_front();
  if (!waiting.empty()) { turns_.push_back(connection); }
  return started_.back();
}

void FramingQueue::finish(Job job) {
  Started& started = started_.at(job.number - first_number_);
  started.write.request = std::move(job.events);
  job_bytes_ -= std::exchange(started.job_bytes, 0);
}

std::optional<LaneWrite> FramingQueue::pop_ready() {
  if (started_.empty() || started_.front().job_bytes != 0) { return std::nullopt; }
  Started ready = std::move(started_.front());
  started_.pop_front();
  ++first_number_;
  if (--connections_.at(ready.connection).write_count == 0) { connections_.erase(ready.connection); }
  return std::move(ready.write);
}

}  // namespace weir::broker
