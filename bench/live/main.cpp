// The load generator of `bench/run live`, and the bare server that is its floor. Both use only 127.0.0.1.
//
//   live_bench floor PORT
//   live_bench DIALECT SUBSCRIBE_PORT PUBLISH_PORT ROOT SHAPE CONNECTIONS SUBSCRIPTIONS [tls] [resume]
//
// The generator reads commands from standard input, and responds to each with a line of JSON. TIMEOUT is in seconds.
//
//   join TIMEOUT                      connect and subscribe; after `leave`, resume and get all that was missed
//   leave                             reset every subscriber's connection
//   publish RATE COUNT BURST TIMEOUT  open loop; the timeout counts from when the last event is due
//   fill COUNT ONE_IN WINDOW TIMEOUT  closed loop
#include <poll.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <csignal>
#include <iostream>
#include <sstream>
#include <stdexcept>
#include <thread>

#include "bench/live/dialects.hpp"
#include "bench/live/floor.hpp"
#include "bench/live/publisher.hpp"
#include "bench/live/subscribers.hpp"

namespace weir::bench::live {
namespace {

constexpr const char* kUsage =
    "usage: live_bench floor PORT\n"
    "       live_bench weir|nats|jetstream|nchan|plain SUBSCRIBE_PORT PUBLISH_PORT ROOT\n"
    "                  hot|tagged|filtered|keyed|own|wide|any-level CONNECTIONS SUBSCRIPTIONS [tls] [resume]";
constexpr std::chrono::seconds kConnectTimeout{60};
/// Between commands, the publisher's pings are answered so often.
constexpr int kIdlePollMs = 200;
/// By default, the kernel may wake the publisher 50 µs late, which would count as latency.
constexpr unsigned long kTimerSlackNs = 1000;

Clock::time_point after(Clock::time_point start, double seconds) {
  return start + std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>{seconds});
}

class Generator {
 public:
  Generator(const Target& target, std::uint16_t subscribe_port, std::uint16_t publish_port)
      : workload_(target.workload), subscribers_(target, subscribe_port), publisher_(target, publish_port) {}

  void run() {
    while (const auto line = next_line()) {
      const Traffic before = subscribers_.traffic();
      execute(*line);
      report(before);
    }
  }

 private:
  /// Serves the connections while it waits, or the server would close them for unanswered pings.
  std::optional<std::string> next_line() {
    std::string line;
    while (true) {
      std::array<pollfd, 2> fds{{{STDIN_FILENO, POLLIN, 0}, {subscribers_.fd(), POLLIN, 0}}};
      poll(fds.data(), fds.size(), kIdlePollMs);
      subscribers_.serve(Subscribers::Wait::not_at_all);
      publisher_.poll();
      if (fds[0].revents == 0) { continue; }
      char next = 0;
      if (read(STDIN_FILENO, &next, 1) != 1) { return std::nullopt; }
      if (next == '\n') { return line; }
      line += next;
    }
  }

  void execute(const std::string& line) {
    std::istringstream words(line);
    std::string command;
    Job job;
    double timeout_s = 0;
    words >> command;
    began_ = Clock::now();
    expected_ = 0;
    if (command == "leave") {
      subscribers_.leave();
    } else if (command == "join" && words >> timeout_s) {
      join(timeout_s);
    } else if (command == "publish" && words >> job.rate >> job.count >> job.burst >> timeout_s && job.rate > 0 &&
               job.burst > 0) {
      publish(job, (static_cast<double>(job.count) / job.rate) + timeout_s);
    } else if (command == "fill" && words >> job.count >> job.one_in >> job.window >> timeout_s && job.one_in > 0) {
      publish(job, timeout_s);
    } else {
      throw std::invalid_argument("not a command: " + line);
    }
  }

  void join(double timeout_s) {
    expected_ = subscribers_.join(publisher_.sequences());
    const Clock::time_point deadline = after(began_, timeout_s);
    while (subscribers_.joining() > 0 && subscribers_.counts().errors == 0 && Clock::now() < deadline) {
      subscribers_.serve(Subscribers::Wait::nap);
      publisher_.poll();
    }
  }

  void publish(const Job& job, double timeout_s) {
    publisher_.connect(Clock::now() + kConnectTimeout);
    began_ = Clock::now();
    const Clock::time_point deadline = after(began_, timeout_s);
    const std::size_t fan_out = subscribers_.are_connected() ? workload_.subscribers_per_stream() : 0;
    const auto wait = fan_out > 1 || job.burst > 1 ? Subscribers::Wait::nap : Subscribers::Wait::block;
    std::atomic<bool> is_publishing = true;
    std::jthread thread([&] {
      publisher_.run(job, began_, deadline);
      is_publishing = false;
    });
    while (is_publishing) { subscribers_.serve(wait); }
    thread.join();
    expected_ = publisher_.counts().followed * fan_out;
    while (subscribers_.counts().delivered < expected_ && Clock::now() < deadline) {
      subscribers_.serve(wait);
      publisher_.poll();
    }
  }

