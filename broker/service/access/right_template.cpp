#include "broker/service/access/right_template.hpp"

#include <algorithm>

#include "broker/core/names/topic.hpp"
#include "broker/service/access/rights.hpp"
#include "values/base64.hpp"
#include "values/typed.hpp"

namespace weir::broker {
namespace {

constexpr std::string_view kEncodedSuffix = "|base64url";
constexpr std::string_view kGroupRightPrefix = "group:";
constexpr std::string_view kTransactionRightPrefix = "txn:";

bool is_one_level(const std::string& value) {
  return !value.contains('/') && check_topic(value).has_value();
}

/// Each beginning with each level, up to `count_max`.
std::vector<std::string> continued_rights(const std::vector<std::string>& beginnings, const std::string& between,
                                          const std::vector<std::string>& levels, std::size_t count_max) {
  std::vector<std::string> rights;
  for (const std::string& beginning : beginnings) {
    for (const std::string& level : levels) {
      if (rights.size() == count_max) { return rights; }
      rights.emplace_back(beginning).append(between).append(level);
    }
  }
  return rights;
}

}  // namespace

std::expected<RightTemplate, std::string> RightTemplate::parse(std::string_view text) {
  RightTemplate right{std::string(text)};
  std::string sample;
  const char separator = text.starts_with(kGroupRightPrefix) || text.starts_with(kTransactionRightPrefix) ? '.' : '/';
  for (auto open = text.find('{'); open != std::string_view::npos; open = text.find('{')) {
    const std::size_t close = text.find('}', open);
    sample += text.substr(0, open);
    // Only the first colon ends the verb; later ones are part of a level.
    const bool begins_level =
        sample.ends_with(separator) || (sample.ends_with(':') && sample.find(':') == sample.size() - 1);
    if (!begins_level || close == std::string_view::npos || (close + 1 < text.size() && text[close + 1] != separator)) {
      return std::unexpected(
          "a placeholder must be a whole level, as in sub:users/{sub}/**, or a whole part of a group's name, as in "
          "group:{tenant}.*, or of a transactional id");
    }
    std::string_view claim = text.substr(open + 1, close - open - 1);
    const bool is_encoded = claim.ends_with(kEncodedSuffix);
    if (is_encoded) { claim.remove_suffix(kEncodedSuffix.size()); }
    if (claim.empty()) { return std::unexpected("a placeholder must name a claim, as in sub:users/{sub}/**"); }
    right.placeholders_.push_back(
        {.before = std::string(text.substr(0, open)), .claim = std::string(claim), .is_encoded = is_encoded});
    sample += 'x';
    text.remove_prefix(close + 1);
  }
  right.end_ = text;
  auto grant = parse_grant(sample + right.end_);
  if (!grant) { return std::unexpected(std::move(grant.error())); }
  if (grant->verb == wire::Verb::admin) { return std::unexpected("a signed token is never an admin"); }
  if (grant->verb == wire::Verb::revoke) { return std::unexpected("only a stored token may revoke"); }
  return right;
}

bool RightTemplate::divides_groups() const {
  return text_.starts_with(kGroupRightPrefix) && !placeholders_.empty() &&
         (!end_.empty() || placeholders_.back().before != kGroupRightPrefix);
}

RightTemplate::Filled RightTemplate::fill(const Claims& claims, std::size_t count_max, GroupDots dots) const {
  const bool is_of_transactions = text_.starts_with(kTransactionRightPrefix);
  const bool refuses_dots =
      is_of_transactions || divides_groups() || (dots == GroupDots::separate && text_.starts_with(kGroupRightPrefix));
  const auto spans_parts = [refuses_dots](const std::string& value) { return refuses_dots && value.contains('.'); };
  Filled filled;
  std::vector<std::string> rights(1);
  for (const Placeholder& placeholder : placeholders_) {
    std::vector<std::string> levels = claims(placeholder.claim);
    if (levels.empty()) { return {.grants = {}, .shortfall = "the token has no value for " + placeholder.claim}; }
    if (placeholder.is_encoded) { std::ranges::transform(levels, levels.begin(), values::encode_base64url); }
    if (const auto invalid = std::ranges::find_if_not(levels, is_one_level); invalid != levels.end()) {
      filled.shortfall = values::quoted(*invalid) + " in " + placeholder.claim + " is not valid as a level";
      std::erase_if(levels, std::not_fn(is_one_level));
    }
    if (const auto dotted = std::ranges::find_if(levels, spans_parts); dotted != levels.end()) {
      filled.shortfall = values::quoted(*dotted) + " in " + placeholder.claim + " has a dot, so it could name the " +
                         (is_of_transactions ? "transactions" : "groups") + " of others";
      std::erase_if(levels, spans_parts);
    }
    // One more than may be given shows that there are too many.
    rights = continued_rights(rights, placeholder.before, levels, count_max + 1);
  }
  if (rights.size() > count_max) {
    filled.shortfall = kTooManyRights;
    rights.pop_back();
  }
  for (const std::string& right : rights) {
    auto grant = parse_grant(right + end_);
    if (grant) {
      filled.grants.push_back(*std::move(grant));
    } else {
      filled.shortfall = values::quoted(right + end_) + " is not a valid right";
    }
  }
  return filled;
}

}  // namespace weir::broker
