// The one retry rule of the library: which failures are retried, with which member, and after which pause. Plain values
// without sockets; one thread at a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "clients/cpp/error.hpp"
#include "clients/cpp/http.hpp"
#include "clients/cpp/members.hpp"

namespace weir::client {

/// The time reserved for the response of a broker that waited for a leader as long as it was told to.
inline constexpr std::chrono::milliseconds kWayBack{250};

/// Exponential backoff. Half of each pause is jitter, so that clients do not all return at once.
[[nodiscard]] std::chrono::milliseconds backoff(std::size_t rounds, std::chrono::milliseconds max);

/// A proxy says 502 also if the broker has taken the request and died.
[[nodiscard]] inline bool hides_outcome(const Problem& problem) {
  return problem.status == 502 || problem.status == 504;
}

/// The failed tries of one request, or of one outage of a connection. Report each failure, then call `next`.
///
/// The next member is tried at once. There is a backoff when all have been tried, and after a refusal that asks for a
/// pause; it doubles with each round. Only a rate limit is waited out with the same member.
///
/// A server of another cluster is skipped. The client moves to that cluster only after a whole round without a response
/// of its own, as after a restore; if some servers were silent, they first get time to restart.
class Tries {
 public:
  struct Next {
    Deadline at;
    bool is_same_member = false;
    bool begins_round = false;
  };

  Tries(std::chrono::milliseconds connect_timeout, std::chrono::milliseconds answer_timeout)
      : to_connect_(connect_timeout), to_answer_(answer_timeout) {}

  /// How long the next try may be silent.
  [[nodiscard]] std::chrono::milliseconds connect_patience() const { return to_connect_.span(); }
  [[nodiscard]] std::chrono::milliseconds answer_patience() const { return to_answer_.span(); }

  void not_sent(std::string why);
  void not_connected(TransportError error, Deadline began);
  void no_answer(std::string why, Deadline began);
  /// Takes an error with a problem. Returns false if a retry would be refused too.
  [[nodiscard]] bool refused(const Error& error, Deadline deadline = Deadline::max());
  /// A broker has decided a request after this time. Tries stay long while the link needs that.
  void served(Clock::duration took);

  /// Makes the member of the next try the current one.
  [[nodiscard]] Next next(Members& members);
  /// True if all members have a refused certificate, or a rate limit that outlasts the deadline.
  [[nodiscard]] bool is_hopeless(const Members& members) const;
  /// The best reason known, and the members that were not reached. The caller knows whether the outcome is unknown.
  [[nodiscard]] Error given_up(const Members& members) const;

 private:
  /// What the last failure means for the next try.
  enum class Retry : std::uint8_t { at_once, after_pause, same_member, untrusted, other_cluster };
  /// The tries since another cluster has responded, and the client's own has not.
  struct Detour {
    std::size_t first_move = 0;
    std::size_t other_count = 0;  ///< responses of other clusters
  };

  [[nodiscard]] bool has_lost_cluster(Members& members);

  Patience to_connect_;  // grows with each round, so that dead members do not slow the search for a living one
  Patience to_answer_;
  Retry retry_ = Retry::at_once;
  std::chrono::milliseconds asked_pause_{0};
  std::size_t move_count_ = 0;
  std::size_t debt_count_ = 0;  // rate limits that outlast the deadline
  std::optional<Detour> detour_;
  Error reason_;
  std::vector<std::string> unreached_;  // each once
};

}  // namespace weir::client
