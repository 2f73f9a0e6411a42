#include "clients/cpp/worker.hpp"

#include <algorithm>
#include <exception>
#include <future>
#include <optional>
#include <thread>
#include <utility>

#include "clients/cpp/arguments.hpp"
#include "clients/cpp/process_local.hpp"
#include "clients/cpp/text.hpp"
#include "values/utf8.hpp"

namespace weir::client {
namespace {

/// A claim in flight is never cut, as it may have been granted. So this is how long an idle worker takes to stop.
constexpr std::chrono::milliseconds kWorkerClaimWait{1'000};
/// Between attempts that failed at once.
constexpr std::chrono::milliseconds kWorkerPause{50};
/// Between claims of a group that is at its limit. Redeliveries that become due meanwhile wait this long.
constexpr std::chrono::milliseconds kWorkerQuotaPause{250};

std::unexpected<Error> unhandled_gap(const std::string& group, const std::string& detail) {
  Problem problem;
  problem.type = "urn:weir:problem:gap";
  problem.title = "Events are gone";
  problem.status = 410;
  problem.detail = detail + "; set WorkerOptions::on_gap to continue";
  return std::unexpected(refusal("group " + group, std::move(problem)));
}

std::string reason_of(const std::exception_ptr& thrown) {
  try {
    std::rethrow_exception(thrown);
  } catch (const std::exception& error) { return error.what(); } catch (...) {
    return "an exception";
  }
}

/// A reason must be UTF-8, whatever the handler said.
std::string printable_reason(std::string_view text) {
  constexpr std::size_t kReasonBytesMax = 128;  // a broker keeps no more
  std::string reason;
  while (!text.empty() && reason.size() < kReasonBytesMax) {
    const std::size_t size = values::character_size(text);
    reason += size == 0 ? "?" : text.substr(0, size);
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return reason.empty() ? "the handler failed" : reason;
}

bool has_problem(const Error& error, std::string_view name) {
  return error.problem && error.problem->name() == name;
}

}  // namespace

/// Processes one claim after the other, over its own connection.
class Worker::Slot {
 public:
  explicit Slot(Worker& worker) : worker_(worker), options_(worker.options_), client_(worker.client_options_) {}

  Result<void> run(const Handler& handler);
  bool keep_lease();
  [[nodiscard]] bool runs_on_this_thread() const { return thread_ == std::this_thread::get_id(); }
  [[nodiscard]] Client& client() { return client_; }
  /// Forgets the last run. A new thread may get the id of one that has ended.
  void reset();

 private:
  struct Held {
    GroupClaim claim;
    Deadline renewed_at;  // no later than the broker granted or renewed it
    bool is_lost = false;
    Creator creator = {};
  };
  /// How far the handler got in a claim.
  struct Progress {
    std::size_t done_count = 0;
    std::optional<Error> error = {};
    std::exception_ptr thrown = {};
  };

  Result<void> acquire();
  void top_up_allowance();
  Result<void> process(const Handler& handler);
  Progress handle_events(const Handler& handler);
  Result<void> complete(const GroupClaim& claim);
  Result<void> give_back(const GroupClaim& claim, std::size_t done_count, const NackOptions& nack);
  NackOptions nack_for(const Error& error, std::uint64_t deliveries);
  /// Sends a commit or a nack until a broker responds. False: the lease was lost.
  template <class Request>
  Result<bool> insist(Request request);
  bool should_retry(const Error& error);
  void note_served();

  Worker& worker_;
  const WorkerOptions& options_;
  Client client_;
  std::atomic<std::thread::id> thread_;
  std::optional<Held> held_;
  std::uint64_t allowance_ = 0;       // events that it may claim; it shrinks only when they are finished
  std::optional<Deadline> asked_at_;  // of the first claim without a response, whose lease a retry may return
  std::optional<Deadline> lost_at_;   // since when no member serves it
  bool is_held_up_ = false;
};

void Worker::Slot::reset() {
  thread_ = std::thread::id();
  held_.reset();
  allowance_ = 0;
  lost_at_.reset();
  is_held_up_ = false;
}

Result<void> Worker::Slot::run(const Handler& handler) {
  thread_ = std::this_thread::get_id();
  while (!worker_.is_stopping() && !worker_.has_finished()) {
    if (auto stepped = held_ ? process(handler) : acquire(); !stepped) { return stepped; }
  }
  if (!held_) { return {}; }
  const GroupClaim prefetched = std::move(std::exchange(held_, std::nullopt)->claim);
  return give_back(prefetched, 0, {.count = false});
}

void Worker::Slot::top_up_allowance() {
  allowance_ += worker_.reserve(options_.max - allowance_);
}

/// Makes one attempt to claim.
Result<void> Worker::Slot::acquire() {
  top_up_allowance();
  if (allowance_ == 0) {
    std::this_thread::sleep_for(kWorkerPause);
    return {};
  }
  if (!asked_at_) { asked_at_ = Clock::now(); }
  auto claimed = claim(client_, worker_.group_,
                       {.topics = options_.topics,
                        .from = options_.from,
                        .max = allowance_,
                        .lease = options_.lease,
                        .wait = std::min(kWorkerClaimWait, client_.options().deadline / 2),
                        .payload = options_.payload,
                        .max_bytes = options_.max_bytes});
  if (!claimed && (has_problem(claimed.error(), "quota") || has_more_topics(claimed.error()))) {
    note_served();
    if (!std::exchange(is_held_up_, true) && worker_.held_up_count_++ == 0) {
      worker_.notify(WorkerNotice::Kind::held_up, std::move(claimed.error().text));
    }
    std::this_thread::sleep_for(kWorkerQuotaPause);
    return {};
  }
  if (!claimed) {
    if (should_retry(claimed.error()) || worker_.is_stopping()) { return {}; }
    return std::unexpected(std::move(claimed.error()));
  }
  note_served();
  const Deadline asked_at = *std::exchange(asked_at_, std::nullopt);
  // Redeliveries go on while the group is at its limit.
  if ((!*claimed || (*claimed)->deliveries == 0) && std::exchange(is_held_up_, false)) { --worker_.held_up_count_; }
  if (*claimed) { held_ = Held{.claim = **std::move(claimed), .renewed_at = asked_at}; }
  return {};
}

Result<void> Worker::Slot::process(const Handler& handler) {
  const bool has_gap = !held_->claim.gap.empty();
  if (has_gap && !options_.on_gap) {
    const GroupClaim claim = std::move(std::exchange(held_, std::nullopt)->claim);
    auto settled = give_back(claim, 0, {.count = false});
    return settled ? unhandled_gap(worker_.group_, claim.gap_detail) : std::move(settled);
  }
  if (has_gap) {
    const std::scoped_lock lock(worker_.callback_mutex_);
    options_.on_gap(held_->claim.gap_detail);
  }
  const Progress progress = handle_events(handler);
  const Held held = *std::exchange(held_, std::nullopt);
  if (held.creator.is_another_process()) {
    if (progress.thrown) { std::rethrow_exception(progress.thrown); }
    return failure(errc::bad_argument, "the lease belongs to the parent process");
  }
  allowance_ -= progress.done_count;
  worker_.finished_count_ += progress.done_count;
  if (progress.done_count == held.claim.events.size()) { return complete(held.claim); }
  const bool counts = progress.error && !worker_.is_stopping() && !held.is_lost;
  const NackOptions nack = counts ? nack_for(*progress.error, held.claim.deliveries) : NackOptions{.count = false};
  auto settled = give_back(held.claim, progress.done_count, nack);
  if (progress.thrown) { std::rethrow_exception(progress.thrown); }
  if (counts) { worker_.notify(WorkerNotice::Kind::handler_failed, nack.reason); }
  return settled;
}

Worker::Slot::Progress Worker::Slot::handle_events(const Handler& handler) {
  Progress progress;
  for (const ReceivedEvent& event : held_->claim.events) {
    // Without the lease, another worker may be ahead already, and going on would break the order.
    if (progress.done_count == allowance_ || worker_.is_stopping() || !keep_lease()) { break; }
    try {
      if (auto handled = handler(event); !handled) { progress.error = std::move(handled.error()); }
    } catch (...) {
      progress.thrown = std::current_exception();
      progress.error = failure(errc::refused, reason_of(progress.thrown)).error();
    }
    if (progress.error) { break; }
    ++progress.done_count;
  }
  return progress;
}

/// Commits the whole claim, and takes the next one with the same request.
Result<void> Worker::Slot::complete(const GroupClaim& claim) {
  top_up_allowance();
  const auto commit = [&]() -> Result<void> {
    if (allowance_ == 0 || worker_.is_stopping()) {
      const auto committed = commit_group(client_, worker_.group_, claim.lease, claim.cursor);
      return committed ? Result<void>() : std::unexpected(committed.error());
    }
    if (!asked_at_) { asked_at_ = Clock::now(); }
    auto next = commit_and_claim(client_, worker_.group_, claim.lease, claim.cursor,
                                 {.max = allowance_,
                                  .lease = options_.lease,
                                  .payload = options_.payload,
                                  .max_bytes = options_.max_bytes,
                                  .topics = options_.topics});
    if (!next) { return std::unexpected(std::move(next.error())); }
    const Deadline asked_at = *std::exchange(asked_at_, std::nullopt);
    if (*next) { held_ = Held{.claim = **std::move(next), .renewed_at = asked_at}; }
    return {};
  };
  if (auto is_held = insist(commit); !is_held) { return std::unexpected(std::move(is_held.error())); }
  return {};
}

/// Commits the first `done_count` events and releases the others.
Result<void> Worker::Slot::give_back(const GroupClaim& claim, std::size_t done_count, const NackOptions& nack) {
  Result<bool> is_held = true;
  if (done_count > 0) {
    is_held =
        insist([&] { return commit_group(client_, worker_.group_, claim.lease, claim.events[done_count - 1].cursor); });
  }
  if (is_held.value_or(false)) {
    is_held = insist([&] { return nack_group(client_, worker_.group_, claim.lease, nack); });
  }
  if (!is_held) { return std::unexpected(std::move(is_held.error())); }
  return {};
}

NackOptions Worker::Slot::nack_for(const Error& error, std::uint64_t deliveries) {
  const std::scoped_lock lock(worker_.callback_mutex_);
  return {.delay = options_.backoff ? options_.backoff(error, deliveries) : options_.retry_delay,
          .reason = printable_reason(error.text)};
}

template <class Request>
Result<bool> Worker::Slot::insist(Request request) {
  while (true) {
    auto response = request();
    if (response) {
      note_served();
      return true;
    }
    Error& error = response.error();
    if (has_problem(error, "lease-lost")) {
      worker_.notify(WorkerNotice::Kind::lease_lost, std::move(error.text));
      return false;
    }
    if (worker_.is_stopping() || !should_retry(error)) { return std::unexpected(std::move(error)); }
  }
}

bool Worker::Slot::keep_lease() {
  if (!held_ || held_->is_lost || held_->creator.is_another_process()) { return false; }
  const Deadline now = Clock::now();
  if (now < held_->renewed_at + options_.lease / 3) { return true; }
  const auto renewed = renew_group(client_, worker_.group_, held_->claim.lease, options_.lease);
  if (renewed) {
    held_->renewed_at = now;
  } else {
    held_->is_lost = renewed.error().code == errc::refused || Clock::now() >= held_->renewed_at + options_.lease;
  }
  return !held_->is_lost;
}

/// Members restart, and leaders are elected.
bool Worker::Slot::should_retry(const Error& error) {
  if (error.code != errc::unreachable && error.code != errc::outcome_unknown) { return false; }
  if (!lost_at_) {
    lost_at_ = Clock::now();
    if (worker_.disconnected_count_++ == 0) { worker_.notify(WorkerNotice::Kind::connection_lost, error.text); }
  }
  std::this_thread::sleep_for(kWorkerPause);
  return Clock::now() < *lost_at_ + options_.reconnect_for;
}

void Worker::Slot::note_served() {
  if (std::exchange(lost_at_, std::nullopt) && --worker_.disconnected_count_ == 0) {
    worker_.notify(WorkerNotice::Kind::resumed, {});
  }
}

Worker::Worker(ClientOptions client, std::string group, WorkerOptions options)
    : client_options_(std::move(client)), group_(std::move(group)), options_(std::move(options)) {
  client_options_.token_callback = client_options_.token_callback.for_one_user();
}

Worker::~Worker() = default;

Result<void> Worker::run(const Handler& handler) {
  if (auto prepared = prepare(); !prepared) { return prepared; }
  // All keep to the cluster in which the group was found.
  for (std::size_t n = 1; n < slots_.size(); ++n) { slots_[n]->client().members() = slots_[0]->client().members(); }
  return slots_.size() == 1 ? slots_.front()->run(handler) : run_threads(handler);
}

Result<void> Worker::prepare() {
  if (auto valid = check_worker(options_); !valid) { return valid; }
  failing_ = false;
  reserved_count_ = 0;
  finished_count_ = 0;
  disconnected_count_ = 0;
  held_up_count_ = 0;
  while (slots_.size() < options_.concurrency) { slots_.push_back(std::make_unique<Slot>(*this)); }
  for (const auto& slot : slots_) { slot->reset(); }
  if (is_created_ || options_.topics.empty() || stopping_) { return {}; }
  if (!options_.is_created) {
    auto created =
        create_group(slots_.front()->client(), group_, options_.topics, options_.from, options_.order, options_.lanes);
    if (!created && !has_more_topics(created.error())) { return std::unexpected(std::move(created.error())); }
  }
  for (const auto& slot : slots_) { slot->client().group_memory().note_joined(group_, {.patterns = options_.topics}); }
  is_created_ = true;
  return {};
}

Result<void> Worker::run_threads(const Handler& handler) {
  const auto run_slot = [this, &handler](Slot* slot) {
    try {
      auto ran = slot->run(handler);
      if (!ran) { failing_ = true; }
      return ran;
    } catch (...) {
      failing_ = true;
      throw;
    }
  };
  // Their destructors join the threads, also when an exception leaves.
  std::vector<std::future<Result<void>>> runs;
  runs.reserve(slots_.size());
  try {
    for (const auto& slot : slots_) { runs.push_back(std::async(std::launch::async, run_slot, slot.get())); }
  } catch (const std::system_error& error) {
    failing_ = true;
    return failure(errc::bad_argument, std::string("a worker cannot start its threads: ") + error.what());
  }
  Result<void> result;
  for (auto& run : runs) {
    if (auto ran = run.get(); result && !ran) { result = std::move(ran); }
  }
  return result;
}

bool Worker::keep_lease() {
  if (slots_.size() == 1) { return slots_.front()->keep_lease(); }
  const auto slot = std::ranges::find_if(slots_, [](const auto& one) { return one->runs_on_this_thread(); });
  return slot != slots_.end() && (*slot)->keep_lease();
}

std::uint64_t Worker::reserve(std::uint64_t wanted) {
  if (options_.limit == 0) { return wanted; }
  std::uint64_t before = reserved_count_;
  while (true) {
    const std::uint64_t taken = std::min(wanted, options_.limit - before);
    if (reserved_count_.compare_exchange_weak(before, before + taken)) { return taken; }
  }
}

bool Worker::has_finished() const {
  return options_.limit != 0 && finished_count_ >= options_.limit;
}

void Worker::notify(WorkerNotice::Kind kind, std::string detail) {
  if (!options_.on_notice) { return; }
  const std::scoped_lock lock(callback_mutex_);
  options_.on_notice({.kind = kind, .detail = std::move(detail)});
}

}  // namespace weir::client
