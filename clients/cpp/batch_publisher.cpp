#include "clients/cpp/batch_publisher.hpp"

#include <algorithm>
#include <deque>
#include <iterator>
#include <thread>
#include <utility>
#include <vector>

#include "clients/cpp/event_json.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/limits.hpp"
#include "clients/cpp/older_brokers.hpp"
#include "clients/cpp/text.hpp"
#include "clients/cpp/views.hpp"
#include "values/event_marks.hpp"
#include "values/stored_header.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"
#include "wire/client_message.hpp"

namespace weir::client {

namespace {

using std::chrono::milliseconds;

constexpr std::string_view kSubprotocol = "weir.bin.v1";
/// The pause between two tries while no member can take a batch.
constexpr milliseconds kPause{50};

Result<wire::PublishView> finished(wire::PublishBuilder& builder) {
  auto bytes = builder.finish();
  if (!bytes) { return failure(errc::bad_argument, bytes.error().text); }
  auto request = wire::PublishView::verify(*std::move(bytes));
  if (!request) { return failure(errc::bad_argument, request.error().text); }
  return *std::move(request);
}

/// Adds the headers under the names with which they are stored. `texts` keeps what the views point to.
Result<void> add_headers(wire::EventView& view, const OutgoingEvent& event, std::deque<std::string>& texts) {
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
  } else if (event.created.find_first_not_of("-0123456789") != std::string::npos) {
    return failure(errc::bad_argument, "created is neither a time nor milliseconds since 1970");
  } else if (!event.created.empty()) {
    view.headers.push_back({values::kCreatedHeader, event.created == "-1" ? std::string_view() : event.created});
  }
  if (event.key_bytes && event.key_bytes->empty()) { view.headers.push_back({values::kEmptyKeyHeader, {}}); }
  if (event.last) { view.headers.push_back({values::kLastMark, {}}); }
  if (event.ttl) {
    if (auto valid = check_schedule(event); !valid) { return valid; }
    view.headers.push_back({values::kTtlMark, texts.emplace_back(std::to_string(event.ttl->count()))});
  }
  return {};
}

Result<wire::PublishView> encode_batch(std::string_view topic, std::span<const OutgoingEvent> events) {
  if (auto fits = check_sizes(events); !fits) {
    fits.error().code = errc::bad_argument;
    return std::unexpected(std::move(fits.error()));
  }
  wire::PublishBuilder builder;
  std::deque<std::string> texts;
  for (const OutgoingEvent& event : events) {
    if (event.delay || !event.deliver_at.empty() || event.replace) {
      return failure(errc::bad_argument, "a BatchPublisher cannot delay events; use Client::publish_batch");
    }
    const auto type = stated_type(event);
    if (!type) { return std::unexpected(type.error()); }
    wire::EventView view{.topic = topic,
                         .id = event.id,
                         .source = event.source,
                         .key = event.key_bytes ? *event.key_bytes : event.key,
                         .content_type = *type,
                         .headers = {},
                         .body = event.data};
    if (view.content_type.empty()) {
      view.content_type = is_utf8(event.data) ? "text/plain" : "application/octet-stream";
    }
    if (auto added = add_headers(view, event, texts); !added) { return std::unexpected(std::move(added.error())); }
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
                                 .partition = results[n].partition});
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

BatchPublisher::BatchPublisher(ClientOptions options)
    : options_(std::move(options)),
      members_(options_.servers),
      trust_(options_.ca_file),
      tokens_(options_.token, options_.token_file, options_.token_callback, options_.token_retry_for),
      to_connect_(options_.connect_timeout),
      to_answer_(options_.answer_timeout) {}
BatchPublisher::~BatchPublisher() = default;

std::size_t BatchPublisher::under_way() const {
  return creator_.is_another_process() ? 0 : queue_.size() + ready_.size();
}

void BatchPublisher::leave_parents_batches() {
  if (!creator_.is_another_process()) { return; }
  creator_ = {};
  socket_.reset();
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
  if (!socket_) { connect(deadline); }
  send_request();
  if (socket_ && !queue_.empty()) { await_response(deadline); }
  give_up_late();
  send_request();  // the broker works while the caller takes the outcomes
}

void BatchPublisher::await_response(Deadline deadline) {
  const auto message = socket_->receive(std::min(deadline, in_flight_ ? in_flight_->response_due : *pause_until_));
  if (!message) { return lost(message.error()); }
  if (*message) { return handle(**message, socket_->last_kind()); }
  if (!in_flight_ || Clock::now() < in_flight_->response_due) { return; }
  in_flight_->response_due = socket_->last_progress() + to_answer_.span();
  if (Clock::now() >= in_flight_->response_due) { lost("no answer in time"); }
}

void BatchPublisher::connect(Deadline deadline) {
  if (pause_until_) {
    // There is no connection yet, so this is the pause between two tries.
    std::this_thread::sleep_until(std::min(deadline, *pause_until_));
    if (Clock::now() < *pause_until_) { return; }
    pause_until_.reset();
  }
  auto token = tokens_.current(deadline);
  if (!token) {
    why_lost_ = token.error().text;
    if (!tokens_.is_waiting()) { refuse_all(token.error()); }
    return;
  }
  token_ = *std::move(token);
  const auto began = Clock::now();
  auto connected = WebSocket::connect(members_.current(), "/v1/ws", kSubprotocol, deadline_of(queue_.front()), token_,
                                      trust_, to_connect_.span());
  if (!connected) {
    if (const auto& answer = connected.error().answer; answer && answer->status == 401) {
      if (tokens_.replace_once(token_)) { return; }
      return refuse_all(refusal(members_.current().text(), decode_problem(answer->status, "", answer->body)));
    }
    tokens_.forgive();
    to_connect_.note_failure(began);
    if (++failed_connects_ % members_.all().size() == 0) { to_connect_.lengthen(); }
    why_lost_ = connected.error().text;
    if (const std::string left_out = members_.left_out(); !left_out.empty()) { why_lost_ += "; " + left_out; }
    const bool is_refused = connected.error().certificate_refused;
    members_.move_on(is_refused ? Members::Why::certificate_refused : Members::Why::failed);
    if (members_.all_refused()) { return refuse_all(failure(errc::bad_argument, why_lost_).error()); }
    pause_until_ = Clock::now() + kPause;
    return;
  }
  socket_ = std::move(*connected);
  tokens_.forgive();
  failed_connects_ = 0;
  level_ = 0;
  knows_rate_ = token_.empty();
  if (options_.learning == Learning::members) { ask_cluster(); }
}

/// Returns the body of a GET from the current member; empty if that fails.
std::string BatchPublisher::ask(std::string target) {
  HttpConnection asking(members_.current(), token_, trust_);
  auto answer = asking.exchange({.target = std::move(target)}, deadline_of(queue_.front()), to_connect_.span());
  return answer && answer->status == 200 ? std::move(answer->body) : std::string();
}

void BatchPublisher::ask_cluster() {
  const auto cluster = decode_cluster(ask("/v1/cluster"));
  if (!cluster) { return; }
  level_ = cluster->level;
  if (options_.learning == Learning::members) { members_.learn(cluster->endpoints()); }
}

bool BatchPublisher::may_send(const Batch& batch) const {
  return level_ >= older::kLevelOfMarks || !batch.events.has_marks();
}

/// Sends the first batches, unless a request is in flight or has to wait.
void BatchPublisher::send_request() {
  if (!socket_ || in_flight_ || queue_.empty() || (pause_until_ && Clock::now() < *pause_until_)) { return; }
  pause_until_.reset();
  // A connection ends with its token. While nothing is in flight, no outcome is lost by replacing it.
  if (tokens_.current().value_or("") != token_) {
    socket_.reset();
    return;
  }
  if (!may_send(queue_.front())) { ask_cluster(); }
  if (!may_send(queue_.front())) {
    why_lost_ = "last and ttl need feature level 6, which the cluster has not reported; upgrade all its members";
    pause_until_ = Clock::now() + kPause;
    return;
  }
  if (queue_.size() > 1 && !std::exchange(knows_rate_, true)) { request_size_.follow_session(ask("/v1/session")); }
  InFlight flight{.rid = queue_.front().number,
                  .request = queue_.front().events,
                  .batch_count = 1,
                  .sent_at = Clock::now(),
                  .response_due = Clock::now() + to_answer_.span()};
  std::size_t bytes = flight.request.bytes().size();
  std::size_t count = flight.request.event_count();
  auto end = std::next(queue_.begin());
  for (; end != queue_.end() && flight.batch_count < window_; ++end, ++flight.batch_count) {
    bytes += end->events.bytes().size();
    count += end->events.event_count();
    if (bytes > request_size_.bytes_max() || count > request_size_.events_max() || !may_send(*end)) { break; }
  }
  if (flight.batch_count > 1) {
    wire::PublishBuilder builder;
    for (auto batch = queue_.begin(); batch != end; ++batch) {
      for (std::uint32_t n = 0; n < batch->events.event_count(); ++n) { builder.add(batch->events.event(n)); }
    }
    flight.request = finished(builder).value();  // valid events, far below the size limit
  }
  // No longer try follows one that cannot be retried, and a proxy's buffers may hide its progress.
  if (flight.request.bytes().size() > kSmallRequestBytesMax && !flight.request.every_event_has_id()) {
    flight.response_due = std::max(flight.response_due, deadline_of(queue_.front()));
  }
  std::string message;
  wire::append_publish(message, flight.rid, 0, flight.request.bytes());
  // From here on, the request may have reached the broker.
  in_flight_ = std::make_unique<InFlight>(std::move(flight));
  const Deadline deadline = std::max(deadline_of(queue_.front()), Clock::now() + options_.answer_timeout);
  const auto sent = socket_->send(message, deadline, MessageKind::binary, to_answer_.span());
  if (!sent) { lost(sent.error()); }
}

void BatchPublisher::lost(const std::string& why) {
  why_lost_ = members_.current().text() + ": " + why;
  socket_.reset();
  members_.move_on();
  if (in_flight_) {
    to_answer_.note_failure(in_flight_->sent_at);
    to_answer_.lengthen();
    request_size_.note_transfer(in_flight_->request.bytes().size(), Clock::now() - in_flight_->sent_at);
    on_unknown_outcome(failure(errc::outcome_unknown, why_lost_ + "; the batch may or may not be stored").error());
  }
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

/// Ends all batches, because the other members would refuse them too.
void BatchPublisher::refuse_all(const Error& why) {
  while (!queue_.empty()) {
    Error error = why;
    if (queue_.front().maybe_stored) { error.code = errc::outcome_unknown; }
    finish_first(std::unexpected(std::move(error)));
  }
}

void BatchPublisher::handle(const std::string& message, MessageKind kind) {
  if (kind == MessageKind::binary) {
    on_ack(message);
    return;
  }
  // Other messages need no answer here: after a goaway, for example, the broker closes the connection.
  if (json_member(message, "op") == R"("error")") { on_error(message); }
}

/// docs/api.md: after 429 and 503 nothing was appended; after 504 the request may have been. A 429 that names no time
/// is a limit that does not pass.
void BatchPublisher::on_error(std::string_view frame) {
  const auto members = json_object(frame);
  if (!in_flight_ || !members || json_u64(*members, "rid") != in_flight_->rid) {
    lost(std::string(frame.substr(0, 200)));
    return;
  }
  const auto body = json_member(frame, "problem").value_or("{}");
  const auto parsed = json_object(body);
  const auto status = parsed ? json_u64(*parsed, "status").value_or(0) : 0;
  Error error =
      refusal(queue_.front().events.topics().front(), decode_problem(static_cast<unsigned>(status), "", body));
  if (status == 504) {
    error.code = errc::outcome_unknown;
    on_unknown_outcome(error);
  }
  const auto flight = std::exchange(in_flight_, nullptr);
  if (status == 503 || status == 504 || (status == 429 && error.problem && error.problem->retry_after)) {
    pause_after(error);
  } else if (error.needs_token() && tokens_.replace(token_)) {
    lost(error.text);
  } else if (flight->batch_count > 1 && error.problem->burst && *error.problem->burst < request_size_.events_max()) {
    request_size_.limit_events(*error.problem->burst);
  } else if (flight->batch_count > 1) {
    window_ = flight->batch_count / 2;  // the refusal does not say which of them it is for
  } else {
    decided_at_ = Clock::now();
    error.is_after_lost_answer = queue_.front().maybe_stored;
    finish_first(std::unexpected(std::move(error)));
  }
}

void BatchPublisher::pause_after(const Error& error) {
  why_lost_ = error.text;
  pause_until_ = Clock::now() + (error.is_rate_limited() ? error.problem->retry_after.value_or(kPause) : kPause);
  // Paying for batches that were stored is waiting behind them.
  if (error.is_rate_limited() && std::exchange(may_owe_, false)) { decided_at_ = *pause_until_; }
}

void BatchPublisher::on_ack(const std::string& message) {
  const auto decoded = wire::decode_client(raft::Bytes::copy_of(message));
  const auto* const ack = decoded ? std::get_if<wire::AckMessage>(&*decoded) : nullptr;
  if (ack == nullptr || !in_flight_ || ack->rid != in_flight_->rid) {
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
  // Tries stay long while the link needs that.
  if (decided_at_ - flight->sent_at < options_.connect_timeout) { to_connect_.reset(); }
  if (decided_at_ - flight->sent_at < options_.answer_timeout) { to_answer_.reset(); }
  window_ = std::min(2 * window_, kUnderWayMax);
}

void BatchPublisher::finish_first(Result<BatchPublished> result) {
  queued_bytes_ -= queue_.front().events.bytes().size();
  ready_.push_back({queue_.front().number, std::move(result)});
  queue_.pop_front();
}

/// Waiting behind batches that are being stored is no reason to give one up.
Deadline BatchPublisher::deadline_of(const Batch& batch) const {
  return std::max(batch.queued_at, decided_at_) + options_.deadline;
}

void BatchPublisher::give_up_late() {
  while (!queue_.empty() && deadline_of(queue_.front()) <= Clock::now()) {
    if (in_flight_) {
      lost("no answer in time");
      continue;
    }
    finish_first(failure(queue_.front().maybe_stored ? errc::outcome_unknown : errc::unreachable,
                         why_lost_.empty() ? "no answer in time" : why_lost_));
  }
}

}  // namespace weir::client
