// GET /v1/raft/watch: streams what the node does for consensus, while it does it (docs/watching.md).
#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <optional>
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/stream_text.hpp"
#include "broker/http/connection/body_writer.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/member_call.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/raft_watch_members.hpp"
#include "broker/http/routes/raft_watch_text.hpp"
#include "values/quantity.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

/// How often a watcher looks. Whatever happens in between is written at once, so a busy node costs no more.
constexpr std::chrono::milliseconds kLookEvery{50};
/// How often a silent watch sends an empty line. Whoever follows several nodes notices soon when one is gone.
constexpr std::chrono::seconds kWatchHeartbeat{1};
/// How often names of members are learned, and whether there are others.
constexpr std::chrono::seconds kMembersEvery{1};
constexpr std::size_t kEventsPerLook = 1000;
/// An EventSource that reconnects gets this much again, as the clocks of nodes differ. `seq` tells what it has seen.
constexpr std::uint64_t kSeenAgainUs = 1'000'000;

constexpr auto kSince = in::text("since", "10m", "Begin with what happened since this time, or this long ago.");
constexpr auto kWholeCluster = in::flag("cluster", "Include what the other members do.").otherwise(false);
constexpr auto kFine = in::flag("fine", "Include what happens all the time.").like("false").otherwise(true);

struct WatchPlan {
  std::optional<std::uint64_t> since_us;
  watch::Detail detail = watch::Detail::everything;
  Format format = Format::ndjson;
  bool whole_cluster = false;
};

std::optional<std::uint64_t> parse_since_us(std::string_view text, std::uint64_t now_ms) {
  if (const auto number = parse_unsigned(text)) {
    // An event's `time` is in microseconds, and so has 16 digits. Any other unit would silently mean another year.
    return text.size() == 16 ? number : std::nullopt;
  }
  if (const auto ago = values::parse_span_ms(text)) { return (now_ms - std::min(now_ms, *ago)) * 1000; }
  return values::parse_time(text).transform([](std::uint64_t ms) { return ms * 1000; });
}

std::expected<WatchPlan, Failure> parse_watch(const Request& request) {
  WatchPlan plan;
  const auto format = negotiate(request.list("accept").value_or(""));
  if (!format) { return std::unexpected(not_acceptable(format.error())); }
  if (*format != Format::ndjson && *format != Format::sse) {
    return std::unexpected(not_acceptable("a watch is application/x-ndjson or text/event-stream"));
  }
  plan.format = *format;
  plan.whole_cluster = request.inputs[kWholeCluster];
  if (!request.inputs[kFine]) { plan.detail = watch::Detail::rare_only; }
  // It overrides `since`, because an EventSource always repeats its original URL.
  const auto last_id = parse_unsigned(request.field("last-event-id").value_or(""));
  if (last_id) {
    plan.since_us = *last_id - std::min(*last_id, kSeenAgainUs);
  } else if (const auto since = request.inputs[kSince]) {
    plan.since_us = parse_since_us(*since, watch::wall_us() / 1000);
    if (!plan.since_us) {
      return invalid_value(
          kSince.name,
          "a duration such as 10m, a time such as 2026-11-20T08:00:00Z, or the `time` of an event in microseconds",
          *since);
    }
  }
  return plan;
}

/// One client's watch.
class RaftWatch {
 public:
  RaftWatch(std::shared_ptr<Connection> connection, BodyWriter writer, const Request& request, WatchPlan plan,
            watch::Seat seat, const NodeStatus& status)
      : connection_(std::move(connection)), writer_(std::move(writer)), plan_(plan), seat_(std::move(seat)) {
    if (plan_.whole_cluster) {
      members_.emplace(connection_->thread_ptr(), RaftWatchRequest{.credentials = credentials_of(request),
                                                                   .since_us = plan_.since_us,
                                                                   .detail = plan_.detail,
                                                                   .asking = status.name});
    }
    connection_->http().metrics().streams_open.fetch_add(1, std::memory_order_relaxed);
    connection_->watch();
  }
  ~RaftWatch() {
    connection_->end_watch();
    connection_->http().metrics().streams_open.fetch_sub(1, std::memory_order_relaxed);
  }
  RaftWatch(const RaftWatch&) = delete;
  RaftWatch& operator=(const RaftWatch&) = delete;

