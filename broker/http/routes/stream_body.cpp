#include "broker/http/routes/stream_body.hpp"

#include <chrono>
#include <utility>

#include "broker/http/api/problem.hpp"
#include "broker/service/read/cursor.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

/// How much a stream reads and writes at a time: enough for a fast topic to need few system calls, and little enough to
/// keep the memory of each slow reader small.
constexpr ReadTurns::Size kPerWrite{.events = 1000, .bytes = std::size_t{256} << 10U};
/// A replay learns from a failed write that its client has left, and one whose filter matches nothing never writes. So
/// after this many empty reads in a row, it watches the connection. That cannot tell a client that has left from one
/// that has only closed its sending side, which is why it does not watch at once.
constexpr std::uint32_t kUnwatchedEmptyReadsMax = 256;

}  // namespace

StreamBody::StreamBody(std::shared_ptr<Connection> connection, BodyWriter writer,
                       std::shared_ptr<HttpSubscription> subscription, std::string head,
                       std::unique_ptr<ResponseCoding> coding)
    : connection_(std::move(connection)),
      writer_(std::move(writer)),
      subscription_(std::move(subscription)),
      coding_(std::move(coding)),
      text_(subscription_->rendering().format, subscription_->epoch(), subscription_->rendering().data,
            subscription_->rendering().cursor),
      framed_(std::move(head)),
      feeds_(connection_->thread(), *this, {.size = kPerWrite}) {
  connection_->carry(&feeds_);
}

StreamBody::~StreamBody() {
  connection_->carry(nullptr);
  connection_->queued().remove(counted_);
}

asio::awaitable<void> StreamBody::run(StreamBeginning beginning) {
  begin(std::exchange(beginning, {}));
  while (!connection_->gone()) {
    if (!framed_.empty() || !pending_.empty() || ending_ != Ending::none) {
      const bool goes_on = co_await flush();
      if (!goes_on) { break; }
      feeds_.resume();
    } else {
      const std::chrono::milliseconds heartbeat(connection_->thread().limits().heartbeat_ms);
      co_await connection_->interrupted().wait(is_replay() ? Clock::time_point::max() : written_at_ + heartbeat);
    }
    check();
  }
  feeds_.clear();
}

void StreamBody::begin(StreamBeginning beginning) {
  const Delivery& delivery = subscription_->delivery();
  if (!beginning.behind) {
    text_.append_opening(beginning.text, subscription_->event_id());
    if (const Gap* const gap = delivery.gap_at_start()) { append_gap(beginning.text, *gap, delivery.left()); }
  }
  write(std::move(beginning.text));
  if (beginning.behind) { send(*beginning.behind); }
  if (ending_ != Ending::none) { return; }
  if (delivery.finished()) {
    end(Ending::whole);
  } else {
    feeds_.open(*feeds_.add(0, std::nullopt), subscription_);
  }
}

void StreamBody::send(const Step& step) {
  if (!connection_->visitor().is_admitted()) { return end_with(connection_->visitor().refusal()); }
  if (step.gap && is_bare()) { return end(Ending::cut); }
  std::string text;
  append_step(text, step);
  connection_->session()->traffic().events_out += step.events.size();
  if (is_replay()) {
    read_at_ = Clock::now();
    watch_if_silent(step);
  } else {
    if (step.renews_cursor) {
      text_.append_control(text, "caught-up", feeds_.caught_up(subscription_->cursor()), subscription_->event_id());
    }
    if (step.finished && subscription_->rendering().says_finished) {
      text_.append_control(text, "finished", caught_up_members(subscription_->cursor()), subscription_->event_id());
    }
  }
  write(std::move(text));
  if (step.finished) { end(Ending::whole); }
  if (!std::exchange(has_read_, true) && connection_->is_sent_away()) { connection_->interrupted().notify(); }
}

void StreamBody::watch_if_silent(const Step& step) {
  if (empty_reads_ == kUnwatchedEmptyReadsMax) { return; }
  empty_reads_ = step.events.empty() ? empty_reads_ + 1 : 0;
  if (empty_reads_ == kUnwatchedEmptyReadsMax) { connection_->watch(); }
}

/// `left`: how many events a bounded stream has yet to send.
void StreamBody::append_gap(std::string& out, const Gap& gap, std::optional<std::uint64_t> left) const {
  const std::string& epoch = subscription_->epoch();
  text_.append_control(out, "gap", gap_members(gap, epoch), format_cursor({epoch, gap.after, gap.context, left}));
}

