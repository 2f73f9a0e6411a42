// Tokens for tests: each text follows from the token's name.
#pragma once

#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/service/access/credentials.hpp"
#include "values/secret.hpp"

namespace weir::broker::http {

[[nodiscard]] inline std::string token_for(const std::string& name) {
  return values::token_text(name, std::string(43, 'x'));
}
/// The header that sends it.
[[nodiscard]] inline std::string bearer(const std::string& name) {
  return "Authorization: Bearer " + token_for(name) + "\r\n";
}

[[nodiscard]] inline std::vector<wire::Grant> grants_of(std::initializer_list<const char*> rights) {
  std::vector<wire::Grant> grants;
  for (const char* right : rights) { grants.push_back(parse_grant(right).value()); }
  return grants;
}

[[nodiscard]] inline Caller caller_with(std::initializer_list<const char*> rights) {
  return std::make_shared<const Identity>(
      Identity{.name = "caller", .digest = {}, .grants = grants_of(rights), .expires_ms = 0});
}

[[nodiscard]] inline TokenTable table_of(
    std::initializer_list<std::pair<const char*, std::initializer_list<const char*>>> tokens) {
  TokenTable table;
  for (const auto& [name, rights] : tokens) {
    table.put(name, {.digest = values::sha256(token_for(name)), .grants = grants_of(rights), .created_ms = 1});
  }
  return table;
}

inline void set_expiry(TokenTable& table, const std::string& name, std::uint64_t expires_ms) {
  Token token = table.at(name);
  token.expires_ms = expires_ms;
  table.put(name, std::move(token));
}

}  // namespace weir::broker::http
