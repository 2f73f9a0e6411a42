#include "broker/core/state/tables/tokens.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

/// The smallest sizes, against which counts are checked: a token without its name and grants, and a grant.
constexpr std::size_t kTokenBytesMin = 2 + sizeof(wire::TokenDigest) + 2 * sizeof(std::uint64_t) + 4;
constexpr std::size_t kGrantBytesMin = 1 + 2;

[[nodiscard]] wire::Refused refused_token(wire::RefusalKind kind, std::string detail) {
  return {.kind = kind, .event = 0, .offset = {}, .detail = std::move(detail)};
}

/// While there is such a token, somebody can always create others.
[[nodiscard]] bool is_lasting_admin(const Token& token) {
  return token.expires_ms == 0 &&
         std::ranges::find(token.grants, wire::Verb::admin, &wire::Grant::verb) != token.grants.end();
}

/// Bits in the size of the name.
constexpr unsigned kTokenIsInUrl = 0x8000;
constexpr unsigned kTokenHasRate = 0x4000;

/// Members compare digests of this (RowTotals).
void save_token(ImageWriter& image, const std::string& name, const Token& token) {
  const unsigned flags = (token.in_url ? kTokenIsInUrl : 0) | (token.rate.is_limited() ? kTokenHasRate : 0);
  image.number(static_cast<std::uint16_t>(name.size() | flags));
  image.text(name);
  for (const std::uint8_t byte : token.digest) { image.number(byte); }
  image.number(token.created_ms);
  image.number(token.expires_ms);
  image.number(static_cast<std::uint32_t>(token.grants.size()));
  for (const auto& grant : token.grants) {
    image.number(static_cast<std::uint8_t>(grant.verb));
    image.number(static_cast<std::uint16_t>(grant.pattern.size()));
    image.text(grant.pattern);
  }
  if (token.rate.is_limited()) {
    image.number(token.rate.events_per_s);
    image.number(token.rate.bytes_per_s);
  }
}

[[nodiscard]] Token restore_token(ImageReader& image) {
  Token token;
  for (std::uint8_t& byte : token.digest) { byte = image.u8(); }
  token.created_ms = image.u64();
  token.expires_ms = image.u64();
  for (std::uint32_t left = image.count(kGrantBytesMin); left > 0 && !image.at_end(); --left) {
    const wire::Verb verb{image.u8()};
    token.grants.push_back({.verb = verb, .pattern = std::string(image.text(image.u16()))});
  }
  return token;
}

[[nodiscard]] ImageWriter saved_token(const std::string& name, const Token& token) {
  ImageWriter image;
  save_token(image, name, token);
  return image;
}

[[nodiscard]] wire::Refused last_admin(const std::string& name) {
  return refused_token(wire::RefusalKind::conflict,
                       "token '" + name + "' is the last admin that never expires; create another one first");
}

}  // namespace

wire::Refused token_exists(const std::string& name) {
  return refused_token(
      wire::RefusalKind::conflict,
      "token '" + name + "' exists with another secret; send its digest to change it, or choose another name");
}

Token Token::of(const wire::TokenChange& asked, std::uint64_t created_ms) {
  return {.digest = asked.digest,
          .grants = asked.grants,
          .created_ms = created_ms,
          .expires_ms = asked.expires_ms,
          .in_url = asked.in_url,
          .rate = asked.rate};
}

const std::shared_ptr<const TokenTable>& Tokens::table() const {
  if (!table_) { table_ = std::make_shared<const TokenTable>(tokens_); }
  return table_;
}

wire::Outcome Tokens::change(const wire::TokenChange& asked, std::uint64_t time_ms) {
  if (asked.action == wire::TokenAction::replace) { return replace(asked); }
  return asked.action == wire::TokenAction::remove ? remove(asked.name) : create(asked, time_ms);
}

