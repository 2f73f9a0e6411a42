#include "broker/service/access/visitor.hpp"

#include <algorithm>
#include <utility>

#include "broker/runtime/wall_clock.hpp"
#include "values/secret.hpp"

namespace weir::broker {
namespace {

/// A token that ends later is looked at again by then, as somebody may set the time of day meanwhile.
constexpr std::uint64_t kLookAgainMs = 3'600'000;

bool has_ended(const Identity& owner) {
  return owner.expires_ms != 0 && owner.expires_ms <= wall_clock_ms();
}

std::chrono::steady_clock::time_point end_of(const Caller& caller) {
  if (!caller || caller->expires_ms == 0) { return std::chrono::steady_clock::time_point::max(); }
  const std::uint64_t left_ms = caller->expires_ms - std::min(caller->expires_ms, wall_clock_ms());
  return std::chrono::steady_clock::now() + std::chrono::milliseconds(std::min(left_ms, kLookAgainMs));
}

}  // namespace

bool Visitor::sign_in(std::string_view token) {
  // A proxy may send requests of several clients over one connection, so this comparison must not help to guess.
  const bool is_known = token_owner_ && values::is_same_secret(token, token_);
  // A signature is not verified again after each revocation of somebody else.
  if (is_known && token_version_ != credentials_->version() && token_owner_->is_signed &&
      credentials_->admits(token_owner_, wall_clock_ms())) {
    token_version_ = credentials_->version();
  }
  if (!is_known || token_version_ != credentials_->version() || has_ended(*token_owner_)) {
    leave();
    Caller owner = credentials_->owner_of(token, wall_clock_ms());
    if (!owner) { return false; }
    token_ = token;
    token_owner_ = std::move(owner);
    token_version_ = credentials_->version();
  }
  admit(token_owner_);
  return true;
}

void Visitor::admit(Caller caller) {
  admitted_ = true;
  came_in_url_ = has_lost_rights_ = false;
  follow(std::move(caller));
}

void Visitor::follow(Caller caller) {
  version_ = credentials_->version();
  if (caller || caller_) {
    look_at_ = end_of(caller);
    caller_ = std::move(caller);
  }
}

void Visitor::look_again() {
  const Caller changed = credentials_->changed(caller_);
  const auto is_kept = [&changed](const wire::Grant& grant) { return allows(changed, grant.verb, grant.pattern); };
  const bool loses_rights = changed && !std::ranges::all_of(caller_->grants, is_kept);
  follow(changed ? changed : caller_);
  has_lost_rights_ = has_lost_rights_ || loses_rights;
  admitted_ = is_token_valid() && (!loses_rights || (requirement_ && requirement_(caller_).has_value()));
  has_lapsed_ = !admitted_;
}

bool Visitor::is_token_valid() const {
  const bool is_misplaced = came_in_url_ && caller_ && !caller_->is_signed && !caller_->in_url;
  return !is_misplaced && credentials_->admits(caller_, wall_clock_ms());
}

Failure Visitor::refusal() const {
  // A proxy's connection may have served another client before, whose token is none of this one's business.
  if (!has_lapsed_ || !caller_) { return unauthenticated(); }
  if (!has_lost_rights_ || !is_token_valid()) { return credentials_->lapse_of(*caller_, wall_clock_ms()); }
  Decision allowed = requirement_ ? requirement_(caller_) : Decision{};
  return allowed ? behind("the token's rights have changed meanwhile; try again") : std::move(allowed.error());
}

}  // namespace weir::broker
