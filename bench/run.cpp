#include "bench/run.hpp"

#include <algorithm>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "bench/connection.hpp"
#include "bench/pace.hpp"
#include "bench/problems.hpp"
#include "bench/protocol.hpp"
#include "bench/route.hpp"

namespace weir::bench {

namespace {

namespace asio = boost::asio;
using Clock = std::chrono::steady_clock;
using State = Connection::State;
using std::chrono::milliseconds;
using std::chrono::seconds;

/// How long to wait at the end without progress: as long as a broker waits before it reports an unknown outcome.
constexpr seconds kFarewellTime{10};
/// After Ctrl-C, the user is waiting.
constexpr seconds kShortFarewellTime{2};
constexpr milliseconds kLiveEvery{500};
/// The open loop has exact timers; this is for phase changes, reconnects and the live line.
constexpr milliseconds kPollEvery{20};
/// Bounds a turn when the sockets are always ready.
constexpr int kHandlersPerTurn = 256;
/// After so long without a byte, the leader may have changed.
constexpr milliseconds kSilenceMax{250};

std::uint64_t ns(Clock::time_point time) {
  return static_cast<std::uint64_t>(std::chrono::nanoseconds(time.time_since_epoch()).count());
}

Clock::duration in_clock(double s) {
  return std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(s));
}

class Run {
 public:
  /// Without `watch`, a connection that ends is a failure.
  Run(const BenchOptions& options, const Targets& targets, const Peer& peer, LeaderWatch* watch, const Live& live,
      const std::atomic<bool>& stop)
      : options_(options),
        targets_(targets),
        peer_(peer),
        watch_(watch),
        live_(live),
        stop_(stop),
        maker_(options.run, options.payload_size, options.ids, options.repeats, options.data, options.user),
        publishers_(options.work == Work::sub ? 0 : options.clients),
        readers_(options.readers) {}

  Tally go();

 private:
  enum class Phase : std::uint8_t { opening = 1, warm_up, measured, farewell };

  void dial(Publisher& publisher);
  void dial(Reader& reader);
  void connect(Connection& connection, Link::Handlers handlers, const std::string& opening);
  void drop(Publisher& publisher, const std::string& why);
  void drop(Reader& reader, const std::string& why);
  void end(Connection& connection, const std::string& why);
  void follow_leader();
  void poll_connections(Clock::time_point now);
  void fail(client::errc code, const std::string& why);

  Taken on_publisher_bytes(Publisher& publisher, std::string_view in);
  Taken on_reader_bytes(Reader& reader, std::string_view in);
  void on_answer(Publisher& publisher, const Answer& answer, std::uint64_t now_ns);
  void on_problem(Publisher& publisher, const std::string& problem, std::uint64_t events);
  void time_delivery(std::string_view stamped);
  void note_progress(std::uint64_t now_ns);

  void send(Publisher& publisher, std::uint64_t meant_ns);
  void send_more(Publisher& publisher);
  void send_due();

  void begin();
  void reset_counts(Phase phase);
  void finish();
  void await_rest();
  void report_live(Clock::time_point now);
  template <class Done>
  void run_until(Clock::time_point until, Done done);

  [[nodiscard]] const client::Endpoint& server() const {
    return watch_ != nullptr ? watch_->server() : targets_.server();
  }
  [[nodiscard]] bool sending() const { return phase_ == Phase::warm_up || phase_ == Phase::measured; }
  [[nodiscard]] bool published_all() const { return options_.events > 0 && tally_.totals.sent >= options_.events; }
  [[nodiscard]] std::uint64_t acknowledged() const { return tally_.totals.stored + tally_.totals.duplicates; }
  [[nodiscard]] const Connection* one_not_open() const;
  [[nodiscard]] bool delivered_all() const;
  [[nodiscard]] bool has_ended() const;

