// Whom a connection serves, and whether it still may. Runs on the connection's net thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/service/access/credentials.hpp"

namespace weir::broker {

class Visitor {
 public:
  /// Nobody is admitted yet. `credentials` are those of the net thread, and outlive this object.
  explicit Visitor(const Credentials& credentials) : credentials_(&credentials) {}

  /// Admits the owner of this token. False: nobody owns it, as far as this node knows, and nobody is admitted. A token
  /// that is sent with each request is hashed once.
  [[nodiscard]] bool sign_in(std::string_view token);
  /// Null: anybody, because there are no tokens.
  void admit(Caller caller);
  void leave() {
    admitted_ = has_lapsed_ = false;
    requirement_ = nullptr;
  }

  // --- A stored token may change while its owner is here. caller() then follows it.
  /// Says which rights the work in progress needs, until leave(). Without this, it ends if the caller loses any.
  void require(std::function<Decision(const Caller&)> requirement) { requirement_ = std::move(requirement); }
  /// The token came in a URL, so it must stay one that is accepted there. Holds until the next admit().
  void note_url_token() { came_in_url_ = true; }
  /// Whether is_admitted() has seen caller() lose a right since the last call.
  [[nodiscard]] bool take_lost_rights() { return std::exchange(has_lost_rights_, false); }

  [[nodiscard]] const Caller& caller() const { return caller_; }
  /// False before somebody is admitted, and again after their token was removed. Somebody without a token is admitted
  /// until there is one.
  [[nodiscard]] bool is_admitted() {
    if (admitted_ && version_ != credentials_->version()) { look_again(); }
    return admitted_;
  }
  /// Whether caller() is that of the present request, even if their token has ended since.
  [[nodiscard]] bool was_admitted() const { return admitted_ || has_lapsed_; }
  /// True if the caller was admitted at the last look and no longer is: their token was removed or has run out. Cheap
  /// enough for each tick.
  [[nodiscard]] bool has_to_leave(std::chrono::steady_clock::time_point now) {
    if (!admitted_) { return false; }
    if (now >= look_at_) { look_again(); }
    return !is_admitted();
  }

  /// Why nobody is admitted.
  [[nodiscard]] Failure refusal() const;

 private:
  void follow(Caller caller);
  void look_again();
  [[nodiscard]] bool is_token_valid() const;

  const Credentials* credentials_;
  std::string token_;  ///< the last one that was valid, whose owner is token_owner_
  Caller token_owner_;
  std::uint64_t token_version_ = 0;  ///< of the credentials that said so
  Caller caller_;
  std::function<Decision(const Caller&)> requirement_;
  bool admitted_ = false;
  bool came_in_url_ = false;
  bool has_lost_rights_ = false;
  bool has_lapsed_ = false;    ///< caller_ was admitted until a look found otherwise, and has not left
  std::uint64_t version_ = 0;  ///< of the credentials that admitted the caller
  std::chrono::steady_clock::time_point look_at_ =  ///< the token may have run out by then
      std::chrono::steady_clock::time_point::max();
};

}  // namespace weir::broker
