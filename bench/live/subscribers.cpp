#include "bench/live/subscribers.hpp"

#include <thread>

namespace weir::bench::live {
namespace {

// How many connections are being opened at a time. A first join only prepares a measurement, and should leave no peak
// in the server's memory. Resuming is a storm, as far as listen queues allow. Handshakes of TLS must not time out.
constexpr std::size_t kOpeningAtFirst = 100;
constexpr std::size_t kOpeningToResume = 500;
constexpr std::size_t kOpeningWithTls = 20;
/// The caller looks at its deadline and its publisher so often.
constexpr int kBlockMs = 5;
/// A server sends to some tens of connections meanwhile.
constexpr std::chrono::microseconds kNap{300};

std::uint64_t ns_between(Clock::time_point from, Clock::time_point to) {
  return static_cast<std::uint64_t>(std::chrono::nanoseconds{to - from}.count());
}

}  // namespace

Subscribers::Subscribers(const Target& target, std::uint16_t port) : target_(target), port_(port) {
  Listener& listener = *this;
  for (std::size_t number = 0; number < target.workload.connections; ++number) {
    connections_.emplace_back(target, listener, number);
  }
}

std::uint64_t Subscribers::join(std::span<const std::uint32_t> sequences) {
  const Workload& workload = target_.workload;
  const bool is_first = next_.empty();
  next_.resize(workload.subscriptions);
  awaited_.assign(workload.connections, {});
  std::uint64_t missed = 0;
  for (std::size_t s = 0; s < workload.subscriptions; ++s) {
    const std::uint32_t published = sequences[workload.stream_of(s)];
    if (is_first) { next_[s] = published; }
    Awaited& awaited = awaited_[s % workload.connections];
    ++awaited.confirmations;
    awaited.events += published - next_[s];
    missed += published - next_[s];
  }
  are_connected_ = true;
  join_began_ = Clock::now();
  joining_ = unopened_ = workload.connections;
  opening_ = 0;
  opening_max_ = is_first ? kOpeningAtFirst : kOpeningToResume;
  if (target_.tls) { opening_max_ = kOpeningWithTls; }
  return missed;
}

void Subscribers::leave() {
  for (Connection& connection : connections_) { connection.close(); }
  are_connected_ = false;
  joining_ = unopened_ = 0;
}

void Subscribers::serve(Wait wait) {
  open_more();
  const auto ready = poller_.wait(wait == Wait::not_at_all ? 0 : kBlockMs);
  for (const epoll_event& event : ready) { static_cast<Connection*>(event.data.ptr)->serve(buffer_); }
  if (wait == Wait::nap && !ready.empty() && ready.size() < Poller::kReadyMax) { std::this_thread::sleep_for(kNap); }
}

Traffic Subscribers::traffic() {
  Traffic sum;
  for (Connection& connection : connections_) {
    const Traffic one = connection.socket() != nullptr ? connection.socket()->traffic() : Traffic{};
    sum.bytes += one.bytes;
    sum.segments += one.segments;
  }
  return sum;
}

void Subscribers::open_more() {
  for (; unopened_ > 0 && opening_ < opening_max_; --unopened_, ++opening_) {
    connections_[connections_.size() - unopened_].open(port_, &poller_);
  }
}

void Subscribers::on_event(Connection& connection, const Stamp& stamp) {
  const Workload& workload = target_.workload;
  const std::size_t number = *connection.number();
  const bool is_hot = workload.is_hot();
  const std::size_t subscription = is_hot ? number : stamp.stream;
  const bool is_own = stamp.stream < workload.streams() && (is_hot || subscription % workload.connections == number);
  if (!is_own || stamp.sequence < next_[subscription]) {
    ++counts_.wrong;
    return;
  }
  // What was skipped stays missing.
  next_[subscription] = stamp.sequence + 1;
  ++counts_.delivered;
  if (joining_ == 0) {
    counts_.latencies.record(ns_between(stamp.due, connection.read_at()));
  } else if (awaited_[number].events > 0) {
    --awaited_[number].events;
    check_joined(connection);
  }
}

void Subscribers::on_confirmation(Connection& connection) {
  std::size_t& confirmations = awaited_[*connection.number()].confirmations;
  if (confirmations == 0) {
    on_error("a subscription was confirmed twice");
  } else if (--confirmations == 0) {
    --opening_;
    check_joined(connection);
  }
}

void Subscribers::on_error(std::string_view text) {
  count_error(counts_.errors, text);
}

void Subscribers::check_joined(const Connection& connection) {
  const Awaited& awaited = awaited_[*connection.number()];
  if (awaited.confirmations > 0 || awaited.events > 0) { return; }
  --joining_;
  counts_.latencies.record(ns_between(join_began_, connection.read_at()));
}

}  // namespace weir::bench::live
