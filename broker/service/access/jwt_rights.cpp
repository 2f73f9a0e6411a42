#include "broker/service/access/jwt_rights.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/service/access/self_publish.hpp"
#include "values/typed.hpp"

namespace weir::broker {
namespace {

/// Two rights for each of the 200 groups that Entra puts into a token, and some more. Each connection keeps its rights,
/// and each request searches them.
constexpr std::size_t kJwtRightsMax = 512;
/// Enough to find a mistake.
constexpr std::size_t kWithheldRightsMax = 8;

void withhold(Identity& identity, std::string_view right, std::string_view why) {
  if (identity.withheld.size() < kWithheldRightsMax) {
    identity.withheld.push_back({.right = std::string(right), .why = std::string(why)});
  }
}

/// Beside `group:{tenant}.*`, the right `group:{sub}` would give the subject `acme.billing` a group of `acme`.
RightTemplate::GroupDots group_dots_of(const JwtRules& rules) {
  const bool are_separators = std::ranges::any_of(rules.allow, &RightTemplate::divides_groups) ||
                              std::ranges::any_of(rules.allow_max, &RightTemplate::divides_groups);
  return are_separators ? RightTemplate::GroupDots::separate : RightTemplate::GroupDots::plain;
}

void grant_by_templates(Identity& identity, const JwtClaims& claims, const std::vector<RightTemplate>& templates,
                        RightTemplate::GroupDots dots) {
  const RightTemplate::Claims values_of = [&claims](std::string_view name) {
    // A token has one subject, so a list is none.
    return name == "sub" && claims.text(name).empty() ? std::vector<std::string>{} : claims.texts(name);
  };
  for (const RightTemplate& right : templates) {
    RightTemplate::Filled filled = right.fill(values_of, kJwtRightsMax - identity.grants.size(), dots);
    std::ranges::move(filled.grants, std::back_inserter(identity.grants));
    if (!filled.shortfall.empty()) { withhold(identity, right.text(), filled.shortfall); }
  }
}

void grant_asked_rights(Identity& identity, const JwtClaims& claims, const JwtRules& rules) {
  const std::vector<std::string> asked = claims.texts("weir_allow");
  if (asked.empty()) { return; }
  Identity most;
  grant_by_templates(most, claims, rules.allow_max, group_dots_of(rules));
  for (const std::string& text : asked) {
    auto grant = parse_grant(text);
    if (!grant) {
      withhold(identity, "weir_allow", values::quoted(text) + " is not a valid right");
    } else if (!allows(most.grants, grant->verb, grant->pattern)) {
      withhold(identity, text, "jwt.allow_max does not cover it");
    } else if (identity.grants.size() == kJwtRightsMax) {
      withhold(identity, text, kTooManyRights);
    } else {
      identity.grants.push_back(*std::move(grant));
    }
  }
}

/// All tokens without a subject would be the same publisher.
void withhold_self_rights(Identity& identity) {
  const auto is_self = [](const wire::Grant& grant) { return grant.verb == wire::Verb::publish_self; };
  for (const wire::Grant& grant : identity.grants) {
    if (is_self(grant)) { withhold(identity, to_string(grant), "the token has no value for sub"); }
  }
  std::erase_if(identity.grants, is_self);
}

}  // namespace

void grant_rights(Identity& identity, const JwtClaims& claims, const JwtRules& rules) {
  grant_by_templates(identity, claims, rules.allow, group_dots_of(rules));
  grant_asked_rights(identity, claims, rules);
  if (claims.text("sub").empty()) { withhold_self_rights(identity); }
  identity.own_source = own_source_of(identity);
}

}  // namespace weir::broker