void StreamBody::append_step(std::string& out, const Step& step) const {
  const auto left = subscription_->delivery().left();
  std::uint64_t to_come = step.events.size();
  std::size_t bodies = 0;
  for (const ReadEvent& event : step.events) { bodies += event.body_bytes; }
  constexpr std::size_t kMembers = 256;
  out.reserve(out.size() + bodies + step.events.size() * kMembers);
  const auto left_before = left.transform([&](std::uint64_t count) { return count + to_come; });
  for (const RetractionNotice& notice : step.notices) {
    const std::string& epoch = subscription_->epoch();
    const std::string id = notice.after ? format_cursor({epoch, *notice.after, notice.context, left_before}) : "";
    text_.append_control(out, notice_name(notice), notice_members(notice, epoch), id);
  }
  if (step.removal) {
    const std::string_view topic = *subscription_->delivery().plan().single_topic();
    text_.append_control(out, "removed", removed_members(topic, *step.removal), {});
  }
  if (step.gap) { append_gap(out, *step.gap, left_before); }
  const CursorContext context = subscription_->delivery().context();
  for (const ReadEvent& event : step.events) {
    --to_come;
    const bool is_last = step.finished && to_come == 0;
    const auto left_then = left.transform([&](std::uint64_t count) { return count + to_come; });
    text_.append_event(out, event, context, is_last ? std::optional<std::uint64_t>(0) : left_then);
  }
}

void StreamBody::fail(const Feed& /*feed*/, const Failure& failure) {
  // Otherwise the client resumes on another node after its last event.
  const bool is_same_on_all =
      failure.kind == FailureKind::bucket_unavailable || failure.kind == FailureKind::bad_request;
  is_same_on_all ? end_with(failure) : end(Ending::cut);
}

/// A replay has no heartbeats, and so cannot tell whether its client is still there. It waits for the bucket only as
/// long as it would for the client.
bool StreamBody::waits_for_bucket() {
  has_read_ = true;
  connection_->interrupted().notify();
  const std::chrono::milliseconds patience(connection_->thread().limits().stalled_write_ms);
  return !is_replay() || (!connection_->draining() && Clock::now() - read_at_ < patience);
}

void StreamBody::check() {
  if (ending_ != Ending::none) { return; }
  if (!connection_->visitor().is_admitted()) { return end_with(connection_->visitor().refusal()); }
  if (is_replay()) { return; }
  std::string text;
  if (has_read_ && connection_->is_sent_away()) {
    feeds_.keep_up();
    const std::string members =
        goaway_members(connection_->thread().departures().take_destination(), subscription_->cursor());
    text_.append_control(text, "goaway", members, subscription_->event_id());
    write(std::move(text));
    return end(is_bare() ? Ending::cut : Ending::whole);
  }
  const auto now = Clock::now();
  if (now - written_at_ < std::chrono::milliseconds(connection_->thread().limits().heartbeat_ms)) { return; }
  written_at_ = now;
  text_.append_heartbeat(text);
  write(std::move(text));
  feeds_.renew_cursors();
}

/// What was read is dropped, so no cursor is sent: the client goes on after the last event that it got. A replay is
/// left incomplete.
void StreamBody::end_with(const Failure& failure) {
  const std::string problem = to_json(failure);
  std::string text;
  text_.append_control(text, "problem", std::string_view(problem).substr(1, problem.size() - 2), {});
  write(std::move(text));
  end(is_replay() || is_bare() ? Ending::cut : Ending::whole);
}

void StreamBody::end(Ending ending) {
  ending_ = ending;
  feeds_.clear();
  connection_->interrupted().notify();
}

void StreamBody::write(std::string text) {
  if (text.empty()) { return; }
  written_at_ = Clock::now();
  std::size_t waiting = text.size();
  if (coding_ || is_flushing_ || !framed_.empty() || !pending_.empty()) {
    pending_ += text;
  } else {
    text = writer_.piece(std::move(text));
    framed_ = text.substr(connection_->write_now(text));
    waiting = framed_.size();
    if (waiting == 0) { return; }
  }
  counted_ += waiting;
  connection_->queued().add(waiting);
  connection_->interrupted().notify();
}

asio::awaitable<bool> StreamBody::flush() {
  is_flushing_ = true;
  const Ending ending = ending_;
  const std::size_t counted = counted_;
  std::string bytes = std::exchange(framed_, {});
  std::string text = std::exchange(pending_, {});
  if (coding_ && (!text.empty() || ending == Ending::whole)) {
    const auto rest = ending == Ending::whole ? ResponseCoding::Rest::none : ResponseCoding::Rest::follows;
    text = co_await coding_->encode(connection_, std::move(text), rest);
  }
  bytes += writer_.piece(std::exchange(text, {}));
  if (ending == Ending::whole) { bytes += writer_.end(); }
  // From here on, the connection counts them.
  counted_ -= counted;
  connection_->queued().remove(counted);
  const bool is_written = co_await writer_.write(std::move(bytes));
  is_flushing_ = false;
  co_return is_written&& ending == Ending::none;
}

}  // namespace weir::broker::http
