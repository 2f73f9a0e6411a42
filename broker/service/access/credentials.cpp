#include "broker/service/access/credentials.hpp"

#include <utility>

#include "broker/service/access/self_publish.hpp"
#include "values/principal.hpp"
#include "values/secret.hpp"

namespace weir::broker {
namespace {

static_assert(values::kTokenNameBytesMax == wire::kTokenNameBytesMax);

/// At time 0 the node does not know the time, so any token that expires may have done so.
bool is_over(std::uint64_t expires_ms, std::uint64_t now_ms) {
  return expires_ms != 0 && (expires_ms <= now_ms || now_ms == 0);
}

Caller identity_of(const std::string& name, const Token& token) {
  Identity owner{.name = name,
                 .digest = token.digest,
                 .grants = token.grants,
                 .expires_ms = token.expires_ms,
                 .in_url = token.in_url,
                 .rate = token.rate};
  owner.own_source = own_source_of(owner);
  return std::make_shared<const Identity>(std::move(owner));
}

}  // namespace

Credentials::Credentials(const std::optional<AdminToken>& admin, JwtRules jwt)
    : jwt_(std::move(jwt)), needed_(admin || jwt_.has_keys()) {
  if (admin) { set_admin(*admin); }
}

void Credentials::set_admin(const AdminToken& admin) {
  // Its connections are known by this very Identity, so an unchanged token must keep it.
  if (admin_ && admin_->digest == admin.digest) { return; }
  Identity identity{.name = admin.name, .digest = admin.digest, .grants = {}, .expires_ms = 0};
  identity.grants.push_back({.verb = wire::Verb::admin, .pattern = {}});
  admin_ = std::make_shared<const Identity>(std::move(identity));
  ++version_;
}

void Credentials::set(std::shared_ptr<const TokenTable> table) {
  table_ = std::move(table);
  needed_ = admin_ != nullptr || jwt_.has_keys() || !table_->empty();
  ++version_;
}

void Credentials::set_revoked(RevokedSubjects revoked) {
  revoked_ = std::move(revoked);
  ++version_;
}

bool Credentials::is_revoked(const Identity& signed_in, std::uint64_t now_ms) const {
  const Revocation* const row = revoked_.find(values::subject_of(signed_in.name));
  return row != nullptr && row->refuses(signed_in.issued_ms, now_ms);
}

void Credentials::set_jwt(JwtRules jwt, KeyRequest request_key) {
  jwt_ = std::move(jwt);
  request_key_ = std::move(request_key);
  ++version_;
}

Caller Credentials::owner_of(std::string_view token, std::uint64_t now_ms) const {
  if (is_jwt(token)) {
    const Caller signed_in = verify_jwt(token, jwt_, now_ms).value_or(nullptr);
    return signed_in && now_ms != 0 && !is_revoked(*signed_in, now_ms) ? signed_in : nullptr;
  }
  constexpr wire::TokenDigest kNobodys{};
  const auto name = values::token_name(token);
  const wire::TokenDigest digest = values::sha256(token);
  const auto found = table_->find(name.value_or(""));
  const bool is_known = found != table_->end();
  const bool is_own = values::is_same_secret(digest, is_known ? found->second.digest : kNobodys);
  const bool is_admins = values::is_same_secret(digest, admin_ ? admin_->digest : kNobodys);
  if (!name) { return nullptr; }
  if (admin_ && is_admins) { return admin_; }
  if (!is_known || !is_own || is_over(found->second.expires_ms, now_ms)) { return nullptr; }
  return identity_of(found->first, found->second);
}

Caller Credentials::changed(const Caller& caller) const {
  if (caller == nullptr || caller == admin_ || caller->is_signed) { return nullptr; }
  const auto found = table_->find(caller->name);
  if (found == table_->end() || found->second.digest != caller->digest) { return nullptr; }
  const Token& token = found->second;
  const bool is_same = token.grants == caller->grants && token.expires_ms == caller->expires_ms &&
                       token.in_url == caller->in_url && token.rate == caller->rate;
  return is_same ? nullptr : identity_of(found->first, token);
}

Failure Credentials::refusal_of(std::string_view token, std::uint64_t now_ms) const {
  if (token.empty()) { return unauthenticated(); }
  // At time 1 no token has expired, so this only checks the secret.
  const Caller owner = is_jwt(token) ? nullptr : owner_of(token, 1);
  if (now_ms == 0 && (is_jwt(token) || owner)) {
    return behind("this node's clock is not set, so it cannot tell whether the token has expired; retry");
  }
  if (is_jwt(token)) {
    if (const auto id = unknown_key_id(token, jwt_); id && request_key_ && request_key_(*id)) {
      return behind("this node has not fetched the key of the signed token yet; retry");
    }
    auto verified = verify_jwt(token, jwt_, now_ms);
    return verified ? lapse_of(**verified, now_ms) : std::move(verified.error());
  }
  return owner && is_over(owner->expires_ms, now_ms) ? expired_token(owner->expires_ms) : invalid_token();
}

bool Credentials::admits(const Caller& caller, std::uint64_t now_ms) const {
  if (caller == nullptr) { return !needed_; }
  if (caller == admin_) { return true; }
  if (caller->is_signed) {
    return !is_over(caller->expires_ms, now_ms) && jwt_.has_key(caller->digest) && !is_revoked(*caller, now_ms);
  }
  const auto found = table_->find(caller->name);
  return found != table_->end() && found->second.digest == caller->digest && found->second.grants == caller->grants &&
         found->second.rate == caller->rate && !is_over(found->second.expires_ms, now_ms);
}

Failure Credentials::lapse_of(const Identity& caller, std::uint64_t now_ms) const {
  if (is_over(caller.expires_ms, now_ms)) { return expired_token(caller.expires_ms); }
  Failure failure = invalid_token();
  if (caller.is_signed && is_revoked(caller, now_ms)) {
    failure.detail = "the signed token is revoked";
  } else if (caller.is_signed && !jwt_.has_key(caller.digest)) {
    failure.detail = "the key of the signed token was withdrawn; get a new token";
  }
  return failure;
}

}  // namespace weir::broker
