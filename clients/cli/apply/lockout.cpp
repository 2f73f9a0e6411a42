#include "clients/cli/apply/lockout.hpp"

#include <algorithm>
#include <format>
#include <map>
#include <ranges>
#include <utility>

#include "clients/cli/apply/lists.hpp"
#include "clients/cpp/json_fields.hpp"
#include "values/secret.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

std::unexpected<client::Error> refuse_tokens(const std::string& why) {
  return client::failure(client::errc::refused, why + "; nothing was changed");
}

bool has_digest_of(const PlannedChange& change, const std::string& text) {
  return values::lower(client::text_or(change.declared.members, "digest")) == values::to_text(values::sha256(text));
}

/// Finds the digests that were made of the caller's token, but by which it cannot sign in.
client::Result<void> check_own_digest(const PlannedChange& change, const std::string& token) {
  const std::string& name = change.declared.name;
  if (has_digest_of(change, token + '\n') || has_digest_of(change, token + "\r\n")) {
    return refuse_tokens(std::format(
        "the digest of token {} includes a line break; take the one that `weir token generate` has printed", name));
  }
  if (has_digest_of(change, token) && values::token_name(token) != name) {
    return refuse_tokens(std::format(
        "the digest of token {} is that of a token with another name, and a token works only under the NAME "
        "in its text, weir_NAME_SECRET",
        name));
  }
  return {};
}

}  // namespace

bool is_lasting_admin(const boost::json::object& settings) {
  return !settings.contains("expires") && std::ranges::contains(client::texts_from(settings, "allow"), "admin");
}

client::Result<std::string> check_tokens(client::Client& broker, const std::vector<PlannedChange>& plan) {
  auto changes = plan | std::views::filter([](const PlannedChange& change) {
                   return change.declared.kind == DeclaredKind::token && change.changes();
                 });
  if (changes.empty()) { return std::string(); }
  const std::string token = broker.options().token;
  const auto session = get_object(broker, "/v1/session");
  if (!session) { return std::unexpected(session.error()); }
  std::map<std::string, bool> is_admin;  // by the name of each token, afterwards
  const auto listed = for_each_listed(broker, kTokenList, [&is_admin](const Declaration& stored) {
    is_admin[stored.name] = is_lasting_admin(stored.members);
  });
  if (!listed) { return std::unexpected(listed.error()); }
  bool ends_an_admin = false;
  for (const PlannedChange& change : changes) {
    if (auto checked = check_own_digest(change, token); !checked) { return std::unexpected(checked.error()); }
    const bool was_admin = std::exchange(is_admin[change.declared.name], is_lasting_admin(change.after));
    ends_an_admin = ends_an_admin || (was_admin && !is_lasting_admin(change.after));
  }
  if (!std::ranges::contains(std::views::values(is_admin), true)) {
    return refuse_tokens(
        "the cluster must store an admin token that never expires, and that of a token file does not count; declare "
        "one");
  }
  if (const auto own = client::json_text(*session, "name")) {
    // An admin of a token file or of a JWT is not stored, and stays one.
    if (!ends_an_admin || !is_admin.contains(*own) || is_admin.at(*own)) { return *own; }
    return refuse_tokens(
        "the file ends an admin's rights, so run this with the token of an admin that stays and never expires");
  }
  const auto first = std::ranges::find_if(changes, [&token](const PlannedChange& change) {
    return is_lasting_admin(change.after) && has_digest_of(change, token);
  });
  if (first != changes.end()) { return first->declared.name; }
  return refuse_tokens(
      "after its first token, the cluster takes no request without one; run this with the token of a declared admin, "
      "in "
      "WEIR_TOKEN or --token-file");
}

}  // namespace weir::cli