  /// Errors that came between two commands count for the second.
  void report(const Traffic& before) {
    const std::chrono::duration<double> took = Clock::now() - began_;
    const Traffic traffic = subscribers_.traffic();
    const Publisher::Counts& sent = publisher_.counts();
    const Subscribers::Counts& received = subscribers_.counts();
    const auto field = [](const char* name, auto value) { std::cout << ",\"" << name << "\":" << value; };
    const auto excess = [](std::uint64_t one, std::uint64_t other) { return one - std::min(one, other); };
    const auto quantile_ms = [&](double share) {
      return static_cast<double>(received.latencies.quantile(share)) / 1e6;
    };
    std::cout << "{\"seconds\":" << took.count();
    field("published", sent.published);
    field("delivered", received.delivered);
    field("missing", excess(expected_, received.delivered));
    field("wrong", received.wrong);
    field("errors", sent.errors + received.errors);
    field("unacknowledged", sent.unacknowledged);
    field("unjoined", subscribers_.joining());
    field("bytes", excess(traffic.bytes, before.bytes));
    field("segments", excess(traffic.segments, before.segments));
    field("p50_ms", quantile_ms(0.5));
    field("p99_ms", quantile_ms(0.99));
    field("p999_ms", quantile_ms(0.999));
    field("max_ms", quantile_ms(1));
    std::cout << "}\n" << std::flush;
    publisher_.reset_counts();
    subscribers_.reset_counts();
  }

  const Workload& workload_;
  Subscribers subscribers_;
  Publisher publisher_;
  // Of the current command: its start, and the deliveries that it must bring.
  Clock::time_point began_;
  std::uint64_t expected_ = 0;
};

template <typename Number>
Number parse_positive(std::string_view word) {
  Number number = 0;
  const char* const end = std::from_chars(word.begin(), word.end(), number).ptr;
  if (end != word.end() || number == 0) { throw std::invalid_argument(kUsage); }
  return number;
}

Shape parse_shape(std::string_view word) {
  if (word == "hot") { return Shape::hot; }
  if (word == "tagged") { return Shape::tagged; }
  if (word == "filtered") { return Shape::filtered; }
  if (word == "keyed") { return Shape::keyed; }
  if (word == "own") { return Shape::own; }
  if (word == "wide") { return Shape::wide; }
  if (word == "any-level") { return Shape::any_level; }
  throw std::invalid_argument(kUsage);
}

Workload parse_workload(std::span<const std::string_view> words) {
  Workload workload{.root = std::string{words[0]},
                    .shape = parse_shape(words[1]),
                    .connections = parse_positive<std::size_t>(words[2]),
                    .subscriptions = parse_positive<std::size_t>(words[3])};
  const std::size_t most = workload.is_hot() ? workload.connections : kStreamsMax - kUnreadStreams - 1;
  if (workload.subscriptions < workload.connections || workload.subscriptions > most) {
    throw std::invalid_argument("SUBSCRIPTIONS must be from CONNECTIONS to " + std::to_string(most));
  }
  return workload;
}

void run_program(std::span<const std::string_view> words) {
  if (words.size() == 2 && words[0] == "floor") { run_floor(parse_positive<std::uint16_t>(words[1])); }
  constexpr std::size_t kRequiredWords = 7;
  if (words.size() < kRequiredWords) { throw std::invalid_argument(kUsage); }
  const auto flags = words.subspan(kRequiredWords);
  const bool has_tls = std::ranges::count(flags, "tls") == 1;
  const bool resumes = std::ranges::count(flags, "resume") == 1;
  const Workload workload = parse_workload(words.subspan(3));
  const auto dialect = make_dialect(words[0], workload, resumes ? Cursors::kept : Cursors::ignored);
  if (!dialect || flags.size() != std::size_t{has_tls} + std::size_t{resumes}) { throw std::invalid_argument(kUsage); }
  const Target target{.workload = workload, .dialect = *dialect, .tls = has_tls ? make_tls_context() : nullptr};
  Generator(target, parse_positive<std::uint16_t>(words[1]), parse_positive<std::uint16_t>(words[2])).run();
}

}  // namespace
}  // namespace weir::bench::live

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  prctl(PR_SET_TIMERSLACK, weir::bench::live::kTimerSlackNs);
  try {
    weir::bench::live::run_program(std::vector<std::string_view>(argv + 1, argv + argc));
    return 0;
  } catch (const std::invalid_argument& error) {
    std::cerr << error.what() << '\n';
    return 2;
  } catch (const std::exception& error) {
    std::cerr << "live_bench: " << error.what() << '\n';
    return 1;
  }
}
