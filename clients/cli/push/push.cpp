#include "clients/cli/push/push.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <cmath>
#include <future>
#include <random>
#include <thread>
#include <utility>

#include "clients/cli/base/stop_signals.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/push/push_endpoint.hpp"
#include "clients/cli/push/push_expiry.hpp"
#include "clients/cpp/worker.hpp"
#include "values/secret.hpp"
#include "values/typed.hpp"
#include "values/url.hpp"

namespace weir::cli {
namespace {

/// How often a delivery that waits looks after its lease and for a stop. Well within a third of the shortest lease.
constexpr std::chrono::milliseconds kPushTick{100};
constexpr std::chrono::seconds kPushLeaseMin{1};
/// It outlasts any outage of the cluster.
constexpr std::chrono::years kPushPatience{100};
constexpr std::uint64_t kPushPrefetchMax = 1'000;  // of a claim (docs/api/groups.md)

/// Doubles with each delivery. The jitter spreads out events that have failed together.
std::chrono::milliseconds push_backoff(const PushOptions& options, const client::Error& error,
                                       std::uint64_t deliveries) {
  constexpr double kJitter = 0.25;
  std::random_device random;
  const double doubled_s =
      std::min(options.backoff_s * std::exp2(static_cast<double>(deliveries)), options.max_backoff_s);
  const auto delay = as_milliseconds(doubled_s * std::uniform_real_distribution(1 - kJitter, 1.0)(random));
  return error.problem && error.problem->retry_after ? std::max(delay, *error.problem->retry_after) : delay;
}

void say_push_notice(const client::WorkerNotice& notice) {
  switch (notice.kind) {
    case client::WorkerNotice::Kind::connection_lost:
      return say("connection to the cluster lost (" + escape(notice.detail) + "), retrying");
    case client::WorkerNotice::Kind::resumed:
      return say("resumed");
    case client::WorkerNotice::Kind::lease_lost:
      return say("a lease ended before the commit; its events are delivered again");
    case client::WorkerNotice::Kind::held_up:
      return say("only retries are delivered for now: " + escape(notice.detail));
    case client::WorkerNotice::Kind::handler_failed:
      break;  // Pusher::deliver has named the event
  }
}

client::WorkerOptions push_worker_options(const PushOptions& options, std::atomic<bool>& has_missed_events) {
  return {.topics = {options.pattern},
          .from = options.from,
          .max = options.prefetch,
          .lease = as_milliseconds(options.lease_s),
          .payload = client::Payload::exact,
          .reconnect_for = kPushPatience,
          .on_gap =
              [&has_missed_events](const std::string& detail) {
                has_missed_events = true;
                say("gap: " + escape(detail));
              },
          .on_notice = say_push_notice,
          .concurrency = options.concurrency,
          .backoff = [&options](const client::Error& error,
                                std::uint64_t deliveries) { return push_backoff(options, error, deliveries); },
          .is_created = true};
}

class Pusher {
 public:
  Pusher(const PushOptions& options, client::ClientOptions settings, client::Members members,
         PushEndpoint::Options endpoint)
      : format_(options.format == "cloudevents" ? PushFormat::cloud_event : PushFormat::published),
        warns_of_bodies_(format_ == PushFormat::published && !options.secret_file.empty()),
        // Time for the requests in flight, then for a commit and a nack.
        grace_(std::chrono::ceil<std::chrono::seconds>(endpoint.timeout + 2 * settings.deadline)),
        endpoint_(std::move(endpoint)),
        expiring_(settings, std::move(members)),
        worker_(std::move(settings), options.group, push_worker_options(options, has_missed_events_)) {}

  ExitCode run() {
    client::Result<void> ran;
    {
      const StopSignals signals([this] { worker_.stop(); }, grace_);
      ran = worker_.run([this](const client::ReceivedEvent& event) { return deliver(event); });
    }
    say(std::to_string(delivered_count_) + " delivered, " + std::to_string(failed_count_) + " requests failed");
    if (is_gone_) {
      return refuse("the endpoint responded 410 Gone, so it wants no more events; they stay in the group");
    }
    if (!ran) { return report(ran.error()); }
    return has_missed_events_ ? ExitCode::refused : ExitCode::ok;
  }

 private:
  client::Result<void> deliver(const client::ReceivedEvent& event) {
    if (!await_end_of_pause()) { return client::failure(client::errc::unreachable, "not sent"); }
    // On another thread, because only this one can renew the lease meanwhile.
    auto request = std::async(std::launch::async, [&] { return post(event); });
    while (request.wait_for(kPushTick) != std::future_status::ready) { worker_.keep_lease(); }
    auto posted = request.get();
    if (posted) {
      ++delivered_count_;
      return posted;
    }
    ++failed_count_;
    say(escape(event.topic) + " " + offset_text(named_partition(event), event.offset) + ": " +
        escape(posted.error().text));
    if (posted.error().problem) { warn_unless_json(event); }
    if (posted.error().problem && posted.error().problem->status == 410) {
      is_gone_ = true;
      worker_.stop();
    }
    return posted;
  }

