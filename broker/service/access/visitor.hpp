// Whom a connection serves, and whether it still may. Runs on the connection's net thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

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
  void leave() { admitted_ = has_lapsed_ = false; }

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
  void look_again();

  const Credentials* credentials_;
  std::string token_;  ///< the last one that was valid, whose owner is token_owner_
  Caller token_owner_;
  std::uint64_t token_version_ = 0;  ///< of the credentials that said so
  Caller caller_;
  bool admitted_ = false;
  bool has_lapsed_ = false;    ///< caller_ was admitted until a look found otherwise, and has not left
  std::uint64_t version_ = 0;  ///< of the credentials that admitted the caller
  std::chrono::steady_clock::time_point look_at_ =  ///< the token may have run out by then
      std::chrono::steady_clock::time_point::max();
};

}  // namespace weir::broker
