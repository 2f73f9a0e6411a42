#include "clients/cpp/batch_publisher.hpp"

#include <algorithm>
#include <deque>
#include <iterator>
#include <utility>
#include <vector>

#include "clients/cpp/arguments.hpp"
#include "clients/cpp/event_json.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/limits.hpp"
#include "clients/cpp/text.hpp"
#include "clients/cpp/views.hpp"
#include "values/event_marks.hpp"
#include "values/stored_header.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"
#include "wire/client_message.hpp"

namespace weir::client {

namespace {

using std::chrono::milliseconds;

Result<wire::PublishView> finished(wire::PublishBuilder& builder) {
  auto bytes = builder.finish();
  if (!bytes) { return failure(errc::bad_argument, bytes.error().text); }
  auto request = wire::PublishView::verify(*std::move(bytes));
  if (!request) { return failure(errc::bad_argument, request.error().text); }
  return *std::move(request);
}

/// Adds the headers under the names with which they are stored. `texts` keeps what the views point to.
void add_headers(wire::EventView& view, const OutgoingEvent& event, std::deque<std::string>& texts) {
  using values::HeaderKind;
  for (const auto& [name, value] : event.raw_headers) {
    const HeaderKind kind = value ? HeaderKind::with_value : HeaderKind::null;
    view.headers.push_back({texts.emplace_back(values::stored_header_name({kind, name})),
                            value ? std::string_view(*value) : std::string_view()});
  }
  for (const auto& [name, value] : event.headers) {
    const bool is_plain =
        !name.starts_with('$') && std::ranges::none_of(name, [](char c) { return c >= 'A' && c <= 'Z'; });
    if (!is_plain) { texts.push_back(values::stored_header_name({HeaderKind::with_value, values::lower(name)})); }
    view.headers.push_back({is_plain ? name : texts.back(), value});
  }
  if (const auto ms = event.created.empty() ? std::nullopt : values::parse_time(event.created)) {
    view.headers.push_back({values::kCreatedHeader, texts.emplace_back(std::to_string(*ms))});
  } else if (!event.created.empty()) {
    view.headers.push_back({values::kCreatedHeader, event.created == "-1" ? std::string_view() : event.created});
  }
  if (event.key_bytes && event.key_bytes->empty()) { view.headers.push_back({values::kEmptyKeyHeader, {}}); }
  if (event.last) { view.headers.push_back({values::kLastMark, {}}); }
  if (event.ttl) { view.headers.push_back({values::kTtlMark, texts.emplace_back(std::to_string(event.ttl->count()))}); }
}

Result<wire::PublishView> encode_batch(std::string_view topic, std::span<const OutgoingEvent> events) {
  if (auto fits = check_sizes(events); !fits) {
    fits.error().code = errc::bad_argument;
    return std::unexpected(std::move(fits.error()));
  }
  wire::PublishBuilder builder;
  std::deque<std::string> texts;
  for (const OutgoingEvent& event : events) {
    if (auto valid = check_event(event, Encoding::binary); !valid) { return std::unexpected(std::move(valid.error())); }
    wire::EventView view{.topic = topic,
                         .id = event.id,
                         .source = event.source,
                         .key = event.key_bytes ? *event.key_bytes : event.key,
                         .content_type = stated_type(event),
                         .headers = {},
                         .body = event.data};
    if (view.content_type.empty()) {
      view.content_type = values::is_utf8(event.data) ? "text/plain" : "application/octet-stream";
    }
    add_headers(view, event, texts);
    builder.add(view);
    texts.clear();
  }
  return finished(builder);
}

BatchPublished published_of(const wire::PublishView& batch, std::span<const wire::EventResult> results) {
  BatchPublished published;
  published.results.reserve(batch.event_count());
  for (std::uint32_t n = 0; n < batch.event_count(); ++n) {
    const bool duplicate = results[n].storing == wire::Storing::duplicate;
    published.results.push_back({.topic = std::string(batch.topics().front()),
                                 .offset = results[n].offset.value,
                                 .position = results[n].position.value,
                                 .cursor = {},
                                 .id = std::string(batch.id(n)),
                                 .time = {},
                                 .duplicate = duplicate,
                                 .deliver_at = {},
                                 .partition = results[n].partition,
                                 .has_partitions = results[n].has_partitions});
    (duplicate ? published.duplicates : published.stored) += 1;
  }
  return published;
}

}  // namespace

struct BatchPublisher::Batch {
  std::uint64_t number = 0;
  wire::PublishView events;
  Clock::time_point queued_at;
  bool maybe_stored = false;  // an earlier response was lost
};

struct BatchPublisher::InFlight {
  std::uint64_t rid = 0;
  wire::PublishView request;
  std::size_t batch_count = 0;
  Deadline sent_at;
  Deadline response_due;  // unless bytes move until then
};

// NOLINTNEXTLINE(performance-unnecessary-value-param): it is used twice.
BatchPublisher::BatchPublisher(ClientOptions options)
    : socket_(options, "/v1/ws", "weir.bin.v1", options.answer_timeout) {}
BatchPublisher::~BatchPublisher() = default;

std::size_t BatchPublisher::under_way() const {
  return creator_.is_another_process() ? 0 : queue_.size() + ready_.size();
}

void BatchPublisher::leave_parents_batches() {
  if (!creator_.is_another_process()) { return; }
  creator_ = {};
  socket_.close();
  in_flight_.reset();
  queue_.clear();
  queued_bytes_ = 0;
  ready_.clear();
}

Result<std::uint64_t> BatchPublisher::publish(std::string_view topic, std::span<const OutgoingEvent> events) {
  leave_parents_batches();
  if (under_way() >= kUnderWayMax) {
    return failure(errc::bad_argument, "too many batches are under way; take outcomes");
  }
  if (events.empty()) {
    ready_.push_back({next_number_, BatchPublished{}});
    return next_number_++;
  }
  auto encoded = encode_batch(topic, events);
  if (!encoded) { return std::unexpected(std::move(encoded.error())); }
  const std::size_t bytes = encoded->bytes().size();
  while (queued_bytes_ + bytes > kQueuedBytesMax) { step(Deadline::max()); }
  queued_bytes_ += bytes;
  queue_.push_back({.number = next_number_, .events = *std::move(encoded), .queued_at = Clock::now()});
  if (socket_) { step(Clock::now()); }
  return next_number_++;
}

std::optional<BatchOutcome> BatchPublisher::next(milliseconds timeout) {
  leave_parents_batches();
  const auto deadline = Clock::now() + timeout;
  while (ready_.empty() && !queue_.empty()) {
    step(deadline);
    if (Clock::now() >= deadline) { break; }
  }
  if (ready_.empty()) { return std::nullopt; }
  BatchOutcome outcome = std::move(ready_.front());
  ready_.pop_front();
  return outcome;
}

/// Connects, or sends and receives one message, at most until the deadline. Requires a batch in the queue.
void BatchPublisher::step(Deadline deadline) {
  deadline = std::min(deadline, deadline_of(queue_.front()));
  // A broker speaks unasked only to end the connection. A request that is sent there would have an unknown outcome.
  if (socket_ && !in_flight_) {
    if (const auto message = socket_->receive(Clock::now()); !message || *message) { socket_.close(); }
  }
  send_request(deadline);
  if (in_flight_) { await_response(deadline); }
  give_up_late();
  if (socket_) { send_request({}); }  // the broker works while the caller takes the outcomes
}

/// Sends the first batches, unless a request is in flight or the connection is not ready by `until`.
void BatchPublisher::send_request(Deadline until) {
  if (in_flight_ || queue_.empty() || !connect(until)) { return; }
  learn_rate();
  transmit(merge_batches());
}

/// Returns true if the connection is ready. After a final refusal, all batches fail, as every member would refuse them.
bool BatchPublisher::connect(Deadline until) {
  const auto state = socket_.connect(until, deadline_of(queue_.front()));
  if (state == ClusterSocket::State::opened && is_broker_too_old()) {
    // Not final: a member that has just started has yet to learn the level.
    socket_.lost("this client needs brokers of weir 0.5.0 or later, at feature level 9; upgrade them first");
    return false;
  }
  while (!state && !queue_.empty()) { give_up_first(state.error()); }
  if (state == ClusterSocket::State::opened) { knows_rate_ = socket_.token().empty(); }
  return state && *state != ClusterSocket::State::waiting;
}

/// The binary protocol has no unknown fields to refuse: an older broker could store `last` and `ttl` as mere headers.
bool BatchPublisher::is_broker_too_old() {
  if (level_ >= kFeatureLevelMin) { return false; }
  const auto cluster = decode_cluster(socket_.ask("/v1/cluster", deadline_of(queue_.front())));
  if (cluster) { level_ = cluster->level; }
  return level_ && *level_ < kFeatureLevelMin;
}

/// Asks once for each connection, when there are batches to merge.
void BatchPublisher::learn_rate() {
  if (queue_.size() < 2 || std::exchange(knows_rate_, true)) { return; }
  request_size_.follow_session(socket_.ask("/v1/session", deadline_of(queue_.front())));
}

/// From here on, the request may have reached the broker.
void BatchPublisher::transmit(std::unique_ptr<InFlight> flight) {
  in_flight_ = std::move(flight);
  const Deadline deadline = deadline_of(queue_.front());
  // No longer try follows one that cannot be retried, and a proxy's buffers may hide its progress.
  if (in_flight_->request.bytes().size() > kSmallRequestBytesMax && !in_flight_->request.every_event_has_id()) {
    in_flight_->response_due = std::max(in_flight_->response_due, deadline);
  }
  std::string message;
  wire::append_publish(message, in_flight_->rid, 0, in_flight_->request.bytes());
  const auto sent = socket_->send(message, std::max(deadline, in_flight_->sent_at + socket_.options().answer_timeout),
                                  MessageKind::binary, socket_.answer_patience());
  if (!sent) { lost(sent.error()); }
}

/// Returns a request with the first batch, and as many of the next as fit.
std::unique_ptr<BatchPublisher::InFlight> BatchPublisher::merge_batches() {
  wire::PublishView request = queue_.front().events;
  std::size_t bytes = request.bytes().size();
  std::size_t count = request.event_count();
  std::size_t batch_count = 1;
  auto end = std::next(queue_.begin());
  for (; end != queue_.end() && batch_count < window_; ++end, ++batch_count) {
    bytes += end->events.bytes().size();
    count += end->events.event_count();
    if (bytes > request_size_.bytes_max() || count > request_size_.events_max()) { break; }
  }
  if (batch_count > 1) {
    wire::PublishBuilder builder;
    for (auto batch = queue_.begin(); batch != end; ++batch) {
      for (std::uint32_t n = 0; n < batch->events.event_count(); ++n) { builder.add(batch->events.event(n)); }
    }
    request = finished(builder).value();  // valid events, far below the size limit
  }
  const Deadline now = Clock::now();
  return std::make_unique<InFlight>(InFlight{.rid = queue_.front().number,
                                             .request = std::move(request),
                                             .batch_count = batch_count,
                                             .sent_at = now,
                                             .response_due = now + socket_.answer_patience()});
}

void BatchPublisher::await_response(Deadline deadline) {
  const auto message = socket_->receive(std::min(deadline, in_flight_->response_due));
  if (!message) { return lost(message.error()); }
  if (*message && socket_->last_kind() == MessageKind::binary) { return on_ack(**message); }
  // Other messages need no answer here: after a goaway, for example, the broker closes the connection.
  if (*message && json_member(**message, "op") == R"("error")") { return on_error(**message); }
  if (Clock::now() < in_flight_->response_due) { return; }
  in_flight_->response_due = socket_->last_progress() + socket_.answer_patience();
  if (Clock::now() >= in_flight_->response_due) { lost("no answer in time"); }
}

void BatchPublisher::lost(std::string_view why) {
  const std::string text = socket_.lost(why, in_flight_ ? in_flight_->sent_at : Clock::now());
  if (!in_flight_) { return; }
  request_size_.note_transfer(in_flight_->request.bytes().size(), Clock::now() - in_flight_->sent_at);
  on_unknown_outcome(failure(errc::outcome_unknown, text + "; the batch may or may not be stored").error());
}

/// Of the batches in flight, those that are safe to send again stay in the queue. The others fail with `why`.
void BatchPublisher::on_unknown_outcome(const Error& why) {
  std::list<Batch> retried;
  for (std::size_t left = std::exchange(in_flight_, nullptr)->batch_count; left > 0; --left) {
    if (queue_.front().events.every_event_has_id()) {
      queue_.front().maybe_stored = true;
      retried.splice(retried.end(), queue_, queue_.begin());
    } else {
      finish_first(std::unexpected(why));
    }
  }
  queue_.splice(queue_.begin(), retried);
}

void BatchPublisher::on_error(std::string_view frame) {
  const auto members = json_object(frame);
  if (!members || json_u64(*members, "rid") != in_flight_->rid) { return lost(frame.substr(0, 200)); }
  const Problem problem = decode_problem(0, "", json_member(frame, "problem").value_or("{}"));
  Error error = refusal(queue_.front().events.topics().front(), problem);
  if (hides_outcome(problem)) {
    error.code = errc::outcome_unknown;
    on_unknown_outcome(error);
  }
  const auto flight = std::exchange(in_flight_, nullptr);
  if (socket_.refused(error)) {
    // Paying for batches that were stored is waiting behind them.
    if (error.is_rate_limited() && std::exchange(may_owe_, false)) { decided_at_ = socket_.retry_at(); }
    return;
  }
  socket_.served(Clock::now() - flight->sent_at);
  if (flight->batch_count > 1 && problem.burst && *problem.burst < request_size_.events_max()) {
    request_size_.limit_events(*problem.burst);
  } else if (flight->batch_count > 1) {
    window_ = flight->batch_count / 2;  // the refusal does not say which of them it is for
  } else {
    decided_at_ = Clock::now();
    error.is_after_lost_answer = queue_.front().maybe_stored;
    // A 401 says nothing about the try whose response was lost.
    if (error.needs_token() && error.is_after_lost_answer) { error.code = errc::outcome_unknown; }
    finish_first(std::unexpected(std::move(error)));
  }
}

void BatchPublisher::on_ack(const std::string& message) {
  const auto decoded = wire::decode_client(raft::Bytes::copy_of(message));
  const auto* const ack = decoded ? std::get_if<wire::AckMessage>(&*decoded) : nullptr;
  if (ack == nullptr || ack->rid != in_flight_->rid) {
    lost("an answer that cannot be decoded");
    return;
  }
  const auto flight = std::exchange(in_flight_, nullptr);
  const auto results = wire::results_of(*ack, flight->request);
  std::size_t first = 0;
  for (std::size_t left = flight->batch_count; left > 0; --left) {
    const wire::PublishView batch = queue_.front().events;
    if (results) {
      finish_first(published_of(batch, std::span(*results).subspan(first)));
    } else {
      finish_first(failure(errc::bad_answer, results.error().text));
    }
    first += batch.event_count();
  }
  decided_at_ = Clock::now();
  may_owe_ = true;
  request_size_.note_transfer(flight->request.bytes().size(), decided_at_ - flight->sent_at);
  socket_.served(decided_at_ - flight->sent_at);
  window_ = std::min(2 * window_, kUnderWayMax);
}

void BatchPublisher::give_up_first(Error why) {
  if (queue_.front().maybe_stored) { why.code = errc::outcome_unknown; }
  finish_first(std::unexpected(std::move(why)));
}

void BatchPublisher::finish_first(Result<BatchPublished> result) {
  queued_bytes_ -= queue_.front().events.bytes().size();
  ready_.push_back({queue_.front().number, std::move(result)});
  queue_.pop_front();
}

/// Waiting behind batches that are being stored is no reason to give one up.
Deadline BatchPublisher::deadline_of(const Batch& batch) const {
  return std::max(batch.queued_at, decided_at_) + socket_.options().deadline;
}

void BatchPublisher::give_up_late() {
  while (!queue_.empty() && deadline_of(queue_.front()) <= Clock::now()) {
    if (in_flight_) {
      lost("no answer in time");
    } else {
      give_up_first(socket_.given_up());
    }
  }
}

}  // namespace weir::client
