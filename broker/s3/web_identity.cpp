#include "broker/s3/web_identity.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/s3/bucket_address.hpp"
#include "broker/s3/documents.hpp"
#include "broker/s3/key_service.hpp"
#include "broker/s3/signature.hpp"
#include "tls/outgoing/client.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"
#include "values/url.hpp"

namespace weir::broker::s3 {
namespace {

constexpr std::size_t kStsCodeBytesMax = 64;

struct Role {
  outgoing::Server server;
  std::string target;
  std::string form;  ///< all parameters but the token
  std::string token_file;
};

/// The token goes to AWS by default only if the bucket is there.
std::expected<values::Url, values::InputError> locate_sts(const BucketSettings& settings,
                                                          const values::Environment& environment) {
  for (const std::string name : {"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"}) {
    const std::string given = aws_variable(environment, name);
    if (given.empty()) { continue; }
    auto url = values::parse_url(given);
    if (!url) { return std::unexpected(name + ' ' + url.error()); }
    if (url->is_tls || may_be_plain({url->server.host, url->server.port}, settings)) { return url; }
    return std::unexpected(name + " would send the token unencrypted; use https://, or add --bucket-allow-http");
  }
  const auto bucket = locate_bucket(settings, environment);
  if (!bucket) { return std::unexpected(bucket.error()); }
  if (!is_at_aws(bucket->server.endpoint.host)) {
    return std::unexpected("the bucket is not at AWS, so web identity needs the token service in AWS_ENDPOINT_URL_STS");
  }
  return values::parse_url("https://sts." + bucket->region + aws_domain(bucket->region));
}

std::expected<std::string, values::InputError> read_identity_token(const std::string& file) {
  const auto text = read_secret_file(file);
  if (!text) { return std::unexpected(std::string(kIdentityFileVariable) + ": " + text.error()); }
  const auto token = values::as_secret(*text);
  if (!token) { return std::unexpected(std::string(kIdentityFileVariable) + ": " + file + ": " + token.error()); }
  if (token->empty()) { return std::unexpected(std::string(kIdentityFileVariable) + ": " + file + " is empty"); }
  return std::string(*token);
}

/// Only the code: a message may repeat the token.
std::string sts_refusal(unsigned status, std::string_view document) {
  const std::string code = sts_error_code(document);
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  const bool is_word = !code.empty() && code.size() <= kStsCodeBytesMax && std::ranges::all_of(code, is_letter);
  return "status " + std::to_string(status) + (is_word ? ' ' + code : "") +
         (status / 100 == 4 ? "; check AWS_ROLE_ARN, and that the role trusts the token's issuer and subject" : "");
}

std::expected<IssuedKey, std::string> assume_role(const Role& role, const std::stop_token& stop) {
  // The platform rotates the token.
  const auto token = read_identity_token(role.token_file);
  if (!token) { return std::unexpected(token.error().text); }
  const auto failed = [&role](const std::string& why) {
    return std::unexpected("web identity at " + role.server.authority + " has failed: " + why);
  };
  const std::string body = role.form + "&WebIdentityToken=" + encode_value(*token);
  const outgoing::Request request{.method = "POST",
                                  .target = role.target,
                                  .headers = {{"Content-Type", "application/x-www-form-urlencoded"}},
                                  .body = body};
  const auto document = ask_key_service(role.server, request, stop);
  if (!document) { return failed(document.error()); }
  if (document->status != 200) { return failed(sts_refusal(document->status, document->text)); }
  const RoleDocument given = parse_role(document->text).value_or(RoleDocument{});
  auto key = issued_key({.key_id = given.key_id, .secret = given.secret, .session_token = given.session_token},
                        given.expiration);
  if (!key) { return failed("its output " + key.error()); }
  return key;
}

}  // namespace

std::expected<KeyIssuer, values::InputError> web_identity(const BucketSettings& settings,
                                                          const values::Environment& environment) {
  const std::string arn = aws_variable(environment, "AWS_ROLE_ARN");
  if (arn.empty()) { return std::unexpected(std::string(kIdentityFileVariable) + " needs AWS_ROLE_ARN"); }
  const std::string file = aws_variable(environment, kIdentityFileVariable);
  if (const auto token = read_identity_token(file); !token) { return std::unexpected(token.error()); }
  const auto url = locate_sts(settings, environment);
  if (!url) { return std::unexpected(url.error()); }
  auto server = server_for(*url, settings);
  if (!server) { return std::unexpected(server.error()); }
  const std::string session = aws_variable(environment, "AWS_ROLE_SESSION_NAME");
  const std::string form = "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=" + encode_value(arn) +
                           "&RoleSessionName=" + encode_value(session.empty() ? "weir" : session);
  Role role{.server = *std::move(server), .target = url->target, .form = form, .token_file = file};
  return KeyIssuer([role = std::move(role)](const std::stop_token& stop) { return assume_role(role, stop); });
}

}  // namespace weir::broker::s3
