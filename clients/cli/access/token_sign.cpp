#include "clients/cli/access/token_sign.hpp"

#include <openssl/hmac.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <array>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "clients/cli/base/text_format.hpp"
#include "values/base64.hpp"
#include "values/quantity.hpp"
#include "values/secret.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

/// As much as a broker reads of the file.
constexpr std::size_t kJwtSecretBytesMax = std::size_t{256} << 10U;

struct SignOptions {
  std::string subject;
  std::string secret_file;
  std::string expires = "1h";
  std::string issuer;
  std::string audience;
  std::vector<std::string> allow;
  std::string claims = "{}";
};

std::expected<std::string, std::string> read_jwt_secret(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text(kJwtSecretBytesMax, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.is_open() || file.bad()) { return std::unexpected("it cannot be read"); }
  text.resize(static_cast<std::size_t>(file.gcount()));
  const auto secret = values::as_secret(text);
  if (!secret) { return std::unexpected(secret.error()); }
  if (secret->size() < values::kSecretBytesMin) { return std::unexpected("the secret must have at least 32 bytes"); }
  return std::string(*secret);
}

std::string claims_json(boost::json::object claims, const SignOptions& options, std::uint64_t lifetime_ms) {
  const auto now = std::chrono::system_clock::now();
  const auto end = now + std::chrono::milliseconds(lifetime_ms);
  claims["sub"] = options.subject;
  // Without it, a token counts as older than every sign-out.
  if (!claims.contains("iat")) {
    claims["iat"] = std::chrono::floor<std::chrono::seconds>(now.time_since_epoch()).count();
  }
  claims["exp"] = std::chrono::ceil<std::chrono::seconds>(end.time_since_epoch()).count();
  if (!options.issuer.empty()) { claims["iss"] = options.issuer; }
  if (!options.audience.empty()) { claims["aud"] = options.audience; }
  if (!options.allow.empty()) { claims["weir_allow"] = boost::json::array(options.allow.begin(), options.allow.end()); }
  return boost::json::serialize(claims);
}

ExitCode run_token_sign(const SignOptions& options) {
  const auto lifetime_ms = values::parse_age(options.expires);
  if (!lifetime_ms) { return refuse("--expires must be " + lifetime_ms.error()); }
  boost::system::error_code error;
  const boost::json::value more = boost::json::parse(options.claims, error);
  const boost::json::object* const claims = more.if_object();
  if (claims == nullptr || claims->contains("sub") || claims->contains("exp")) {
    return refuse(R"(--claims must be a JSON object without sub and exp, such as {"groups":["red"]})");
  }
  const auto secret = read_jwt_secret(options.secret_file);
  if (!secret) { return refuse(escape(values::shown_file_name(options.secret_file)) + ": " + secret.error()); }
  const std::string message = values::encode_base64url(R"({"alg":"HS256","typ":"JWT"})") + '.' +
                              values::encode_base64url(claims_json(*claims, options, *lifetime_ms));
  std::array<char, std::tuple_size_v<values::Digest>> mac{};
  if (HMAC(EVP_sha256(), secret->data(), static_cast<int>(secret->size()),
           reinterpret_cast<const unsigned char*>(message.data()), message.size(),
           reinterpret_cast<unsigned char*>(mac.data()), nullptr) == nullptr) {
    return refuse("libcrypto cannot compute HMAC-SHA256");
  }
  print_data(message + '.' + values::encode_base64url({mac.data(), mac.size()}) + '\n');
  return ExitCode::ok;
}

}  // namespace

void add_token_sign(CLI::App& parent, Invocation& invocation) {
  const auto options = std::make_shared<SignOptions>();
  auto* sign = parent.add_subcommand("sign", "Print a JWT that is signed with HS256; needs no broker");
  sign->add_option("SUBJECT", options->subject, "The user: the claim sub")->required();
  sign->add_option("--secret-file", options->secret_file, "The file that brokers have as --jwt-secret-file")
      ->required();
  sign->add_option("--expires", options->expires, "How long it is valid (default: 1h)");
  sign->add_option("--issuer", options->issuer, "The claim iss");
  sign->add_option("--audience", options->audience, "The claim aud");
  sign->add_option("--allow", options->allow, "A right for the claim weir_allow; may be repeated")
      ->allow_extra_args(false);
  sign->add_option("--claims", options->claims, "More claims, as a JSON object");
  sign->callback([options, &invocation] { invocation.exit_code = run_token_sign(*options); });
}

}  // namespace weir::cli
