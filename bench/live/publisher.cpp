#include "bench/live/publisher.hpp"

#include <poll.h>

#include <algorithm>
#include <utility>

#include "bench/live/dialects.hpp"

namespace weir::bench::live {
namespace {

/// A prime above kStreamsMax: every stream has its turn, and neighbours do not follow each other.
constexpr std::uint64_t kStride = 2'654'435'761;
/// Between two reads, so that acknowledgements never pile up at the server.
constexpr int kEventsPerSend = 256;
/// While there is nothing to send at a known time.
constexpr std::chrono::milliseconds kPollInterval{1};

Clock::time_point due_time(const Job& job, Clock::time_point began, std::uint64_t event) {
  const std::uint64_t first_of_burst = event - (event % job.burst);
  const std::chrono::duration<double> after{static_cast<double>(first_of_burst) / job.rate};
  return began + std::chrono::duration_cast<Clock::duration>(after);
}

}  // namespace

Publisher::Publisher(const Target& target, std::uint16_t port)
    : target_(target),
      port_(port),
      connection_(target, *this, std::nullopt),
      sequences_(target.workload.streams() + kUnreadStreams) {}

void Publisher::connect(Clock::time_point deadline) {
  if (connection_.socket() == nullptr) { connection_.open(port_, nullptr); }
  while (!connection_.is_ready() && counts_.errors == 0 && Clock::now() < deadline) { serve(kPollInterval); }
}

void Publisher::run(const Job& job, Clock::time_point began, Clock::time_point deadline) {
  bool needs_confirmation = !target_.dialect.traits().acknowledges_events;
  while (connection_.is_ready() && counts_.acknowledged + counts_.errors < job.count && Clock::now() < deadline) {
    send_due_events(job, began);
    const bool has_sent_all = counts_.published == job.count;
    if (has_sent_all && std::exchange(needs_confirmation, false)) { target_.dialect.ask_for_confirmation(connection_); }
    connection_.socket()->flush();
    const bool is_paced = job.rate > 0 && !has_sent_all;
    const Clock::duration timeout = is_paced ? due_time(job, began, counts_.published) - Clock::now() : kPollInterval;
    serve(timeout);
  }
  counts_.unacknowledged = job.count - counts_.acknowledged;
}

void Publisher::send_due_events(const Job& job, Clock::time_point began) {
  const std::size_t streams = target_.workload.streams();
  for (int i = 0; i < kEventsPerSend && counts_.published < job.count; ++i) {
    const Clock::time_point now = Clock::now();
    const Clock::time_point due = job.rate > 0 ? due_time(job, began, counts_.published) : now;
    if (due > now || !has_capacity(job)) { return; }
    const std::size_t stream = counts_.published % job.one_in == 0 ? counts_.followed++ * kStride % streams
                                                                   : streams + (counts_.published % kUnreadStreams);
    target_.dialect.publish(connection_, {.stream = stream, .sequence = sequences_[stream]++, .due = due});
    ++counts_.published;
  }
}

bool Publisher::has_capacity(const Job& job) {
  if (job.rate > 0) { return true; }
  if (!target_.dialect.traits().acknowledges_events) { return !connection_.socket()->awaits_writable(); }
  return counts_.published - counts_.acknowledged < job.window;
}

void Publisher::serve(Clock::duration timeout) {
  const Socket* const socket = connection_.socket();
  if (socket == nullptr) { return; }
  const auto events = static_cast<short>(socket->awaits_writable() ? POLLIN | POLLOUT : POLLIN);
  pollfd watched{socket->fd(), events, 0};
  const std::int64_t ns = std::max(timeout, Clock::duration::zero()).count();
  const timespec wait{.tv_sec = ns / std::nano::den, .tv_nsec = ns % std::nano::den};
  if (ppoll(&watched, 1, &wait, nullptr) > 0) { connection_.serve(buffer_); }
}

void Publisher::on_event(Connection&, const Stamp&) {
  on_error("the publisher has received an event");
}

void Publisher::on_confirmation(Connection&) {
  counts_.acknowledged = target_.dialect.traits().acknowledges_events ? counts_.acknowledged + 1 : counts_.published;
}

void Publisher::on_error(std::string_view text) {
  count_error(counts_.errors, text);
}

}  // namespace weir::bench::live
