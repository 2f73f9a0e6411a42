#include "clients/cli/apply/requests.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "clients/cli/base/invocation.hpp"

namespace weir::cli {
namespace {

constexpr std::size_t kPoolConnectionsMax = 32;
/// A connection, perhaps with its handshake, is not worth fewer requests.
constexpr std::size_t kJobsPerConnectionMin = 16;
constexpr std::chrono::milliseconds kProgressInterval{200};

void show_progress(const std::string& line) {
  static_cast<void>(std::fputs(("\r\x1b[K" + line).c_str(), stderr));
}

}  // namespace

std::optional<RequestPool::Failed> RequestPool::run(std::string_view activity, std::size_t count, const Job& job) {
  const std::size_t thread_count = std::clamp<std::size_t>(count / kJobsPerConnectionMin, 1, kPoolConnectionsMax);
  while (clients_.size() < thread_count) { clients_.emplace_back(client().options()).members() = client().members(); }
  const bool shows_progress = thread_count > 1 && is_terminal(Stream::words);
  std::atomic<std::size_t> next = 0;
  std::mutex mutex;
  std::optional<Failed> failed;
  client::Deadline show_at;
  const auto work = [&](client::Client& broker) {
    for (std::size_t number = next++; number < count; number = next++) {
      auto done = job(broker, number);
      const std::scoped_lock lock(mutex);
      if (!done) {
        next = count;
        if (!failed || number < failed->number) { failed = Failed{.number = number, .error = std::move(done.error())}; }
      } else if (shows_progress && client::Clock::now() >= show_at) {
        show_at = client::Clock::now() + kProgressInterval;
        show_progress(std::string(activity) + ' ' + std::to_string(number + 1) + " of " + std::to_string(count));
      }
    }
  };
  {
    std::vector<std::jthread> others;
    others.reserve(thread_count);
    for (std::size_t n = 1; n < thread_count; ++n) { others.emplace_back(work, std::ref(clients_[n])); }
    work(client());
  }
  if (shows_progress) { show_progress(""); }
  return failed;
}

}  // namespace weir::cli
