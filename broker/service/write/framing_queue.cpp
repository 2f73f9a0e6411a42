#include "broker/service/write/framing_queue.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "wire/framer.hpp"

namespace weir::broker {

bool FramingQueue::is_batch(const WriteRequest& request) {
  const auto* events = std::get_if<wire::PublishView>(&request);
  return events != nullptr && events->bytes().size() >= wire::kBodyFrameBytesMin;
}

void FramingQueue::push(std::uint64_t connection, LaneWrite write, Clock::time_point now) {
  Connection& sender = connections_[connection];
  if (sender.waiting.empty()) { turns_.push_back(connection); }
  const Clock::time_point deadline = now + std::chrono::milliseconds(write.options.timeout_ms);
  sender.waiting.push_back({.connection = connection, .write = std::move(write), .deadline = deadline});
  ++sender.write_count;
}

std::optional<FramingQueue::Job> FramingQueue::start_job(bool wants_frames) {
  while (!turns_.empty() && job_bytes_ < kJobBytesMax) {
    Queued& next = start_next();
    if (wants_frames && is_batch(next.write.request)) {
      const auto& events = std::get<wire::PublishView>(next.write.request);
      next.job_bytes = events.bytes().size();
      job_bytes_ += next.job_bytes;
      return Job{.number = first_number_ + started_.size() - 1, .events = events};
    }
  }
  return std::nullopt;
}

FramingQueue::Queued& FramingQueue::start_next() {
  const std::uint64_t connection = turns_.front();
  turns_.pop_front();
  std::list<Queued>& waiting = connections_.at(connection).waiting;
  started_.push_back(std::move(waiting.front()));
  waiting.pop_front();
  if (!waiting.empty()) { turns_.push_back(connection); }
  return started_.back();
}

void FramingQueue::finish(Job job) {
  Queued& started = started_.at(job.number - first_number_);
  started.write.request = std::move(job.events);
  job_bytes_ -= std::exchange(started.job_bytes, 0);
}

std::optional<LaneWrite> FramingQueue::pop_ready(Clock::time_point now) {
  while (!started_.empty() && started_.front().job_bytes == 0) {
    Queued ready = std::move(started_.front());
    started_.pop_front();
    ++first_number_;
    if (--connections_.at(ready.connection).write_count == 0) { connections_.erase(ready.connection); }
    if (ready.is_dropped) { continue; }
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(ready.deadline - now);
    ready.write.options.timeout_ms = static_cast<std::uint32_t>(std::max<std::int64_t>(left.count(), 1));
    return std::move(ready.write);
  }
  return std::nullopt;
}

std::vector<LaneWrite::Done> FramingQueue::drop_late(Clock::time_point now) {
  std::vector<LaneWrite::Done> late;
  const auto drop = [&late](LaneWrite& write) {
    if (write.bundled.empty()) { late.push_back(std::move(write.done)); }
    std::ranges::move(write.bundled, std::back_inserter(late));
  };
  // Those that have started keep their places, by which their jobs find them.
  for (Queued& each : started_) {
    if (each.deadline <= now && !std::exchange(each.is_dropped, true)) { drop(each.write); }
  }
  const auto is_late = [now](const Queued& each) { return each.deadline <= now; };
  for (const std::uint64_t connection : std::exchange(turns_, {})) {
    Connection& sender = connections_.at(connection);
    for (Queued& each : sender.waiting) {
      if (is_late(each)) { drop(each.write); }
    }
    sender.write_count -= sender.waiting.remove_if(is_late);
    if (!sender.waiting.empty()) { turns_.push_back(connection); }
    if (sender.write_count == 0) { connections_.erase(connection); }
  }
  return late;
}

}  // namespace weir::broker