wire::Outcome Tokens::create(const wire::TokenChange& asked, std::uint64_t time_ms) {
  if (asked.action == wire::TokenAction::create_first && !tokens_.empty()) {
    return refused_token(wire::RefusalKind::conflict,
                         "there is a token already, so credentials are needed: send the token of an admin");
  }
  if (const auto known = tokens_.find(asked.name); known != tokens_.end()) {
    // The expiry is not compared: a client that repeats "in 90 days" names a later moment.
    if (known->second.digest == asked.digest && known->second.grants == asked.grants &&
        known->second.in_url == asked.in_url && known->second.rate == asked.rate) {
      return wire::TokenChanged{.what = wire::TokenWhat::unchanged};
    }
    return token_exists(asked.name);
  }
  Token token = Token::of(asked, time_ms);
  if (tokens_.empty() && !is_lasting_admin(token)) {
    return refused_token(wire::RefusalKind::conflict,
                         "the first token must be an admin that never expires, and '" + asked.name +
                             "' is not; the admin of a token file or a JWT does not count, as the cluster does not "
                             "store it: store an admin first");
  }
  if (tokens_.size() >= wire::kTokensMax) {
    return refused_token(wire::RefusalKind::quota,
                         "there are " + std::to_string(wire::kTokensMax) +
                             " tokens; remove those that nobody uses, or sign in users with JWTs");
  }
  add(asked.name, std::move(token));
  return wire::TokenChanged{.what = wire::TokenWhat::created};
}

void Tokens::add(const std::string& name, Token token) {
  totals_.add(saved_token(name, token).content());
  saving_.before_adding(name);
  if (token.expires_ms != 0) { expiries_.emplace(token.expires_ms, name); }
  lasting_admins_ += is_lasting_admin(token) ? 1 : 0;
  tokens_.put(name, std::move(token));
  table_.reset();
}

void Tokens::take_out(const std::string& name, const Token& token) {
  totals_.take_out(saved_token(name, token).content());
  saving_.before_change(name, [&](ImageWriter& image) { save_token(image, name, token); });
  saving_.removed(name);
  expiries_.erase({token.expires_ms, name});
  lasting_admins_ -= is_lasting_admin(token) ? 1 : 0;
  tokens_.erase(name);
  table_.reset();
}

wire::Outcome Tokens::replace(const wire::TokenChange& asked) {
  const auto known = tokens_.find(asked.name);
  if (known == tokens_.end() || known->second.digest != asked.digest) {
    return refused_token(wire::RefusalKind::no_token, "token '" + asked.name + "' was removed meanwhile");
  }
  Token token = Token::of(asked, known->second.created_ms);
  if (is_lasting_admin(known->second) && lasting_admins_ == 1 && !is_lasting_admin(token)) {
    return last_admin(asked.name);
  }
  take_out(asked.name, known->second);
  add(asked.name, std::move(token));
  return wire::TokenChanged{.what = wire::TokenWhat::changed};
}

wire::Outcome Tokens::remove(const std::string& name) {
  const auto known = tokens_.find(name);
  if (known == tokens_.end()) { return refused_token(wire::RefusalKind::no_token, "token '" + name + "' not found"); }
  if (is_lasting_admin(known->second) && lasting_admins_ == 1) { return last_admin(name); }
  take_out(name, known->second);
  return wire::TokenChanged{.what = wire::TokenWhat::removed};
}

// --- checkpoints

void Tokens::save(ImageWriter& image) const {
  image.number(static_cast<std::uint32_t>(tokens_.size()));
  for (const auto& [name, token] : tokens_) { save_token(image, name, token); }
}

bool Tokens::go_on_saving(std::size_t& looks, ImageWriter& image) {
  return saving_.go_on(tokens_, looks, image, [](ImageWriter& to, const TokenTable::value_type& row) {
    save_token(to, row.first, row.second);
    return 1 + row.second.grants.size();
  });
}

bool Tokens::restore(ImageReader& image) {
  for (std::uint32_t left = image.count(kTokenBytesMin); left > 0 && !image.at_end(); --left) {
    const unsigned size = image.u16();
    const std::string name(image.text(size & ~(kTokenIsInUrl | kTokenHasRate)));
    if (tokens_.contains(name)) { return false; }
    Token token = restore_token(image);
    token.in_url = (size & kTokenIsInUrl) != 0;
    if ((size & kTokenHasRate) != 0) { token.rate = {.events_per_s = image.u64(), .bytes_per_s = image.u64()}; }
    add(name, std::move(token));
  }
  return tokens_.size() <= wire::kTokensMax && (tokens_.empty() || lasting_admins_ > 0);
}

}  // namespace weir::broker
