#include <memory>
#include <sstream>

#include "broker/http/api/token_request.hpp"
#include "broker/http/message/bearer.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/access/credentials.hpp"
#include "broker/service/access/rights.hpp"
#include "tests/fuzz/memory_file.hpp"
#include "tests/fuzz/targets.hpp"
#include "tests/wire/samples.hpp"
#include "tls/member_proof.hpp"
#include "tls/secret_proof.hpp"
#include "values/base64.hpp"
#include "values/secret.hpp"
#include "wire/token_entry.hpp"

namespace weir::fuzz {
namespace {

namespace http = broker::http;
using broker::Credentials;

constexpr std::string_view kAdmin = "weir_ops_0123456789abcdefghijABCDEFGHIJ-._~+/=";
constexpr std::string_view kReader = "weir_reader-7_0123456789abcdefghijABCDEFGHIJ012";

constexpr std::string_view kJwtSecret = "0123456789abcdef0123456789abcdef";
/// Signed with that secret, for the subject "ann", until the year 2286.
constexpr std::string_view kSigned =
    "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhbm4iLCJleHAiOjk5OTk5OTk5OTl9."
    "5HzzraCDpJk_GDIf8PMZpz1uba2fLEbZCUK-X1ExQx0";

/// Knows the three tokens.
const Credentials& known_credentials() {
  static const Credentials kKnown = [] {
    broker::JwtRules jwt;
    jwt.secret = broker::JwtKey::of_secret(kJwtSecret).value();
    jwt.allow = {broker::RightTemplate::parse("sub:users/{sub}/**").value()};
    Credentials credentials(broker::AdminToken{.name = "ops", .digest = values::sha256(kAdmin)}, std::move(jwt));
    broker::TokenTable table;
    table.put("reader-7", {.digest = values::sha256(kReader),
                           .grants = {{.verb = wire::Verb::subscribe, .pattern = "a/**"}},
                           .created_ms = 1,
                           .expires_ms = 0});
    credentials.set(std::make_shared<const broker::TokenTable>(std::move(table)));
    return credentials;
  }();
  return kKnown;
}

std::string token_in_field(const char* name, std::string_view value) {
  http::Request request;
  request.fields = {{name, std::string(value)}};
  return http::token_in(request);
}

/// `change`: as it would be proposed. Nothing stops a cluster like an entry that its members cannot read.
void promise_decodable(const wire::TokenChange& change) {
  const wire::TokenEntry entry{.time_ms = 7, .changes = {change}};
  const auto again = wire::decode_token(wire::encode(entry));
  promise(again && *again == entry, "each node can read the token that one has taken");
}

}  // namespace

void run_token(std::string_view bytes) {
  if (const auto name = values::token_name(bytes)) {
    promise(values::is_token_name(*name), "a token has a valid name");
    const std::string_view secret = bytes.substr(std::string_view("weir__").size() + name->size());
    promise(values::token_text(*name, secret) == bytes, "a token is its name and its secret");
  }
  promise((known_credentials().owner_of(bytes, kNowMs) != nullptr) ==
              (bytes == kAdmin || bytes == kReader || bytes == kSigned),
          "only the whole text of a token leads to its owner");
  const std::string cookie = token_in_field("cookie", bytes);
  promise(bytes.contains(cookie) && !cookie.contains(';'), "a cookie ends at its semicolon");
  const std::string sent = token_in_field("authorization", bytes);
  promise(bytes.contains(sent) || http::equal_ignoring_case(bytes.substr(0, 6), "basic "),
          "a token is what the client has sent, or its password");
  std::string basic = "Basic ";
  values::append_base64(basic, "user:" + std::string(bytes));
  promise(token_in_field("authorization", basic) == (values::token_name(bytes) || broker::is_jwt(bytes) ? bytes : ""),
          "a password counts if it has the form of a token");
}

std::vector<std::string> token_seeds() {
  return {std::string(kAdmin),
          std::string(kReader),
          std::string(kSigned),
          "weir_session=" + std::string(kReader) + "; theme=dark",
          "theme=dark;weir_session2=x ; weir_session= " + std::string(kAdmin) + " ;",
          "Bearer " + std::string(kAdmin),
          "bearer  " + std::string(kReader) + "\t",
          "Basic b3BzOng="};
}

void run_token_request(std::string_view bytes) {
  http::Request request;
  request.body = bytes;
  const auto put = [](const http::Inputs& given) { return http::token_put_of("ci", given, kNowMs); };
  if (auto change = request.read(http::kTokenPutInputs).and_then(put)) {
    promise(change->expires_ms == 0 || change->expires_ms > kNowMs, "a new token has not ended");
    // Without a digest, the broker makes the token.
    if (change->digest == wire::TokenDigest{}) { change->digest = values::sha256(kReader); }
    promise_decodable(*change);
  }
  const auto given = request.read({http::in::kSessionToken});
  if (!given || !given->has(http::in::kSessionToken)) { return; }
  const std::string token(*(*given)[http::in::kSessionToken]);
  request.body.clear();
  http::JsonObject(request.body).text("token", token).end();
  const auto again = request.read({http::in::kSessionToken});
  promise(again && (*again)[http::in::kSessionToken] == token,
          "a session begins with the token that the client has sent");
}

std::vector<std::string> token_request_seeds() {
  return {R"({"allow":["pub:sensors/**","sub:orders/*/x/+","topic:a/#","group:ci-*","metrics"],"expires":"90d"})",
          R"({"allow":["admin"],"expires":null,"digest":)"
          R"("000102030405060708090a0b0c0d0e0f101112131415161718191A1B1C1D1E1F"})",
          R"({"expires":"2100-01-01T00:00:00+01:00","allow":["sub:**","sub:**"],"digest":null})",
          R"({"token":")" + std::string(kReader) + "\"}", "{}"};
}