  client::Result<void> post(const client::ReceivedEvent& event) {
    const auto offsets = expiring_.offsets_of(event);
    if (!offsets) { return client::failure(offsets.error().code, "not sent: " + offsets.error().text); }
    return endpoint_.post(push_message(event, format_, *offsets));
  }

  /// The libraries of Standard Webhooks parse the body after they have verified it, and throw if it is no JSON.
  void warn_unless_json(const client::ReceivedEvent& event) {
    if (!warns_of_bodies_ || has_json_type(event) || !warns_of_bodies_.exchange(false)) { return; }
    say("weir: " + escape(event.topic) + " " + offset_text(named_partition(event), event.offset) +
        " is not JSON, which webhook libraries refuse; --format cloudevents sends every event as JSON");
  }

  /// False if the worker stops or loses its lease first. Neither counts as a delivery.
  bool await_end_of_pause() {
    while (client::Clock::now() < endpoint_.paused_until()) {
      std::this_thread::sleep_until(std::min(endpoint_.paused_until(), client::Clock::now() + kPushTick));
      if (worker_.is_stopping() || !worker_.keep_lease()) { return false; }
    }
    return true;
  }

  PushFormat format_;
  std::atomic<bool> warns_of_bodies_;
  std::chrono::seconds grace_;
  PushEndpoint endpoint_;
  ExpiringTopics expiring_;
  std::atomic<bool> has_missed_events_ = false;
  client::Worker worker_;
  std::atomic<std::uint64_t> delivered_count_ = 0;
  std::atomic<std::uint64_t> failed_count_ = 0;
  std::atomic<bool> is_gone_ = false;
};

client::Result<void> check_push_times(const PushOptions& options) {
  const auto lease = as_milliseconds(options.lease_s);
  if (lease < kPushLeaseMin || lease > kPushDelayMax) {
    return client::failure(client::errc::bad_argument, "--lease must be from 1s to 12h");
  }
  if (as_milliseconds(options.max_backoff_s) > kPushDelayMax || options.backoff_s > options.max_backoff_s) {
    return client::failure(client::errc::bad_argument, "--max-backoff must be at least --backoff, and at most 12h");
  }
  return {};
}

client::Result<outgoing::Server> push_server(const PushOptions& options, const values::Url& url) {
  auto proxy = outgoing::read_proxy(options.endpoint_proxy);
  if (!proxy) { return client::failure(client::errc::bad_argument, "--endpoint-proxy " + proxy.error().text); }
  outgoing::Server server{.address = url.server, .authority = url.authority, .proxy = *std::move(proxy)};
  if (!url.is_tls) {
    if (options.endpoint_ca.empty()) { return server; }
    return client::failure(client::errc::bad_argument, "--endpoint-ca needs an https:// URL");
  }
  const auto trust = tls::client_context(std::string(values::trim(options.endpoint_ca)));
  if (!trust) { return client::failure(client::errc::bad_argument, "--endpoint-ca: " + trust.error().text); }
  server.trust = *trust;
  return server;
}

client::Result<PushEndpoint::Options> push_endpoint_options(const PushOptions& options) {
  const auto url = values::parse_url(options.url);
  if (!url) {
    const std::string advice = options.url.contains('@') ? "; put Authorization into --headers-file" : "";
    return client::failure(client::errc::bad_argument, "the URL " + url.error() + advice);
  }
  auto server = push_server(options, *url);
  if (!server) { return std::unexpected(std::move(server.error())); }
  const std::string secret_file(values::trim(options.secret_file));
  auto signer = options.secret_file.empty() ? WebhookSigner() : WebhookSigner::from_file(secret_file);
  if (!signer) { return client::failure(signer.error().code, "--secret-file: " + signer.error().text); }
  const std::string headers_file(values::trim(options.headers_file));
  auto headers = options.headers_file.empty() ? std::unique_ptr<HeaderFile>() : HeaderFile::open(headers_file);
  if (!headers) { return client::failure(headers.error().code, "--headers-file: " + headers.error().text); }
  for (const std::string& file : {secret_file, headers_file}) {
    if (values::is_open_to_others(file)) {
      say("weir: every user of this machine can read " + escape(file) + "; chmod 600 it");
    }
  }
  return PushEndpoint::Options{.server = *std::move(server),
                               .target = url->target,
                               .signer = *std::move(signer),
                               .headers = *std::move(headers),
                               .concurrency = options.concurrency,
                               .timeout = as_milliseconds(options.request_timeout_s),
                               .throttle = as_milliseconds(options.backoff_s)};
}

client::Result<void> prepare_push_group(const PushOptions& options, client::Client& broker) {
  const auto change = options.settings.change();
  if (!change) { return std::unexpected(change.error()); }
  auto group = client::create_group(broker, options.group, {options.pattern}, options.from,
                                    change->order.value_or(client::Order::none), change->lanes);
  // The group is that of a later release, with its settings, and this process waits to be replaced.
  if (!group && client::has_more_topics(group.error())) { return {}; }
  if (group && change->dead_letters) {
    group = client::change_group(broker, options.group, {.dead_letters = change->dead_letters});
  }
  if (!group) { return std::unexpected(std::move(group.error())); }
  return {};
}

ExitCode run_push(const PushOptions& options, const Invocation& invocation) {
  if (auto checked = check_push_times(options); !checked) { return report(checked.error()); }
  auto endpoint = push_endpoint_options(options);
  if (!endpoint) { return report(endpoint.error()); }
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(*settings);
  if (auto prepared = prepare_push_group(options, broker); !prepared) { return report(prepared.error()); }
  // --timeout applies to the start; a claim that waits for events needs its own time.
  settings->deadline = client::ClientOptions{}.deadline;
  say("pushing " + escape(options.pattern) + " to " + escape(endpoint->server.authority) + " as group " +
      escape(options.group));
  return Pusher(options, *std::move(settings), broker.members(), *std::move(endpoint)).run();
}

void add_count_option(CLI::App& verb, const std::string& name, std::uint64_t& count, std::uint64_t max,
                      const std::string& help) {
  verb.add_option(name, count, help)
      ->transform(CLI::Validator(read_whole_number, ""))
      ->check(CLI::Range(std::uint64_t{1}, max))
      ->capture_default_str();
}

}  // namespace

void add_push(CLI::App& root, Invocation& invocation, PushOptions& options) {
  auto* verb = root.add_subcommand("push", "POST each event to an HTTP endpoint, as a webhook");
  verb->add_option("PATTERN", options.pattern, "A topic or pattern; * matches one level, ** the rest")
      ->required()
      ->check(check_not_empty, "", "");
  verb->add_option("URL", options.url, "The endpoint, http:// or https://")->required();
  verb->add_option("--group", options.group, "The consumer group that keeps the progress; it is created if necessary")
      ->required()
      ->check(check_not_empty, "", "");
  verb->add_option("--from", options.from, "Where a new group begins: earliest (default), latest, a time or a cursor")
      ->check(check_not_empty, "", "");
  add_group_settings(*verb, options.settings);
  verb->add_option("--format", options.format, "Send the payload as it was published, or within a CloudEvent")
      ->transform(values::word, "", "")
      ->check(CLI::IsMember({"published", "cloudevents"}))
      ->capture_default_str();
  verb->add_option("--secret-file", options.secret_file,
                   "Sign requests by the Standard Webhooks scheme, with each whsec_ secret in this file")
      ->check(check_not_empty, "", "");
  verb->add_option("--headers-file", options.headers_file,
                   "Send the headers in this file, such as Authorization: a line NAME: VALUE for each")
      ->check(check_not_empty, "", "");
  verb->add_option("--endpoint-proxy", options.endpoint_proxy,
                   "Reach the endpoint through this proxy: http://HOST:PORT, or file:PATH for a URL with a password")
      ->check(check_not_empty, "", "");
  verb->add_option("--endpoint-ca", options.endpoint_ca,
                   "The file with the CAs to trust for the endpoint. Default: those that this machine trusts")
      ->check(check_not_empty, "", "");
  add_count_option(*verb, "--concurrency", options.concurrency, client::Worker::kConcurrencyMax,
                   "Requests in flight, at most");
  add_count_option(*verb, "--prefetch", options.prefetch, kPushPrefetchMax,
                   "Events in each claim; they are sent one after the other, and committed together");
  add_time_option(*verb, "--request-timeout", options.request_timeout_s, "How long the endpoint may take");
  add_time_option(*verb, "--backoff", options.backoff_s, "The delay of the first retry, which then doubles");
  add_time_option(*verb, "--max-backoff", options.max_backoff_s, "The longest delay of a retry");
  add_time_option(*verb, "--lease", options.lease_s, "How long the events of a killed process wait for another");
  add_broker_options(*verb, invocation);
  add_time_option(*verb, "--timeout", invocation.timeout_s,
                  "How long to keep trying to reach the cluster at the start");
  verb->footer("Delivery is at least once: any response but 2xx is retried. SIGINT and SIGTERM stop it gracefully.");
  verb->callback([&] { invocation.exit_code = run_push(options, invocation); });
}

}  // namespace weir::cli
