// Knows who owns which token (docs/api/access.md#rights). Each net thread has its own and uses it alone.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/state/tables/revocations.hpp"
#include "broker/core/state/tables/tokens.hpp"
#include "broker/service/access/jwt.hpp"
#include "broker/service/access/rights.hpp"
#include "broker/service/failure.hpp"

namespace weir::broker {

/// The admin whose token is in a file of this node, not in the log.
struct AdminToken {
  std::string name;
  wire::TokenDigest digest{};
  friend bool operator==(const AdminToken&, const AdminToken&) = default;
};

/// Asks for a fetch of the keys, because a token names an unknown one. False if the key server is known not to have it.
using KeyRequest = std::function<bool(std::string_view key_id)>;

class Credentials {
 public:
  explicit Credentials(const std::optional<AdminToken>& admin, JwtRules jwt = {});

  /// Takes the tokens of the cluster, as far as this node has applied them.
  void set(std::shared_ptr<const TokenTable> table);
  [[nodiscard]] const std::shared_ptr<const TokenTable>& table() const { return table_; }
  /// The same for revocations.
  void set_revoked(RevokedSubjects revoked);
  [[nodiscard]] const RevokedSubjects& revoked() const { return revoked_; }
  /// Replaces the keys of signed tokens.
  void set_jwt(JwtRules jwt, KeyRequest request_key);
  [[nodiscard]] const JwtRules& jwt() const { return jwt_; }
  /// Replaces the admin whose token is in a file.
  void set_admin(const AdminToken& admin);
  /// Changes with each of these four.
  [[nodiscard]] std::uint64_t version() const { return version_; }

  /// False while there are no keys for JWTs and has never been a token: then anybody may do everything.
  [[nodiscard]] bool are_needed() const { return needed_; }
  /// True once this node has applied what was committed when it started. Until then there may be tokens that it does
  /// not know, so it must not take silence for permission.
  [[nodiscard]] bool are_complete() const { return complete_; }
  void complete() { complete_ = true; }

  /// The owner of this token; null if it was never valid or no longer is. An unknown name takes as long as a wrong
  /// secret.
  [[nodiscard]] Caller owner_of(std::string_view token, std::uint64_t now_ms) const;
  /// Why owner_of() finds nobody. `token` is empty if none was sent. Transient if its key may yet be fetched.
  [[nodiscard]] Failure refusal_of(std::string_view token, std::uint64_t now_ms) const;
  /// The caller as their stored token is now; null unless its settings have changed.
  [[nodiscard]] Caller changed(const Caller& caller) const;
  /// Whether the caller still has the rights with which they came.
  [[nodiscard]] bool admits(const Caller& caller, std::uint64_t now_ms) const;
  /// Why not.
  [[nodiscard]] Failure lapse_of(const Identity& caller, std::uint64_t now_ms) const;

 private:
  [[nodiscard]] bool is_revoked(const Identity& signed_in, std::uint64_t now_ms) const;

  std::shared_ptr<const TokenTable> table_ = std::make_shared<const TokenTable>();
  Caller admin_;  ///< from AdminToken; null if there is none
  JwtRules jwt_;
  RevokedSubjects revoked_;
  KeyRequest request_key_;  ///< may be null
  std::uint64_t version_ = 0;
  bool needed_;
  bool complete_ = false;
};

}  // namespace weir::broker
