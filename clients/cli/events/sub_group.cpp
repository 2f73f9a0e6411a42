#include "clients/cli/events/sub_group.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <utility>

#include "clients/cli/base/stop_signals.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/worker.hpp"

namespace weir::cli {
namespace {

/// Events that a member claims at once: enough to clear a backlog fast, few enough that all members get some.
constexpr std::uint64_t kClaimEvents = 100;
/// After this, events that a killed member had not printed go to another. Far longer than printing takes.
constexpr std::chrono::seconds kLease{10};
/// How long a reader of the output may stall before the lease is looked after, or a stop gives its event back.
constexpr int kStallMs = 1'000;

enum class Printed : std::uint8_t { all = 1, stopped = 2, failed = 3 };

/// Writes without a buffer, so that exactly what was printed is committed. No write blocks, as each fits into a pipe
/// that has room.
Printed write_out(std::string_view text, client::Worker& worker) {
  while (!text.empty()) {
    worker.keep_lease();
    pollfd out{.fd = STDOUT_FILENO, .events = POLLOUT, .revents = 0};
    if (::poll(&out, 1, kStallMs) <= 0) {
      if (worker.is_stopping()) { return Printed::stopped; }
      continue;
    }
    const auto count = ::write(STDOUT_FILENO, text.data(), std::min<std::size_t>(text.size(), PIPE_BUF));
    if (count < 0 && errno != EINTR && errno != EAGAIN) { return Printed::failed; }
    text.remove_prefix(count < 0 ? 0 : static_cast<std::size_t>(count));
  }
  return Printed::all;
}

void say_notice(const client::WorkerNotice& notice) {
  switch (notice.kind) {
    case client::WorkerNotice::Kind::connection_lost:
      return say("connection lost (" + escape(notice.detail) + "), going on elsewhere");
    case client::WorkerNotice::Kind::resumed:
      return say("resumed");
    case client::WorkerNotice::Kind::lease_lost:
      return say("weir: the lease of " + std::to_string(kLease.count()) +
                 " s ended before the commit; another member may print these events again");
    case client::WorkerNotice::Kind::held_up:
      return say("weir: " + escape(notice.detail));
    case client::WorkerNotice::Kind::handler_failed:
      break;  // printing fails only while the worker stops
  }
}

}  // namespace

ExitCode run_group_member(const SubOptions& options, client::ClientOptions settings, Format format) {
  {
    client::Client first(settings);
    const auto made = client::create_group(first, options.group, {options.pattern}, options.from);
    if (!made && !client::has_more_topics(made.error())) { return report(made.error()); }
  }
  // --timeout applies to the first request; a claim that waits for events needs its own time.
  settings.deadline = std::max(settings.deadline, client::ClientOptions{}.deadline);
  bool has_missed_events = false;
  const auto say_gap = [&has_missed_events](const std::string& detail) {
    has_missed_events = true;
    say("gap: " + escape(detail));
  };
  client::Worker worker(std::move(settings), options.group,
                        {.topics = {options.pattern},
                         .from = options.from,
                         .max = kClaimEvents,
                         .lease = kLease,
                         .payload = format == Format::raw ? client::Payload::exact : client::Payload::shown,
                         .limit = options.count,
                         .on_gap = say_gap,
                         .on_notice = say_notice,
                         .is_created = true});
  Printed written = Printed::all;
  client::Result<void> ran;
  {
    // Beyond the lease, there is nothing left to give back.
    const StopSignals signals([&worker] { worker.stop(); }, kLease);
    ran = worker.run([&](const client::ReceivedEvent& event) -> client::Result<void> {
      written = write_out(event_text(event, format), worker);
      if (written == Printed::all) { return {}; }
      worker.stop();
      return client::failure(client::errc::refused, "not printed");
    });
  }
  if (!ran) { return report(ran.error()); }
  if (written == Printed::failed) { return refuse("standard output cannot be written"); }
  return has_missed_events ? ExitCode::refused : ExitCode::ok;
}

}  // namespace weir::cli
