#include "broker/service/write/publish_lane.hpp"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <iterator>
#include <utility>

#include "broker/core/features/kafka/kafka.hpp"
#include "broker/runtime/hop.hpp"
#include "wire/framer.hpp"

namespace weir::broker {
namespace asio = boost::asio;

namespace {

/// How long answers are given out in one turn. One that is written to a socket takes 10 to 30 microseconds, and clients
/// that are answered in one turn send their next requests together: they share an entry, and its flush.
constexpr std::chrono::milliseconds kTurnTime{4};
/// Beyond these, waking the core costs little beside the requests themselves, and it should begin with them.
constexpr std::size_t kGatheredMax = 32;
constexpr std::size_t kGatheredBytesMax = std::size_t{8} << 10U;
/// A connection with fewer writes in flight seldom fills a frame, and would only wait for the workers.
constexpr std::size_t kFloodInFlightMin = 128;
/// A write that waits for compression is refused at most this long after its timeout.
constexpr std::chrono::milliseconds kLateCheckInterval{20};

}  // namespace

void PublishLane::write(std::uint64_t connection, WriteRequest request, WriteOptions options, Done done,
                        SharedPipeline pipeline) {
  end_own_bundle(connection);
  enqueue(
      connection,
      {.request = std::move(request), .options = options, .done = std::move(done), .pipeline = std::move(pipeline)});
}

void PublishLane::publish(Sender sender, const wire::EventView& event, const WriteOptions& options, Done done) {
  if (needs_own_bundle(sender)) {
    own_bundle(sender.connection, options)->add(event, std::move(done));
    return;
  }
  const auto next = ready();
  if (next->events && !next->events->takes(options)) { next->end_bundle(); }
  if (!next->events) { next->events.emplace(options.timeout_ms); }
  next->events->add(event, std::move(done));
}

// --- compression

bool PublishLane::needs_own_bundle(Sender sender) const {
  return (wants_frames_ && sender.in_flight >= kFloodInFlightMin) || own_bundles_.contains(sender.connection) ||
         waits_for_frames(sender.connection);
}

std::shared_ptr<EventBundler> PublishLane::own_bundle(std::uint64_t connection, const WriteOptions& options) {
  auto events = own_bundles_[connection].lock();
  if (events && events->takes(options)) { return events; }
  end_own_bundle(connection);
  events = std::make_shared<EventBundler>(options.timeout_ms);
  own_bundles_[connection] = events;
  fill(connection, events, 0);
  return events;
}

void PublishLane::fill(std::uint64_t connection, std::shared_ptr<EventBundler> events, std::size_t seen_count) {
  asio::post(net_, [self = shared_from_this(), connection, events = std::move(events), seen_count]() mutable {
    const auto own = self->own_bundles_.find(connection);
    if (own == self->own_bundles_.end() || own->second.lock() != events) { return; }  // it has ended already
    if (const std::size_t count = events->count(); count > seen_count) {
      self->fill(connection, std::move(events), count);
    } else {
      self->end_own_bundle(connection);
    }
  });
}

void PublishLane::end_own_bundle(std::uint64_t connection) {
  const auto own = own_bundles_.extract(connection);
  if (const auto events = own ? own.mapped().lock() : nullptr) { enqueue(connection, std::move(*events).finish()); }
}

bool PublishLane::waits_for_frames(std::uint64_t connection) const {
  const auto queue = unframed_.lock();
  return queue && queue->holds(connection);
}

void PublishLane::enqueue(std::uint64_t connection, LaneWrite write) {
  const bool waits = waits_for_frames(connection) || (wants_frames_ && FramingQueue::is_batch(write.request));
  if (!waits) {
    add_ready(std::move(write));
    return;
  }
  auto queue = unframed_.lock();
  if (!queue) { unframed_ = queue = std::make_shared<FramingQueue>(); }
  queue->push(connection, std::move(write), FramingQueue::Clock::now());
  advance(queue);
  if (!std::exchange(refuses_late_, true)) { spawn(net_, refuse_late(shared_from_this())); }
}

void PublishLane::advance(const std::shared_ptr<FramingQueue>& queue) {
  while (auto job = queue->start_job(wants_frames_)) { compress(*std::move(job), queue); }
  const auto now = FramingQueue::Clock::now();
  while (auto write = queue->pop_ready(now)) { add_ready(*std::move(write)); }
}

// The worker keeps neither lane nor queue: what they own may only be destroyed on the net thread.
void PublishLane::compress(FramingQueue::Job job, std::shared_ptr<FramingQueue> queue) {
  auto finish = [self = shared_from_this(), queue = std::move(queue)](FramingQueue::Job finished) {
    queue->finish(std::move(finished));
    self->advance(queue);
  };
  asio::post(workers_, [job = std::move(job), reply = reply_on(net_, std::move(finish))]() mutable {
    thread_local wire::Framer framer;
    job.events = framer.framed(job.events);
    reply(std::move(job));
  });
}

asio::awaitable<void> PublishLane::refuse_late(std::shared_ptr<PublishLane> self) {
  asio::steady_timer timer(self->net_);
  while (!self->unframed_.expired()) {
    timer.expires_after(kLateCheckInterval);
    co_await timer.async_wait(kAwait);
    const auto queue = self->unframed_.lock();
    if (!queue) { break; }
    auto answers = std::make_shared<Answers>();
    for (Done& done : queue->drop_late(FramingQueue::Clock::now())) {
      answers->push_back(
          {std::move(done), wire::refusal(wire::RefusalKind::overloaded,
                                          "it waited for compression until its timeout; nothing was stored")});
    }
    if (!answers->empty()) { self->arrived(std::move(answers)); }
  }
  self->refuses_late_ = false;
}

// --- to the core

void PublishLane::Ready::end_bundle() {
  if (events) { requests.push_back(std::move(*events).finish()); }
  events.reset();
}

std::size_t PublishLane::Ready::count() const {
  std::size_t count = events ? events->count() : 0;
  for (const LaneWrite& each : requests) { count += std::max<std::size_t>(each.bundled.size(), 1); }
  return count;
}

bool PublishLane::Ready::has_room() const {
  if (count() >= kGatheredMax) { return false; }
  std::size_t bytes = events ? events->bytes() : 0;
  for (const LaneWrite& each : requests) {
    if (const auto* view = std::get_if<wire::PublishView>(&each.request)) { bytes += view->bytes().size(); }
  }
  return bytes < kGatheredBytesMax;
}

std::shared_ptr<PublishLane::Ready> PublishLane::ready() {
  auto writes = ready_.lock();
  if (!writes) {
    ready_ = writes = std::make_shared<Ready>();
    writes->requests.reserve(last_gathered_);
    gather(writes, 0);
  }
  return writes;
}

void PublishLane::add_ready(LaneWrite write) {
  const auto next = ready();
  next->end_bundle();  // it may have earlier events of the same connection
  next->requests.push_back(std::move(write));
}

// A connection that pipelines brings one request per turn, so the first turn alone would hand them over one by one.
void PublishLane::gather(std::shared_ptr<Ready> writes, std::size_t seen_count) {
  asio::post(net_, [self = shared_from_this(), writes = std::move(writes), seen_count]() mutable {
    if (const std::size_t count = writes->count(); count > seen_count && writes->has_room()) {
      self->gather(std::move(writes), count);
      return;
    }
    self->ready_.reset();
    writes->end_bundle();
    self->last_gathered_ = std::min(writes->requests.size(), 2 * kGatheredMax);
    asio::post(self->core_,
               [self, requests = std::move(writes->requests)]() mutable { self->take(std::move(requests)); });
  });
}

void PublishLane::take(Requests requests) {
  for (LaneWrite& write : requests) {
    if (!write.bundled.empty()) {
      take_bundle(std::move(write));
      continue;
    }
    auto& [request, options, done, pipeline, bundled] = write;
    const TraceId trace = options.traced_since_us ? consensus_.begin_trace(request, *options.traced_since_us) : 0;
    const auto* const view = pipeline == nullptr ? std::get_if<wire::PublishView>(&request) : nullptr;
    auto events = view == nullptr ? std::nullopt : std::optional(*view);
    auto reply = [self = shared_from_this(), events = std::move(events),
                  done = std::move(done)](wire::Outcome outcome) mutable {
      if (events) { self->node_.mark_partitioned(*events, outcome); }
      self->answer(std::move(done), std::move(outcome));
    };
    if (pipeline != nullptr) {
      node_.feature<Kafka>().produce(std::move(pipeline), std::get<wire::PublishView>(std::move(request)),
                                     options.timeout_ms, std::move(reply));
    } else {
      node_.write(std::move(request), options.timeout_ms, std::move(reply), trace);
    }
  }
}

void PublishLane::take_bundle(LaneWrite write) {
  const auto& events = std::get<wire::PublishView>(write.request);
  auto reply = [self = shared_from_this(), events,
                dones = std::make_shared<std::vector<Done>>(std::move(write.bundled))](std::uint32_t ordinal,
                                                                                       wire::Outcome outcome) {
    self->node_.mark_partitioned(events, outcome, ordinal);
    self->answer(std::move((*dones)[ordinal]), std::move(outcome));
  };
  node_.write_bundle(events, write.options.timeout_ms, std::move(reply));
}

// --- back from the core

void PublishLane::answer(Done done, wire::Outcome outcome) {
  auto answers = answers_.lock();
  if (!answers) {
    answers = std::make_shared<Answers>();
    answers_ = answers;
    // All answers of the entry that is being applied go over together.
    after_turn_([self = shared_from_this(), answers]() mutable {
      self->answers_.reset();
      asio::post(self->net_, [self, gathered = std::move(answers)]() mutable { self->arrived(std::move(gathered)); });
    });
  }
  answers->push_back({std::move(done), std::move(outcome)});
}

void PublishLane::arrived(std::shared_ptr<Answers> answers) {
  if (const auto earlier = arrived_.lock()) {
    std::ranges::move(*answers, std::back_inserter(*earlier));
    return;
  }
  arrived_ = answers;
  hand_out(std::move(answers));
}

bool PublishLane::has_more_answers() const {
  const auto answers = hands_out_ ? arrived_.lock() : nullptr;
  return answers && !answers->empty();
}

void PublishLane::after_answers(std::move_only_function<void()> task) {
  if (const auto answers = arrived_.lock()) {
    answers->push_back({[task = std::move(task)](const wire::Outcome& /*none*/) mutable { task(); }, {}});
  }
}

void PublishLane::hand_out(std::shared_ptr<Answers> answers) {
  const auto turn_ends = std::chrono::steady_clock::now() + kTurnTime;
  hands_out_ = true;
  do {
    Answer next = std::move(answers->front());
    answers->pop_front();
    next.done(std::move(next.outcome));
  } while (!answers->empty() && std::chrono::steady_clock::now() < turn_ends);
  hands_out_ = false;
  if (answers->empty()) {
    arrived_.reset();
    return;
  }
  asio::post(net_, [self = shared_from_this(), answers = std::move(answers)]() mutable {
    self->hand_out(std::move(answers));
  });
}

}  // namespace weir::broker
