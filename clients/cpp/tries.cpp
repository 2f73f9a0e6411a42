#include "clients/cpp/tries.hpp"

#include <algorithm>
#include <random>
#include <utility>

namespace weir::client {
namespace {

using std::chrono::milliseconds;

/// Short at first, because an election takes a few hundred milliseconds.
constexpr milliseconds kPauseMin{50};
constexpr milliseconds kPauseMax{1'000};
/// Longer than a broker takes to restart, and shorter than a call's default deadline.
constexpr milliseconds kRestartTime{5'000};

/// docs/api/errors.md. A broker's 429 that names no time is a limit that does not pass; a proxy's has no type.
bool is_temporary(const Problem& problem) {
  if (problem.status == 429) { return problem.retry_after || problem.type.empty(); }
  if (problem.name() == "more-topics") { return false; }  // it lasts as long as a deployment, so a Worker waits for it
  return problem.status == 408 || problem.status == 503 || hides_outcome(problem);
}

/// Another member may serve the request at once.
bool concerns_one_member(const Problem& problem) {
  return problem.name() == "draining" || problem.name() == "unfit" || problem.reason == "stale";
}

}  // namespace

milliseconds backoff(std::size_t rounds, milliseconds max) {
  milliseconds pause = kPauseMin;
  for (; rounds > 0 && pause < max; --rounds) { pause = std::min(2 * pause, max); }
  std::random_device random;  // a generator's state would be the same in all children of fork()
  return milliseconds(std::uniform_int_distribution(pause.count() / 2, pause.count())(random));
}

void Tries::not_connected(TransportError error, Deadline began) {
  to_connect_.note_failure(began);
  if (error.certificate_refused) { retry_ = Retry::untrusted; }
  not_sent(std::move(error.text));
}

void Tries::not_sent(std::string why) {
  if (std::ranges::find(unreached_, why) == unreached_.end() && unreached_.size() < Members::kMembersMax) {
    unreached_.push_back(why);
  }
  // A problem that a broker has reported explains more.
  if (!reason_.problem) { reason_.text = std::move(why); }
}

void Tries::no_answer(std::string why, Deadline began) {
  to_answer_.note_failure(began);
  to_answer_.lengthen();
  reason_ = failure(errc::unreachable, std::move(why)).error();
}

bool Tries::refused(const Error& error, Deadline deadline) {
  const Problem& problem = *error.problem;
  if (error.is_other_cluster()) {
    retry_ = Retry::other_cluster;
    not_sent(error.text);
    return true;
  }
  if (!is_temporary(problem)) { return false; }
  if (!problem.type.empty()) { detour_.reset(); }
  reason_ = error;
  const milliseconds asked = problem.retry_after.value_or(milliseconds(0));
  if (error.is_rate_limited() && asked >= std::chrono::floor<milliseconds>(deadline - Clock::now()) - kWayBack) {
    ++debt_count_;  // members count separately
  } else if (error.is_rate_limited()) {
    retry_ = Retry::same_member;
    asked_pause_ = asked;
  } else if (problem.name() == "overloaded") {
    retry_ = Retry::after_pause;  // backpressure often ends within milliseconds; the backoff grows to the time it names
  } else if (problem.retry_after && !concerns_one_member(problem)) {
    retry_ = Retry::after_pause;
    asked_pause_ = std::min(asked, kPauseMax);
  }
  return true;
}

void Tries::served(Clock::duration took) {
  to_connect_.reset_unless_needed(took);
  to_answer_.reset_unless_needed(took);
  move_count_ = 0;
  detour_.reset();
  reason_ = {};
  unreached_.clear();
}

/// Called for each response of another cluster.
bool Tries::has_lost_cluster(Members& members) {
  const auto since = members.note_other_cluster();
  if (!since || !detour_) { detour_ = Detour{.first_move = move_count_}; }
  const std::size_t move_count = move_count_ - detour_->first_move;
  const bool none_was_silent = ++detour_->other_count > move_count;
  return since && move_count >= members.all().size() && (none_was_silent || Clock::now() >= *since + kRestartTime);
}

Tries::Next Tries::next(Members& members) {
  const Retry retry = std::exchange(retry_, Retry::at_once);
  if (retry == Retry::other_cluster && has_lost_cluster(members)) {
    members.forget_cluster();
    detour_.reset();
    return {.at = Clock::now(), .is_same_member = true};
  }
  const std::size_t rounds = move_count_ / members.all().size();
  Next next{.at = Clock::now() + std::exchange(asked_pause_, {}), .is_same_member = retry == Retry::same_member};
  if (!next.is_same_member) {
    members.move_on(retry == Retry::untrusted ? Members::Why::certificate_refused : Members::Why::failed);
    next.begins_round = ++move_count_ % members.all().size() == 0;
  }
  if (next.begins_round) { to_connect_.lengthen(); }
  if (next.begins_round || next.is_same_member || retry == Retry::after_pause) {
    next.at += backoff(rounds, kPauseMax);
  }
  return next;
}

bool Tries::is_hopeless(const Members& members) const {
  return members.all_refused() || debt_count_ >= members.all().size();
}

Error Tries::given_up(const Members& members) const {
  Error error = reason_;
  error.code = members.all_refused() ? errc::bad_argument : errc::unreachable;
  if (error.text.empty()) { error.text = "no answer in time"; }
  if (error.problem) {
    for (const std::string& text : unreached_) { error.text += "; " + text; }
  }
  if (const std::string left_out = members.left_out(); !left_out.empty() && !unreached_.empty()) {
    error.text += "; " + left_out;
  }
  return error;
}

}  // namespace weir::client