void run_right(std::string_view bytes) {
  const auto grant = broker::parse_grant(bytes);
  if (!grant) {
    promise(!grant.error().empty(), "a refusal has a reason");
    return;
  }
  promise(broker::to_string(*grant) == bytes, "a right is written as it was read");
  promise(broker::allows(std::vector{*grant}, grant->verb, grant->pattern), "a right covers what it names");
  promise_decodable({.name = "a", .action = wire::TokenAction::create, .digest = {1}, .grants = {*grant}});
}

std::vector<std::string> right_seeds() {
  return {"pub:sensors/**", "sub:orders/*/x/+", "topic:a/#", "group:billing",
          "group:ci-*",     "txn:app-*",        "metrics",   "admin"};
}

void run_member_secret(std::string_view bytes) {
  // Longer than any word of an error.
  constexpr std::size_t kSecretBytesMin = 24;
  const MemoryFile file(bytes);
  tls::MemberFiles files;
  files.secret = file.path();
  const auto proof = tls::read_member_proof(files);
  promise(!proof || *proof != nullptr, "a file that is taken gives a proof");
  if (proof) { return; }
  std::istringstream words{std::string(bytes)};
  for (std::string word; words >> word;) {
    promise(word.size() < kSecretBytesMin || !proof.error().text.contains(word), "an error repeats no secret");
  }
}

std::vector<std::string> member_secret_seeds() {
  return {"q7Yw0bXkq0mJ3o8m3vG5tq2dH6sZ1xN4cR9uE7aLpKI\n",
          "# the old one, then the new one\r\nq7Yw0bXkq0mJ3o8m3vG5tq2dH6sZ1xN4cR9uE7aLpKI=\r\n"
          "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\r\n",
          "\"q7Yw0bXkq0mJ3o8m3vG5tq2dH6sZ1xN4\"  # too short"};
}

void run_identity(std::string_view bytes) {
  const auto identity = tls::parse_identity(bytes);
  if (!identity) { return; }
  promise("weir1/" + identity->caller + '/' + identity->callee + '/' + std::string(identity->secret_id) == bytes,
          "an identity is its parts");
}

std::vector<std::string> identity_seeds() {
  return {"weir1/n1/n2/0011223344556677", "weir1/n1/n2/", "weir1//n2/0011", "weir1/n1/n2/x/y", "weir2/n1/n2/00"};
}

}  // namespace weir::fuzz
