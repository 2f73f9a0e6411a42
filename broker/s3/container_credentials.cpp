#include "broker/s3/container_credentials.hpp"

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <utility>

#include "broker/s3/bucket_address.hpp"
#include "broker/s3/key_service.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"
#include "values/url.hpp"

namespace weir::broker::s3 {
namespace {

constexpr const char* kAgentPathVariable = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
constexpr const char* kAgentUrlVariable = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
constexpr const char* kAgentTokenFileVariable = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";
constexpr const char* kAgentTokenVariable = "AWS_CONTAINER_AUTHORIZATION_TOKEN";
/// Besides loopback, AWS's SDKs use plain HTTP only with these link-local addresses: that of ECS, and two of EKS.
constexpr std::array<std::string_view, 3> kAgentHosts{"169.254.170.2", "169.254.170.23", "fd00:ec2::23"};

struct Agent {
  outgoing::Server server;
  std::string target;
  std::string token_file;
  std::string token;  ///< if there is no file
};

std::expected<values::Url, std::string> locate_agent(const values::Environment& environment) {
  const std::string path = aws_variable(environment, kAgentPathVariable);
  const std::string name = path.empty() ? kAgentUrlVariable : kAgentPathVariable;
  if (!path.empty() && !path.starts_with('/')) { return std::unexpected(name + " must begin with /"); }
  auto url = values::parse_url(path.empty() ? aws_variable(environment, name)
                                            : "http://" + std::string(kAgentHosts[0]) + path);
  if (!url) { return std::unexpected(name + ' ' + url.error()); }
  if (url->is_tls || may_be_plain({url->server.host, url->server.port}, {}) ||
      std::ranges::count(kAgentHosts, url->server.host) > 0) {
    return url;
  }
  return std::unexpected(name + " would fetch the access key unencrypted from another machine; use https://");
}

/// Empty if the agent needs none. The platform rotates the file.
std::expected<std::string, values::InputError> token_for(const Agent& agent) {
  const std::string name = agent.token_file.empty() ? kAgentTokenVariable : kAgentTokenFileVariable;
  const auto text = agent.token_file.empty() ? agent.token : read_secret_file(agent.token_file);
  if (!text) { return std::unexpected(name + ": " + text.error()); }
  const auto token = values::as_secret(*text);
  if (!token) { return std::unexpected(name + ": " + token.error()); }
  if (std::ranges::any_of(*token, [](char c) { return c < ' ' || c > '~'; })) {
    return std::unexpected(name + ": the token must be one line of ASCII");
  }
  return std::string(*token);
}

std::expected<IssuedKey, std::string> ask_agent(const Agent& agent, const std::stop_token& stop) {
  const auto token = token_for(agent);
  if (!token) { return std::unexpected(token.error().text); }
  const auto failed = [&agent](const std::string& why) {
    return std::unexpected("container credentials at " + agent.server.authority + " have failed: " + why);
  };
  outgoing::Request request{.method = "GET", .target = agent.target};
  if (!token->empty()) { request.headers.emplace_back("Authorization", *token); }
  const auto document = ask_key_service(agent.server, request, stop);
  if (!document) { return failed(document.error()); }
  if (document->status != 200) { return failed("status " + std::to_string(document->status)); }
  boost::system::error_code malformed;
  const boost::json::value json = boost::json::parse(document->text, malformed);
  const auto text = [&json](std::string_view name) {
    const boost::json::value* value = json.is_object() ? json.get_object().if_contains(name) : nullptr;
    return value != nullptr && value->is_string() ? std::string(value->get_string().subview()) : std::string();
  };
  auto key =
      issued_key({.key_id = text("AccessKeyId"), .secret = text("SecretAccessKey"), .session_token = text("Token")},
                 text("Expiration"));
  if (!key) { return failed("its output " + key.error()); }
  return key;
}

}  // namespace

bool names_container_agent(const values::Environment& environment) {
  return !aws_variable(environment, kAgentPathVariable).empty() ||
         !aws_variable(environment, kAgentUrlVariable).empty();
}

/// The bucket's proxy and CA are not the agent's.
std::expected<KeyIssuer, values::InputError> container_credentials(const values::Environment& environment) {
  const auto url = locate_agent(environment);
  if (!url) { return std::unexpected(url.error()); }
  auto server = server_for(*url, {});
  if (!server) { return std::unexpected(server.error()); }
  Agent agent{.server = *std::move(server),
              .target = url->target,
              .token_file = aws_variable(environment, kAgentTokenFileVariable),
              .token = aws_variable(environment, kAgentTokenVariable)};
  if (const auto token = token_for(agent); !token) { return std::unexpected(token.error()); }
  return KeyIssuer([agent = std::move(agent)](const std::stop_token& stop) { return ask_agent(agent, stop); });
}

}  // namespace weir::broker::s3
