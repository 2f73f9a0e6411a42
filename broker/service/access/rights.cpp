#include "broker/service/access/rights.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/core/names/topic.hpp"
#include "values/partition_name.hpp"
#include "wire/group.hpp"
#include "wire/kafka.hpp"

namespace weir::broker {
namespace {

using wire::Grant;
using wire::Verb;

constexpr std::array<std::pair<Verb, std::string_view>, 9> kVerbs = {{{Verb::publish, "pub"},
                                                                      {Verb::publish_self, "pub-self"},
                                                                      {Verb::subscribe, "sub"},
                                                                      {Verb::group, "group"},
                                                                      {Verb::transaction, "txn"},
                                                                      {Verb::topic, "topic"},
                                                                      {Verb::metrics, "metrics"},
                                                                      {Verb::revoke, "revoke"},
                                                                      {Verb::admin, "admin"}}};
constexpr std::string_view kForms =
    "; a right is pub:PATTERN, pub-self:PATTERN, sub:PATTERN, topic:PATTERN, group:NAME, group:BEGIN*, txn:ID, "
    "txn:BEGIN*, metrics, revoke or admin";

bool covers_name(std::string_view granted, std::string_view name) {
  if (granted.ends_with('*')) { return name.starts_with(granted.substr(0, granted.size() - 1)); }
  return granted == name;
}

/// Covers the usual rights, such as `sensors/**`, without building a pattern: this runs for each request.
bool begins_as_granted(std::string_view granted, std::string_view what) {
  constexpr std::string_view kRest = "**";
  if (!granted.ends_with(kRest)) { return granted == what; }
  const std::string_view begin = granted.substr(0, granted.size() - kRest.size());
  return what.size() > begin.size() && what.starts_with(begin);
}

/// What is no valid topic or pattern may pass: whoever handles the request refuses it by that name.
bool covers_topics(std::string_view granted, std::string_view what) {
  if (begins_as_granted(granted, what)) { return true; }
  // A signed token may have hundreds of rights, and most of them differ before their first wildcard.
  if (!what.starts_with(granted.substr(0, granted.find_first_of("*+#")))) { return false; }
  const auto outer = Pattern::parse(granted);
  const auto inner = Pattern::parse(what);
  return outer && inner && outer->covers(*inner);
}

bool is_about(Verb verb, const Grant& grant, std::string_view what) {
  if (grant.verb == Verb::admin) { return true; }
  if (grant.verb != verb && (grant.verb != Verb::publish || verb != Verb::publish_self)) { return false; }
  if (!wire::takes_pattern(verb)) { return true; }
  return verb == Verb::group || verb == Verb::transaction ? covers_name(grant.pattern, what)
                                                          : covers_topics(grant.pattern, values::whole_topic(what));
}

bool is_group_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' ||
         c == '~' || c == '-';
}

std::expected<void, std::string> check_transaction_pattern(std::string_view pattern) {
  const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
  if (pattern.empty() || pattern.size() > wire::kKafkaNameBytesMax || pattern.find('*') < pattern.size() - 1 ||
      !std::ranges::all_of(pattern, is_printable)) {
    return std::unexpected("a transactional id has 1 to 255 printable ASCII characters here, and '*' only at the end");
  }
  return {};
}

std::expected<void, std::string> check_pattern(Verb verb, std::string_view pattern) {
  if (verb == Verb::transaction) { return check_transaction_pattern(pattern); }
  if (verb != Verb::group) {
    const auto parsed = Pattern::parse(pattern);
    if (!parsed) { return std::unexpected(parsed.error().text); }
    return {};
  }
  const std::string_view begin = pattern.substr(0, pattern.size() - (pattern.ends_with('*') ? 1 : 0));
  if (pattern.empty() || begin.size() > wire::kGroupBytesMax || !std::ranges::all_of(begin, is_group_character)) {
    return std::unexpected("a group's name has 1 to 64 of A-Z a-z 0-9 . _ ~ -, here perhaps with a '*' at the end");
  }
  return {};
}

}  // namespace

bool allows(const std::vector<Grant>& grants, Verb verb, std::string_view what) {
  return std::ranges::any_of(grants, [&](const Grant& grant) { return is_about(verb, grant, what); });
}

bool allows(const Caller& caller, Verb verb, std::string_view what) {
  return caller == nullptr || allows(caller->grants, verb, what);
}

std::expected<Grant, std::string> parse_grant(std::string_view text) {
  const std::size_t colon = text.find(':');
  const std::string_view word = text.substr(0, colon);
  const std::string quoted = "'" + std::string(text) + "'";
  const auto* const found = std::ranges::find(kVerbs, word, &std::pair<Verb, std::string_view>::second);
  if (found == kVerbs.end()) { return std::unexpected(quoted + " is no right" + std::string(kForms)); }
  const bool takes_pattern = wire::takes_pattern(found->first);
  if (takes_pattern != (colon != std::string_view::npos)) {
    return std::unexpected(quoted + (takes_pattern ? " names no pattern" : " takes no pattern") + std::string(kForms));
  }
  if (!takes_pattern) { return Grant{.verb = found->first, .pattern = {}}; }
  const std::string_view pattern = text.substr(colon + 1);
  if (auto checked = check_pattern(found->first, pattern); !checked) {
    return std::unexpected(quoted + ": " + checked.error());
  }
  return Grant{.verb = found->first, .pattern = std::string(pattern)};
}

std::string to_string(const Grant& grant) {
  const auto* const found = std::ranges::find(kVerbs, grant.verb, &std::pair<Verb, std::string_view>::first);
  const std::string word(found == kVerbs.end() ? std::string_view("unknown") : found->second);
  return grant.pattern.empty() ? word : word + ":" + grant.pattern;
}

}  // namespace weir::broker
