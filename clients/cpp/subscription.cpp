#include "clients/cpp/subscription.hpp"

#include <algorithm>
#include <thread>

#include "clients/cpp/arguments.hpp"
#include "clients/cpp/event_json.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/sign_in.hpp"
#include "clients/cpp/text.hpp"
#include "clients/cpp/topics.hpp"
#include "values/quantity.hpp"

namespace weir::client {
namespace {

using std::chrono::milliseconds;

/// A full cursor resumes without a gap for what was gone before the subscription began.
constexpr std::string_view kSubscriptionsTarget = "/v1/ws?prefer=full-cursors";
/// Events sent ahead: enough to keep a broker writing while credit travels back, few enough for a slow reader.
constexpr std::uint64_t kCredit = 1'024;
/// After this time a resumed subscription without new events reports Resumed, even if the broker sent no `caught-up`.
constexpr milliseconds kResumeGrace{1'000};
/// The timeout for the answer to `sub` or `auth`, at first: longer than a broker takes to find a leader.
constexpr milliseconds kSubscribeTimeout{10'000};
constexpr milliseconds kSendTimeout{5'000};
/// How often a subscription with a JWT looks for a new one. Not for each event: the look takes a lock or a system call.
constexpr milliseconds kRenewalLookInterval{250};

std::string_view epoch_of(std::string_view cursor) {
  return cursor.substr(0, cursor.rfind('.'));
}

std::string_view consistency_of(const SubscribeOptions& options) {
  return options.accepts_stale ? "stale" : "linear";
}

/// Returns how many events a gap names, by the ends of their offsets; nothing if it does not say.
std::optional<std::uint64_t> count_missing(const boost::json::object& gap) {
  const auto* missing = json_at(gap, "missing");
  if (missing == nullptr || !missing->is_object()) { return std::nullopt; }
  const auto& range = missing->get_object();
  const auto from = json_u64(range, "from");
  const auto to = json_u64(range, "to");
  return from && to && *to >= *from ? std::optional(*to - *from + 1) : std::nullopt;
}

std::vector<std::uint64_t> numbers_from(const boost::json::object& frame, std::string_view name) {
  std::vector<std::uint64_t> numbers;
  const auto* const list = json_at(frame, name);
  if (list == nullptr || !list->is_array()) { return numbers; }
  for (const auto& each : list->get_array()) {
    if (each.is_int64()) { numbers.push_back(static_cast<std::uint64_t>(each.get_int64())); }
  }
  return numbers;
}

}  // namespace

Subscription::Subscription(ClientOptions client, SubscribeOptions options)
    : options_(std::move(options)),
      filter_members_(filter_members(options_.filter)),
      socket_(std::move(client), kSubscriptionsTarget, "weir.json.v1", kSubscribeTimeout) {}

Subscription::Subscription(const Client& like, SubscribeOptions options)
    : Subscription(like.options(), std::move(options)) {
  socket_.client().members() = like.members();
}

Result<std::optional<Notice>> Subscription::next(milliseconds timeout) {
  const auto deadline = Clock::now() + timeout;
  // A program that expects no end must not spin.
  if (is_finished() && options_.until.empty()) { std::this_thread::sleep_until(deadline); }
  while (pending_.empty()) {
    if (is_all_sent_) { return std::nullopt; }
    const auto in_time = step(deadline);
    if (!in_time) { return std::unexpected(in_time.error()); }
    if (!*in_time) { return std::nullopt; }
  }
  Result<std::optional<Notice>> notice(std::in_place, std::move(pending_.front()));
  pending_.pop_front();
  return notice;
}

Result<bool> Subscription::wait_subscribed(milliseconds timeout) {
  const auto deadline = Clock::now() + timeout;
  while (!is_subscribed() && !is_all_sent_) {
    auto in_time = step(deadline);
    if (!in_time || !*in_time) { return in_time; }
  }
  return is_subscribed();
}

/// Connects, and handles one frame or what is due without one. Returns false if the deadline has come first.
Result<bool> Subscription::step(Deadline deadline) {
  Result<void> handled;
  if (!socket_) {
    handled = connect(deadline);
    if (handled && !socket_) { return Clock::now() < deadline; }
  } else if (is_subscribed() && Clock::now() >= renewal_look_at_) {
    handled = renew_token();
  } else if (const auto frame = socket_->receive(wait_until(deadline)); !frame) {
    handled = on_lost(socket_.lost(frame.error()));
  } else if (*frame) {
    handled = handle(**frame);
  } else if (Clock::now() >= wait_until(Deadline::max())) {
    handled = on_quiet();
  } else {
    return false;
  }
  if (!handled) { return std::unexpected(std::move(handled.error())); }
  return true;
}

/// Returns when to stop waiting: some steps are due even if no frame comes.
Deadline Subscription::wait_until(Deadline deadline) const {
  if (answer_by_) { return std::min(deadline, *answer_by_); }
  return std::min({deadline, renewal_look_at_, resuming_ ? resumed_at_ + kResumeGrace : deadline});
}

Result<void> Subscription::on_quiet() {
  if (answer_by_) {
    return on_lost(socket_.lost("no answer to the subscription", *answer_by_ - socket_.answer_patience()));
  }
  if (resuming_ && Clock::now() >= resumed_at_ + kResumeGrace) { finish_resuming(0); }
  return {};
}

/// Sends a new token over the open connection, before the broker closes it for the old one.
Result<void> Subscription::renew_token() {
  renewal_look_at_ = Clock::now() + kRenewalLookInterval;
  if (renewal_) {
    // The `ack` waits behind the events that are on their way.
    const Deadline due = std::max(renewal_->sent_at, socket_->last_progress()) + socket_.answer_patience();
    return Clock::now() < due ? Result<void>() : on_lost(socket_.lost("no response to the new token"));
  }
  auto token = socket_.client().tokens().current();
  if (!token || *token == socket_.token()) { return {}; }
  renewal_ = Renewal{.token = *std::move(token), .sent_at = Clock::now()};
  return send(R"({"op":"auth","rid":1,"token":)" + json_quoted(renewal_->token) + '}');
}

/// Makes at most one try.
Result<void> Subscription::connect(Deadline deadline) {
  // A broker closes a WebSocket whose text is not UTF-8, which would look like an outage.
  if (auto valid = check_utf8(options_.pattern, "the topic or pattern"); !valid) { return valid; }
  if (!filter_members_) { return std::unexpected(filter_members_.error()); }
  if (options_.until == "latest") {
    if (auto found = find_latest(); !found) { return found; }
  }
  if (!began_at_) { began_at_ = Clock::now(); }
  if (!lost_at_) { lost_at_ = Clock::now(); }
  auto state = socket_.connect(std::min(deadline, give_up_at()), give_up_at() + socket_.options().connect_timeout);
  if (socket_) { return subscribe(); }
  // Certificates that were valid before may be renewed in time.
  const bool may_pass = was_subscribed_ && socket_.is_hopeless();
  if (!state && !may_pass) { return std::unexpected(std::move(state.error())); }
  return Clock::now() < give_up_at() ? Result<void>() : std::unexpected(socket_.given_up());
}

/// Replaces `until` by the cursor after all that was acknowledged before. `wait` makes a missing topic no error.
Result<void> Subscription::find_latest() {
  std::string target = events_target(options_.pattern) + "?from=latest&limit=1&wait=1ms";
  add_parameter(target, "consistency", consistency_of(options_));
  const auto page = socket_.client().get(target, "");
  if (!page) { return std::unexpected(page.error()); }
  const std::string_view cursor = page->header("Weir-Cursor");
  if (cursor.empty()) { return failure(errc::bad_answer, "the broker does not say where the topic ends"); }
  options_.until = cursor;
  return {};
}

/// Returns `until` for the next connection. A duration means that long before the first one.
std::string Subscription::until_now() const {
  const auto ago_ms = values::parse_span_ms(options_.until);
  if (!ago_ms || !began_at_) { return options_.until; }
  const auto passed = std::chrono::floor<milliseconds>(Clock::now() - *began_at_);
  return std::to_string(*ago_ms + static_cast<std::uint64_t>(passed.count())) + "ms";
}

/// Requires `lost_at_`.
Deadline Subscription::give_up_at() const {
  return *lost_at_ + (was_subscribed_ ? options_.reconnect_for : options_.connect_for);
}

Result<void> Subscription::subscribe() {
  socket_->set_idle_timeout(options_.idle_timeout);
  uncredited_ = 0;
  names_consistency_ = true;
  resuming_ = !cursor_.empty();
  answer_by_ = Clock::now() + socket_.answer_patience();
  renewal_.reset();
  const bool renews = socket_.client().tokens().can_change() && time_to_expiry(socket_.token());
  renewal_look_at_ = renews ? Clock::now() : Deadline::max();
  return send(subscribe_frame());
}

/// The `sub` of 0.5.0 has no `consistency`, and reads the member's replica. A linearizable read brings that up to date.
Result<void> Subscription::subscribe_behind_barrier() {
  names_consistency_ = false;
  if (!options_.accepts_stale && socket_.ask("/v1/topics?limit=1&consistency=linear", *answer_by_).empty()) {
    return on_lost(socket_.lost("no leader confirms that it is up to date"));
  }
  return send(subscribe_frame());
}

std::string Subscription::subscribe_frame() const {
  const std::string from = cursor_.empty() ? options_.from : "after:" + cursor_;
  std::string frame = R"({"op":"sub","sid":1,"topic":)" + json_quoted(options_.pattern);
  if (!from.empty()) { frame += ",\"from\":" + json_quoted(from); }
  if (!options_.until.empty()) { frame += ",\"until\":" + json_quoted(until_now()); }
  if (options_.ends_with_topic && options_.until.empty() && !is_pattern(options_.pattern)) {
    frame += R"(,"until":"last")";
  }
  if (options_.partition) { frame += ",\"partition\":" + std::to_string(*options_.partition); }
  if (options_.on_retracted) { frame += R"(,"removals":true)"; }
  if (options_.payload == Payload::exact) { frame += R"(,"data":"base64")"; }
  if (names_consistency_) { frame += R"(,"consistency":)" + json_quoted(consistency_of(options_)); }
  return frame + *filter_members_ + ",\"credit\":" + std::to_string(kCredit) + "}";
}

Result<void> Subscription::send(std::string_view frame) {
  const auto sent = socket_->send(frame, Clock::now() + kSendTimeout);
  return sent ? Result<void>() : on_lost(socket_.lost(sent.error()));
}

/// If the connection was not subscribed yet, that was one more failed try, and the clock runs on.
Result<void> Subscription::on_lost(std::string why) {
  if (!std::exchange(answer_by_, std::nullopt)) {
    pending_.emplace_back(Lost{std::move(why)});
    return {};
  }
  return Clock::now() < give_up_at() ? Result<void>() : std::unexpected(socket_.given_up());
}

Result<void> Subscription::handle(const std::string& frame) {
  // Brokers write `op` first, so an event is not scanned for it.
  if (frame.starts_with(R"({"op":"event",)")) { return on_event(frame); }
  const auto quoted = json_member(frame, "op");
  const std::string_view op =
      quoted && quoted->size() >= 2 ? quoted->substr(1, quoted->size() - 2) : std::string_view{};
  if (op == "event") { return on_event(frame); }
  if (op == "error") { return on_error_frame(frame); }
  if (op == "gap") { return on_gap(frame); }
  if (op == "retracted" && options_.on_retracted) { return on_retracted(frame); }
  const auto object = json_object(frame);
  if (!object) { return failure(errc::bad_answer, "a frame is not JSON: " + frame.substr(0, 200)); }
  const auto cursor = json_text(*object, "cursor").value_or("");
  if (op == "subscribed") {
    answer_by_.reset();
    lost_at_.reset();
    was_subscribed_ = true;
    socket_.served({});
    resumed_at_ = Clock::now();
    // 0.5.0 reads partition 0 after a bare offset, which a cursor does not say.
    if (json_has_partitions(*object)) { options_.partition = json_partition(*object); }
    if (cursor_.empty()) { return advance(cursor); }
    // A broker that has accepted the cursor has the same events up to it, also if it was restored meanwhile. The
    // rest of the cursor may not hold in its epoch.
    if (!cursor.empty() && epoch_of(cursor) != epoch_of(cursor_)) { cursor_ = cursor; }
  } else if (op == "caught-up") {
    if (resuming_) { finish_resuming(0); }
    if (auto advanced = advance(cursor); !advanced) { return advanced; }
    pending_.emplace_back(CaughtUp{.cursor = cursor_, .is_stale = json_bool(*object, "stale") == true});
  } else if (op == "ack" && renewal_) {
    socket_.note_token(std::move(std::exchange(renewal_, std::nullopt)->token));
  } else if (op == "finished") {
    is_all_sent_ = true;
    socket_.close();
  } else if (op == "removed") {
    if (options_.on_removed) {
      options_.on_removed({.topic = text_or(*object, "topic"), .cause = text_or(*object, "cause")});
    }
    return advance(cursor);
  } else if (op == "goaway") {
    const std::string member = socket_.client().members().current().text();
    socket_.lost("it is stopping or out of service");
    if (const auto to = parse_endpoint(json_text(*object, "to").value_or(""))) { socket_.client().go_to(*to); }
    return on_lost(member + " is stopping or out of service");
  }
  return {};  // ignores an op of a later release
}

Result<void> Subscription::on_error_frame(std::string_view frame) {
  const auto problem = decode_problem(0, "", json_member(frame, "problem").value_or("{}"));
  if (problem.unknown_name == "consistency" && names_consistency_ && answer_by_) { return subscribe_behind_barrier(); }
  auto error = refusal(options_.pattern, problem);
  // A 401 with a `rid` is for the new token.
  if (renewal_ && json_member(frame, "rid").value_or("null") != "null") { socket_.note_token(renewal_->token); }
  if (!socket_.refused(error)) { return std::unexpected(std::move(error)); }
  socket_.close();
  return on_lost(std::move(error.text));
}

Result<void> Subscription::on_event(const std::string& frame) {
  auto event = decode_event(frame);
  if (!event) { return std::unexpected(std::move(event.error())); }
  const auto position = cursor_position(event->cursor);
  if (!position) { return failure(errc::bad_answer, "an event has no cursor: " + frame.substr(0, 200)); }
  if (auto given = give_credit(); !given) { return given; }
  const bool same_life = cursor_.empty() || epoch_of(cursor_) == epoch_of(event->cursor);
  if (same_life && position_ && *position <= *position_) {
    ++duplicates_dropped_;
    return {};
  }
  // Offsets are not checked: compaction leaves holes in them, and only the broker can tell a hole from a loss.
  if (resuming_) { finish_resuming(0); }
  if (auto advanced = advance(event->cursor); !advanced) { return advanced; }
  pending_.emplace_back(std::move(*event));
  return {};
}

Result<void> Subscription::on_gap(const std::string& frame) {
  const auto object = json_object(frame);
  if (!object) { return failure(errc::bad_answer, "a gap is not JSON"); }
  const auto missed = count_missing(*object);
  if (resuming_) { finish_resuming(missed); }
  pending_.emplace_back(
      Gap{.missed = missed, .detail = text_or(*object, "detail"), .cause = text_or(*object, "cause")});
  return advance(json_text(*object, "resume").value_or(""));
}

Result<void> Subscription::on_retracted(const std::string& frame) {
  const auto object = json_object(frame).value_or(boost::json::object());
  const Retracted retracted{.topic = text_or(object, "topic"),
                            .partition = json_partition(object),
                            .offsets = numbers_from(object, "offsets"),
                            .positions = numbers_from(object, "positions"),
                            .cursor = text_or(object, "cursor"),
                            .has_partitions = json_has_partitions(object)};
  if (retracted.offsets.empty() || retracted.offsets.size() != retracted.positions.size()) {
    return not_a("a retraction", frame);
  }
  options_.on_retracted(retracted);
  return advance(retracted.cursor);
}

void Subscription::finish_resuming(std::optional<std::uint64_t> missed) {
  resuming_ = false;
  pending_.emplace_back(
      Resumed{.cursor = cursor_, .server = socket_.client().members().current().text(), .missed = missed});
}

/// Moves the cursor. One of another epoch belongs to another log, in which older cursors mean nothing.
Result<void> Subscription::advance(const std::string& cursor) {
  const auto position = cursor_position(cursor);
  if (!position) { return {}; }
  if (!cursor_.empty() && epoch_of(cursor_) != epoch_of(cursor)) {
    return failure(errc::refused, "the log was replaced: the cursor went from " + cursor_ + " to " + cursor);
  }
  if (position_ && *position < *position_) { return {}; }
  cursor_ = cursor;
  position_ = position;
  return {};
}

Result<void> Subscription::give_credit() {
  if (++uncredited_ < kCredit / 2) { return {}; }
  return send(R"({"op":"credit","sid":1,"n":)" + std::to_string(std::exchange(uncredited_, 0)) + "}");
}

}  // namespace weir::client