  const BenchOptions& options_;
  const Targets& targets_;
  const Peer& peer_;
  LeaderWatch* watch_;
  const Live& live_;
  const std::atomic<bool>& stop_;
  asio::io_context io_{1};
  asio::steady_timer due_{io_};
  EventMaker maker_;
  std::vector<Publisher> publishers_;  // neither is resized: handlers refer to their elements
  std::vector<Reader> readers_;
  std::optional<OpenLoop> open_loop_;
  std::uint64_t armed_for_ns_ = 0;  // when due_ expires
  std::size_t next_publisher_ = 0;
  std::uint64_t in_flight_ = 0;  // events
  std::vector<Answer> answers_;  // the answers of one turn
  Phase phase_ = Phase::opening;
  Clock::time_point phase_from_ = Clock::now();
  Clock::time_point poll_at_;
  Clock::time_point lived_at_ = Clock::now();  // the last live report
  std::uint64_t live_events_ = 0;              // events by then
  Clock::time_point heard_at_;                 // when the last bytes arrived
  std::uint64_t waiting_since_ns_ = 0;         // for the next acknowledgement; for `sub`, event
  std::future<std::vector<std::optional<NodeSample>>> before_;
  Tally tally_;
};

void Run::dial(Publisher& publisher) {
  publisher.reset(peer_.make_publish(), options_.in_flight / (options_.clients * options_.batch));
  const std::string opening = publisher.protocol->opening();
  const auto on_open = [this, &publisher, has_handshake = !opening.empty()] {
    if (has_handshake) { return; }
    publisher.opened();
    send_more(publisher);
  };
  connect(publisher,
          {.on_open = on_open,
           .on_bytes = [this, &publisher](std::string_view in) { return on_publisher_bytes(publisher, in); },
           .on_end = [this, &publisher](const std::string& why) { drop(publisher, why); }},
          opening);
}

void Run::dial(Reader& reader) {
  if (reader.from.empty()) { reader.from = options_.work == Work::sub ? "earliest" : "latest"; }
  reader.protocol = make_read_protocol(options_.protocol, server(), options_.topic, reader.from, targets_.token);
  connect(reader,
          {.on_open = [] {},
           .on_bytes = [this, &reader](std::string_view in) { return on_reader_bytes(reader, in); },
           .on_end = [this, &reader](const std::string& why) { drop(reader, why); }},
          reader.protocol->opening());
}

void Run::connect(Connection& connection, Link::Handlers handlers, const std::string& opening) {
  connection.dial(std::make_shared<Link>(io_, std::move(handlers)), Clock::now());
  connection.link().out() = opening;
  connection.link().connect(server(), targets_.trust);
}

void Run::drop(Publisher& publisher, const std::string& why) {
  const std::uint64_t lost = publisher.abandon();
  tally_.totals.unanswered += lost;
  in_flight_ -= lost;
  end(publisher, why);
}

void Run::drop(Reader& reader, const std::string& why) {
  if (const std::string& cursor = reader.protocol->state().cursor; !cursor.empty()) { reader.from = "after:" + cursor; }
  end(reader, why);
}

void Run::end(Connection& connection, const std::string& why) {
  connection.end(server().text() + ": " + why, Clock::now());
  poll_at_ = {};
  if (!connection.was_open()) {
    fail(client::errc::unreachable, "a connection could not be opened: " + connection.trouble());
  } else if (watch_ == nullptr) {
    fail(client::errc::unreachable, "a connection has ended: " + connection.trouble());
  }
}

void Run::follow_leader() {
  const std::string why = "the leader has changed";
  for (Publisher& publisher : publishers_) {
    if (publisher.is(State::open)) { publisher.leave(); }
    if (publisher.has_left() || (publisher.is(State::opening) && publisher.was_open())) { drop(publisher, why); }
  }
  for (Reader& reader : readers_) {
    if (!reader.is(State::down) && reader.was_open()) { drop(reader, why); }
  }
}

void Run::poll_connections(Clock::time_point now) {
  poll_at_ = now + kPollEvery;
  const bool is_silent =
      (in_flight_ > 0 || publishers_.empty()) && now >= std::max(heard_at_, phase_from_) + kSilenceMax;
  const bool in_trouble = phase_ != Phase::opening && (is_silent || one_not_open() != nullptr);
  if (watch_ != nullptr && watch_->poll(now, in_trouble ? LeaderWatch::kOften : LeaderWatch::kRarely)) {
    follow_leader();
  }
  const auto poll = [this, now](auto& one) {
    if (one.is_overdue(now)) { this->drop(one, "no response"); }
    if (one.was_open() && one.is_lost(now)) {
      this->fail(client::errc::unreachable, "the cluster has not come back within 30 s: " + one.trouble());
    }
    if (one.may_dial(now) && !tally_.failure) { this->dial(one); }
  };
  for (Reader& reader : readers_) { poll(reader); }
  for (Publisher& publisher : publishers_) { poll(publisher); }
}

void Run::fail(client::errc code, const std::string& why) {
  if (tally_.failure) { return; }
  tally_.failure = code == client::errc::unreachable ? unavailable(why) : client::failure(code, why).error();
}

Taken Run::on_publisher_bytes(Publisher& publisher, std::string_view in) {
  std::size_t head = 0;
  if (publisher.is(State::opening)) {
    auto taken = publisher.protocol->open(in);
    if (!taken || *taken == 0) { return taken; }
    head = *taken;
    publisher.opened();
  }
  auto taken = publisher.protocol->take(in.substr(head), answers_, publisher.link().out());
  heard_at_ = Clock::now();
  const std::uint64_t now_ns = ns(heard_at_);
  const std::uint64_t before = acknowledged();
  for (const Answer& answer : answers_) { on_answer(publisher, answer, now_ns); }
  answers_.clear();
  if (acknowledged() > before) {
    publisher.served(heard_at_);
    note_progress(now_ns);
  }
  if (publisher.protocol->is_ending()) {
    publisher.leave();
  } else if (!taken) {
    fail(client::errc::bad_answer, "a publisher's connection has ended: " + taken.error());
  }
  if (!taken) { return taken; }
  if (publisher.has_left()) { return std::unexpected("the server takes no more requests"); }
  send_more(publisher);
  return head + *taken;
}

void Run::on_answer(Publisher& publisher, const Answer& answer, std::uint64_t now_ns) {
  const auto [sent_ns, events] = publisher.remove(answer.rid);
  if (events == 0) { return fail(client::errc::bad_answer, "an answer to a request that was not sent"); }
  in_flight_ -= events;
  if (!answer.problem.empty()) { return on_problem(publisher, answer.problem, events); }
  if (answer.stored + answer.duplicates != events) {
    fail(client::errc::bad_answer, "an answer to " + std::to_string(events) + " events counts " +
                                       std::to_string(answer.stored + answer.duplicates));
  }
  tally_.totals.stored += answer.stored;
  tally_.totals.duplicates += answer.duplicates;
  if (!sending()) { return; }
  tally_.acknowledged += events;
  tally_.duplicates += answer.duplicates;
  tally_.acknowledging.record(now_ns > sent_ns ? now_ns - sent_ns : 0);
}

void Run::on_problem(Publisher& publisher, const std::string& problem, std::uint64_t events) {
  (leaves_outcome_open(problem) ? tally_.totals.unanswered : tally_.totals.refused) += events;
  tally_.problems[problem] += events;
  if (watch_ == nullptr) { return; }
  if (calls_for_another_node(problem)) { publisher.leave(); }
  if (const std::string_view remedy = remedy_for(problem); !remedy.empty() && acknowledged() == 0) {
    fail(client::errc::refused, "the events are refused with " + problem + ": " + std::string(remedy));
  }
}

Taken Run::on_reader_bytes(Reader& reader, std::string_view in) {
  std::size_t head = 0;
  if (reader.is(State::opening)) {
    auto taken = reader.protocol->open(in);
    if (!taken || *taken == 0) { return taken; }
    head = *taken;
    reader.opened();
  }
  heard_at_ = Clock::now();
  const std::uint64_t before = reader.events;
  const auto on_event = [this, &reader](std::string_view payload) {
    ++reader.events;
    ++tally_.totals.delivered;
    if (!sending()) { return; }
    ++tally_.delivered;
    tally_.delivered_bytes += payload.size();
    if (options_.work != Work::sub && !options_.user.stamps_ids) { time_delivery(payload); }
  };
  Heard heard{.event = on_event, .caught_up = [&reader] { reader.caught_up = true; }};
  if (options_.user.stamps_ids) { heard.id = std::bind_front(&Run::time_delivery, this); }
  auto taken = reader.protocol->take(in.substr(head), heard, reader.link().out());
  if (reader.events > before && options_.work == Work::sub) { note_progress(ns(heard_at_)); }
  if (reader.protocol->state().is_ending) { return std::unexpected("the server has ended the stream"); }
  if (taken) { return head + *taken; }
  fail(client::errc::bad_answer, "a reader's connection has ended: " + taken.error());
  return taken;
}

void Run::time_delivery(std::string_view stamped) {
  if (!sending()) { return; }
  const auto meant_ns = stamp_of(stamped);
  if (!meant_ns) { return fail(client::errc::refused, "another program publishes to this --topic"); }
  tally_.delivering.record(std::max(ns(heard_at_), *meant_ns) - *meant_ns);
}

void Run::note_progress(std::uint64_t now_ns) {
  if (!sending()) { return; }
  tally_.pause_ns = std::max(tally_.pause_ns, now_ns - std::min(now_ns, waiting_since_ns_));
  waiting_since_ns_ = open_loop_ && in_flight_ == 0 ? std::max(now_ns, open_loop_->next_due()) : now_ns;
}

void Run::send(Publisher& publisher, std::uint64_t meant_ns) {
  std::size_t count = options_.batch;
  if (options_.events > 0) {
    count = static_cast<std::size_t>(std::min<std::uint64_t>(count, options_.events - tally_.totals.sent));
  }
  const std::uint64_t rid = publisher.add({.sent_ns = meant_ns, .events = count});
  tally_.totals.sent += count;
  in_flight_ += count;
  publisher.protocol->append(publisher.link().out(), rid, maker_.make(count, meant_ns));
}

/// Closed loop: sends as many requests as may be under way.
void Run::send_more(Publisher& publisher) {
  if (open_loop_) { return send_due(); }
  while (sending() && publisher.has_room() && !published_all()) { send(publisher, ns(Clock::now())); }
  publisher.link().flush();
}

/// Open loop: sends each due request as soon as a connection has room for it.
void Run::send_due() {
  if (!sending()) { return; }
  const std::uint64_t now_ns = ns(Clock::now());
  // If no connection has room, the next answer or reconnect makes some.
  for (std::size_t busy = 0; busy < publishers_.size() && open_loop_->is_due(now_ns) && !published_all();) {
    Publisher& publisher = publishers_[std::exchange(next_publisher_, (next_publisher_ + 1) % publishers_.size())];
    busy = publisher.has_room() ? 0 : busy + 1;
    if (busy == 0) { send(publisher, open_loop_->take()); }
  }
  for (const Publisher& publisher : publishers_) { publisher.link().flush(); }
  const std::uint64_t due_ns = open_loop_->next_due();
  if (due_ns <= now_ns && !published_all()) { tally_.was_window_full = true; }
  if (due_ns <= now_ns || std::exchange(armed_for_ns_, due_ns) == due_ns) { return; }
  due_.expires_at(Clock::time_point(std::chrono::nanoseconds(due_ns)));
  due_.async_wait([this](boost::system::error_code error) {
    if (!error) { send_due(); }
  });
}

template <class Done>
void Run::run_until(Clock::time_point until, Done done) {
  for (auto now = Clock::now(); !tally_.failure && !done() && now < until; now = Clock::now()) {
    if (now >= poll_at_) { poll_connections(now); }
    if (live_ && now >= lived_at_ + kLiveEvery) { report_live(now); }
    io_.restart();
    if (io_.run_one_until(std::min(until, poll_at_)) == 0) { continue; }
    for (int turn = 0; turn < kHandlersPerTurn && io_.poll_one() > 0;) { ++turn; }
  }
}

void Run::begin() {
  before_ = std::async(std::launch::async, peer_.sample);
  before_.wait();  // a short run would be over before the counters are read
  reset_counts(options_.warm_up_s > 0 ? Phase::warm_up : Phase::measured);
  waiting_since_ns_ = ns(phase_from_);
  if (options_.rate > 0) { open_loop_.emplace(ns(phase_from_), options_.rate, options_.batch); }
  for (Publisher& publisher : publishers_) { send_more(publisher); }
}

void Run::reset_counts(Phase phase) {
  phase_ = phase;
  tally_.restart();
  tally_.is_of_warm_up = phase == Phase::warm_up;
  tally_.own_cpu_s = own_cpu_s();
  phase_from_ = Clock::now();
}

void Run::finish() {
  const auto now = Clock::now();
  if (!published_all() || in_flight_ > 0) { note_progress(ns(now)); }
  phase_ = Phase::farewell;
  tally_.seconds = std::chrono::duration<double>(now - std::exchange(phase_from_, now)).count();
  tally_.own_cpu_s = own_cpu_s() - tally_.own_cpu_s;
  due_.cancel();
  // The order matters: a very short bench ends while the first counters are still being read.
  const auto before = before_.get();
  tally_.nodes = use_between(targets_, before, peer_.sample());
}

/// Waits for responses, deliveries and reconnects, as long as any of the first two come.
void Run::await_rest() {
  const auto is_settled = [this] {
    return in_flight_ == 0 && (options_.work == Work::sub || delivered_all()) && one_not_open() == nullptr;
  };
  const auto progress = [this] { return std::pair(in_flight_, tally_.totals.delivered); };
  if (stop_) { run_until(Clock::now() + kShortFarewellTime, is_settled); }
  for (bool has_moved = true; has_moved;) {
    const auto before = progress();
    run_until(Clock::now() + kFarewellTime, [&] { return stop_ || is_settled(); });
    has_moved = progress() != before;
  }
  tally_.totals.unanswered += in_flight_;
  if (const Connection* const down = one_not_open(); down != nullptr && !stop_) {
    fail(client::errc::unreachable, "the cluster has not come back: " + down->trouble());
  }
}

void Run::report_live(Clock::time_point now) {
  const std::uint64_t events = readers_.empty() ? acknowledged() : tally_.totals.delivered;
  const double since = std::chrono::duration<double>(now - std::exchange(lived_at_, now)).count();
  std::string_view doing = phase_ == Phase::warm_up ? "warming up" : "measuring";
  if (phase_ == Phase::farewell) { doing = "finishing"; }
  if (phase_ == Phase::opening || one_not_open() != nullptr) { doing = "connecting"; }
  live_(doing, std::chrono::duration<double>(now - phase_from_).count(),
        static_cast<double>(events - std::exchange(live_events_, events)) / since, tally_);
}

const Connection* Run::one_not_open() const {
  const auto is_open = [](const Connection& one) { return one.is(State::open); };
  if (const auto one = std::ranges::find_if_not(publishers_, is_open); one != publishers_.end()) { return &*one; }
  const auto one = std::ranges::find_if_not(readers_, is_open);
  return one == readers_.end() ? nullptr : &*one;
}

bool Run::delivered_all() const {
  return std::ranges::all_of(readers_, [this](const Reader& one) {
    if (options_.work != Work::sub) { return one.events >= tally_.totals.stored; }
    return (options_.stored && one.caught_up) || (options_.events > 0 && one.events >= options_.events);
  });
}

bool Run::has_ended() const {
  return stop_ || ((options_.work == Work::sub || (published_all() && in_flight_ == 0)) && delivered_all());
}

Tally Run::go() {
  const auto work = asio::make_work_guard(io_);  // the loop waits, even if every connection is down
  // The readers of `sub` connect when the clock runs, because their events flow at once.
  if (options_.work != Work::sub) {
    const auto is_ready = [this] {
      return one_not_open() == nullptr && std::ranges::all_of(readers_, &Reader::caught_up);
    };
    run_until(Clock::now() + Connection::kOpenTime, [&] { return stop_ || is_ready(); });
    if (!stop_ && !is_ready()) { fail(client::errc::unreachable, "not all connections could be opened within 10 s"); }
    if (stop_ || tally_.failure) { return std::move(tally_); }
  }
  begin();
  const auto is_over = [this] { return has_ended(); };
  run_until(phase_from_ + in_clock(options_.warm_up_s), is_over);
  if (phase_ == Phase::warm_up && !has_ended() && !tally_.failure) {
    before_ = std::async(std::launch::async, peer_.sample);
    reset_counts(Phase::measured);
  }
  run_until(phase_from_ + in_clock(options_.seconds), is_over);
  finish();
  await_rest();
  for (const Publisher& publisher : publishers_) { tally_.reconnects += publisher.reopened(); }
  const std::uint64_t wanted = options_.work == Work::sub ? options_.events : tally_.totals.stored;
  for (const Reader& reader : readers_) {
    tally_.reconnects += reader.reopened();
    // A reader of `sub` whose time was up has missed nothing.
    if (reader.caught_up) { tally_.totals.undelivered += wanted - std::min(wanted, reader.events); }
  }
  return std::move(tally_);
}

}  // namespace

Tally run_bench(const BenchOptions& options, const Targets& targets, const Live& live, const std::atomic<bool>& stop) {
  const auto topics = make_topics(options);
  LeaderWatch watch(targets);
  const Peer weir{
      .make_publish = [&] { return make_publish_protocol(options.protocol, watch.server(), topics, targets.token); },
      .sample = [&] { return sample_nodes(targets); }};
  Tally tally = std::make_unique<Run>(options, targets, weir, &watch, live, stop)->go();
  tally.interrupted = stop;
  tally.leader_changes = watch.changes();
  tally.last_leader = watch.leader();
  return tally;
}

std::expected<Tally, std::string> run_peer_bench(const BenchOptions& options, const Targets& targets,
                                                 const Peer& peer) {
  const std::atomic<bool> never{false};
  Tally tally = std::make_unique<Run>(options, targets, peer, nullptr, Live(), never)->go();
  if (tally.failure) { return std::unexpected(tally.failure->text); }
  return tally;
}

}  // namespace weir::bench