  /// `head`: the head of the response. Ends with the client, the node or the client's token.
  static asio::awaitable<void> run(std::shared_ptr<RaftWatch> self, std::string head) {
    NetThread& thread = self->connection_->thread();
    self->place_ = co_await thread.gateway().consensus().begin(self->plan_.since_us);
    if (self->plan_.format == Format::sse) { head += self->writer_.piece("retry: 1000\n\n"); }
    bool goes_on = co_await self->writer_.write(std::move(head));
    while (goes_on && !self->connection_->gone()) {
      const watch::Batch batch =
          co_await thread.gateway().consensus().read(self->place_, kEventsPerLook, self->plan_.detail);
      if (const auto now = Clock::now(); now >= self->learned_at_ + kMembersEvery) {
        // A node that is starting lists no members yet, and may have found its leader since the shared status.
        NodeStatus status = *co_await thread.status();
        if (status.members.empty()) { status = co_await thread.gateway().call(&Node::status); }
        self->learn(status);
        if (!status.members.empty()) { self->learned_at_ = now; }
      }
      const bool was_behind = !self->caught_up_ && batch.up_to_date;
      std::string lines = self->lines_of(batch);
      if (was_behind) {
        const NodeStatus status = co_await thread.gateway().call(&Node::status);
        self->text_.append_caught_up(lines, status);
      }
      goes_on = co_await write(self, std::move(lines));
      if (goes_on && batch.up_to_date) { co_await pause(self->connection_); }
    }
  }

 private:
  void learn(const NodeStatus& status) {
    text_.learn(status);
    if (members_) { members_->tend(status); }
  }

  std::string lines_of(const watch::Batch& batch) {
    std::string lines;
    // What was gone before the watch began is not missing.
    if (batch.skipped > 0 && caught_up_) { text_.append_skipped(lines, batch.skipped); }
    const std::uint64_t offset_us = watch::wall_offset_us();
    for (const watch::Event& event : batch.events) { text_.append_event(lines, event, offset_us); }
    place_ = batch.next;
    caught_up_ = caught_up_ || batch.up_to_date;
    if (members_) { members_->take(lines); }
    return lines;
  }

  /// The last line, if the watch has to end.
  [[nodiscard]] std::string ending() const {
    if (!connection_->visitor().is_admitted()) {
      const std::string failure = to_json(connection_->visitor().refusal());
      return R"({"control":"problem",)" + failure.substr(1) + '\n';
    }
    if (!connection_->is_sent_away()) { return {}; }
    return R"({"control":"goaway",)" + goaway_members(connection_->thread().departures().take_destination(), "") +
           "}\n";
  }

  /// False: that was the last.
  static asio::awaitable<bool> write(std::shared_ptr<RaftWatch> self, std::string lines) {
    const std::string ending = self->ending();
    // Nothing more is told to somebody whose token has ended.
    if (!self->connection_->visitor().is_admitted()) { lines.clear(); }
    std::string text = framed_lines(lines + ending, self->plan_.format);
    const auto now = Clock::now();
    if (text.empty() && now >= self->wrote_at_ + kWatchHeartbeat) {
      text = self->plan_.format == Format::sse ? ":\n\n" : "\n";
    }
    if (text.empty()) { co_return true; }
    self->wrote_at_ = now;
    std::string bytes = self->writer_.piece(std::move(text));
    if (!ending.empty()) { bytes += self->writer_.end(); }
    const bool written = co_await self->writer_.write(std::move(bytes));
    co_return written&& ending.empty();
  }

  static asio::awaitable<void> pause(std::shared_ptr<Connection> connection) {
    using asio::experimental::awaitable_operators::operator||;
    asio::steady_timer timer(connection->thread().net(), kLookEvery);
    auto first = timer.async_wait(asio::as_tuple(asio::use_awaitable)) || connection->interrupted().wait();
    co_await std::move(first);
  }

  std::shared_ptr<Connection> connection_;
  BodyWriter writer_;
  const WatchPlan plan_;
  const watch::Seat seat_;
  std::optional<RaftWatchMembers> members_;
  RaftWatchText text_;
  watch::Place place_;
  bool caught_up_ = false;
  Clock::time_point learned_at_;
  Clock::time_point wrote_at_;
};

Answer raft_watch_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto plan = parse_watch(*request);
  if (!plan) { co_return to_response(plan.error()); }
  auto seat = connection->thread().gateway().consensus().take_seat(plan->detail);
  if (!seat) {
    co_return to_response(overloaded(std::to_string(watch::View::kSeatsMax) +
                                     " clients watch this node already; close one, or ask another node")
                              .because_of(Limit::watchers));
  }
  const auto status = co_await connection->thread().status();
  const BodyWriter writer(connection, request);
  Response answer{.content_type = std::string(content_type_of(plan->format))};
  answer.add_header("X-Accel-Buffering", "no").add_header("Weir-Node", node_header(*status));
  std::string head = writer.head(answer);
  const auto watch = std::make_shared<RaftWatch>(connection, writer, *request, *plan, *std::move(seat), *status);
  co_await RaftWatch::run(watch, std::move(head));
  co_return already_sent();
}

}  // namespace

constexpr Operation kRaftWatchOperation{
    .handle = raft_watch_route,
    .inputs = {kSince, kWholeCluster, kFine},
    .description = R"json({
  "summary": "Watch the consensus live",
  "responses": {"200": {"description": "An endless stream of what the node does.", "content": {"application/x-ndjson": {"schema": {"type": "object"}}, "text/event-stream": {"schema": {"type": "string"}}}}},
  "problems": [406]
})json",
};

}  // namespace weir::broker::http
