#include "clients/cpp/cluster_socket.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include "clients/cpp/arguments.hpp"
#include "clients/cpp/event_json.hpp"

namespace weir::client {

ClusterSocket::ClusterSocket(ClientOptions options, std::string_view target, std::string_view subprotocol,
                             std::chrono::milliseconds answer_timeout)
    : client_(std::move(options)),
      target_(target),
      subprotocol_(subprotocol),
      tries_(client_.options().connect_timeout, answer_timeout) {}

Result<ClusterSocket::State> ClusterSocket::connect(Deadline until, Deadline deadline) {
  if (auto valid = check_client(options()); !valid) { return std::unexpected(std::move(valid.error())); }
  while (Clock::now() < retry_at_) {
    if (Clock::now() >= until) { return State::waiting; }
    // Reading answers pings. No message matters while nothing is in flight.
    if (!socket_) {
      std::this_thread::sleep_until(std::min(until, retry_at_));
    } else if (!socket_->receive(std::min(until, retry_at_))) {
      close();
    }
  }
  auto token = client_.tokens().current(until);
  if (!token && !client_.tokens().is_waiting()) { return std::unexpected(std::move(token.error())); }
  if (!token) {
    tries_.not_sent(std::move(token.error().text));
    return State::waiting;
  }
  // A connection ends with its token. While nothing is in flight, no outcome is lost by replacing it.
  if (socket_ && *token == token_ && member_ == client_.members().current()) { return State::kept; }
  close();
  member_ = client_.members().current();
  token_ = *std::move(token);
  return open(deadline);
}

Result<ClusterSocket::State> ClusterSocket::open(Deadline deadline) {
  const auto began = Clock::now();
  auto socket = WebSocket::connect(member_, target_, subprotocol_, deadline, token_, client_.trust(),
                                   tries_.connect_patience(), client_.members().cluster_id());
  const bool is_rejected = !socket && socket.error().answer && socket.error().answer->status == 401;
  if (is_rejected && client_.tokens().replace_once(token_)) { return State::waiting; }
  client_.tokens().forgive();
  if (socket) {
    const auto learned = options().learning == Learning::members ? learn_members(deadline) : Result<void>();
    if (learned || !tries_.refused(learned.error())) {
      socket_ = *std::move(socket);
      return State::opened;
    }
  } else if (const auto& answer = socket.error().answer) {
    Error error = refusal(member_.text(), decode_problem(answer->status, answer->header("Retry-After"), answer->body));
    const bool is_retried = tries_.refused(error);
    if (!is_retried && answer->status < 500) { return std::unexpected(std::move(error)); }
    // An upgrade changes nothing, so no failure of a server is final.
    if (!is_retried) { tries_.not_sent(std::move(error.text)); }
  } else {
    tries_.not_connected({Handover::no, std::move(socket.error().text), socket.error().certificate_refused}, began);
  }
  retry_at_ = tries_.next(client_.members()).at;
  if (is_hopeless()) { return std::unexpected(given_up()); }
  return State::waiting;
}

std::string ClusterSocket::lost(std::string_view why, Deadline since) {
  close();
  std::string text = member_.text().append(": ").append(why);
  tries_.no_answer(text, since);
  retry_at_ = tries_.next(client_.members()).at;
  return text;
}

bool ClusterSocket::refused(const Error& error) {
  if (error.needs_token() && client_.tokens().replace(token_)) {
    lost(error.text);
    return true;
  }
  if (!tries_.refused(error)) { return false; }
  retry_at_ = tries_.next(client_.members()).at;
  return true;
}

std::string ClusterSocket::ask(std::string target, Deadline deadline) {
  HttpConnection asking(member_, token_, client_.trust());
  auto answer = asking.exchange({.target = std::move(target)}, deadline, tries_.connect_patience());
  return answer && answer->status == 200 ? std::move(answer->body) : std::string();
}

/// Fails only if the member is of another cluster.
Result<void> ClusterSocket::learn_members(Deadline deadline) {
  return client_.learn_from({.status = 200, .headers = {}, .body = ask("/v1/cluster", deadline)});
}

}  // namespace weir::client
