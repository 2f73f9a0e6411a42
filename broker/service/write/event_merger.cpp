#include "broker/service/write/event_merger.hpp"

#include <algorithm>
#include <boost/asio/post.hpp>

namespace weir::broker {

namespace {

/// Fewer events are not worth making later writes wait.
constexpr std::size_t kMergedCountMin = 16;
/// The size of a log entry.
constexpr std::size_t kMergedRequestBytesMax = std::size_t{1} << 20U;
/// A larger event costs more by its bytes than by its request.
constexpr std::size_t kMergedEventBytesMax = std::size_t{4} << 10U;

/// Later writes wait for a merged request. If that takes longer than this for each of its events, as it does between
/// distant nodes, requests of their own are faster.
constexpr std::chrono::microseconds kTimePerSingleEvent{15};
/// Merging pauses when it has lost this much, which is more than one slow fsync costs.
constexpr std::chrono::milliseconds kTimeLostMax{250};
constexpr std::chrono::seconds kMergingPause{5};

/// Other refusals may be due to one of the events, or to their size together.
bool holds_for_each_event(const wire::Refused& refused) {
  return refused.kind == wire::RefusalKind::outcome_unknown || refused.kind == wire::RefusalKind::no_leader;
}

}  // namespace

std::size_t unencoded_bytes(const wire::EventView& event) {
  std::size_t bytes = event.topic.size() + event.id.size() + event.source.size() + event.key.size() +
                      event.content_type.size() + event.body.size();
  for (const wire::Header& header : event.headers) { bytes += header.name.size() + header.value.size(); }
  return bytes;
}

bool EventMerger::wants(const wire::EventView& event, std::size_t in_flight) const {
  return unencoded_bytes(event) <= kMergedEventBytesMax && (in_flight >= kInFlightMin || !queue_.expired()) &&
         (paused_until_ == Clock::time_point() || Clock::now() >= paused_until_);
}

void EventMerger::publish(const wire::EventView& event, WriteOptions options, Done done) {
  auto queue = queue_.lock();
  if (!queue) {
    queue = std::make_shared<Queue>();
    queue_ = queue;
    boost::asio::post(net_, [self = shared_from_this(), queue] { self->submit_queued(queue); });
  }
  // Only a request in which every event has an id is retried with the next leader.
  const bool has_id = !event.id.empty();
  if (queue->empty() || queue->back().other || queue->back().has_ids != has_id ||
      queue->back().bytes >= kMergedRequestBytesMax) {
    queue->emplace_back().has_ids = has_id;
  }
  Queued& last = queue->back();
  last.events.add(event);
  last.bytes += unencoded_bytes(event);
  last.options = options;
  last.dones.push_back(std::move(done));
}

void EventMerger::write(WriteRequest request, WriteOptions options, Done done) {
  const auto queue = queue_.lock();
  if (!queue) {
    submit_(std::move(request), options, std::move(done));
    return;
  }
  Queued& last = queue->emplace_back();
  last.other = std::move(request);
  last.options = options;
  last.dones.push_back(std::move(done));
}

void EventMerger::submit_queued(std::shared_ptr<Queue> queue) {
  while (!queue->empty()) {
    Queued first = std::move(queue->front());
    queue->pop_front();
    if (first.other) {
      submit_(*std::move(first.other), first.options, std::move(first.dones.front()));
      continue;
    }
    const auto events = wire::PublishView::verify(first.events.finish().value()).value();
    if (events.event_count() >= kMergedCountMin) {
      submit_merged(events, std::move(first), std::move(queue));
      return;
    }
    submit_singly(events, first);
  }
  queue_.reset();
}

/// The rest waits for the outcome: if the events have to be sent again one by one, nothing may have overtaken them.
void EventMerger::submit_merged(const wire::PublishView& events, Queued merged, std::shared_ptr<Queue> rest) {
  const WriteOptions options = merged.options;
  auto done = [self = shared_from_this(), events, merged = std::move(merged), rest = std::move(rest),
               submitted = Clock::now()](const wire::Outcome& outcome) mutable {
    const auto* const refused = std::get_if<wire::Refused>(&outcome);
    if (refused == nullptr) {
      const auto& results = std::get<wire::Published>(outcome).results;
      for (std::size_t i = 0; i < merged.dones.size(); ++i) { merged.dones[i](wire::Published{{results.at(i)}}); }
    } else if (holds_for_each_event(*refused)) {
      for (Done& one : merged.dones) { one(*refused); }
    } else {
      self->submit_singly(events, merged);
    }
    self->measure(refused == nullptr ? events.event_count() : 0, submitted);
    self->submit_queued(std::move(rest));
  };
  submit_(events, options, std::move(done));
}

void EventMerger::submit_singly(const wire::PublishView& events, Queued& queued) {
  for (std::uint32_t ordinal = 0; ordinal < events.event_count(); ++ordinal) {
    auto alone = wire::PublishView::verify(wire::excerpt(events, ordinal, 1, 0)).value();
    submit_(std::move(alone), queued.options, std::move(queued.dones[ordinal]));
  }
}

void EventMerger::measure(std::size_t event_count, Clock::time_point submitted) {
  const auto now = Clock::now();
  const Clock::duration singly = kTimePerSingleEvent * static_cast<std::int64_t>(event_count);
  time_lost_ = std::max(time_lost_ + (now - submitted) - singly, Clock::duration::zero());
  if (time_lost_ < kTimeLostMax) { return; }
  time_lost_ = {};
  paused_until_ = now + kMergingPause;
}

}  // namespace weir::broker
