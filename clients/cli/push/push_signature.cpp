#include "clients/cli/push/push_signature.hpp"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <stdexcept>
#include <utility>

#include "clients/cpp/text.hpp"
#include "clients/cpp/token_source.hpp"
#include "values/secret.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

constexpr std::string_view kWebhookSecretPrefix = "whsec_";
/// The specification's minimum.
constexpr std::size_t kWebhookKeyBytesMin = 24;

/// Like the scheme's libraries, this takes base64 without the prefix too. With the prefix, padding may be missing.
std::expected<std::string, std::string> webhook_key(std::string_view secret) {
  std::string encoded(secret);
  if (secret.starts_with(kWebhookSecretPrefix)) {
    encoded.erase(0, kWebhookSecretPrefix.size());
    encoded.append((4 - encoded.size() % 4) % 4, '=');
  }
  auto key = client::base64_decode(encoded);
  if (!key) { return std::unexpected("it holds something other than whsec_ followed by base64"); }
  if (key->size() < kWebhookKeyBytesMin) {
    return std::unexpected("a secret has " + std::to_string(key->size()) + " bytes, and needs at least " +
                           std::to_string(kWebhookKeyBytesMin));
  }
  return *std::move(key);
}

std::string hmac_sha256(std::string_view key, std::string_view text) {
  std::string digest(sizeof(values::Digest), '\0');
  if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), reinterpret_cast<const unsigned char*>(text.data()),
           text.size(), reinterpret_cast<unsigned char*>(digest.data()), nullptr) == nullptr) {
    throw std::runtime_error("libcrypto cannot compute HMAC-SHA256");
  }
  return digest;
}

}  // namespace

client::Result<WebhookSigner> WebhookSigner::from_file(const std::string& path) {
  const auto text = client::read_credential_file(path, "a secret");
  if (!text) { return std::unexpected(text.error()); }
  const auto invalid = [&path](const std::string& why) {
    return client::failure(client::errc::bad_argument,
                           path + ": " + why + "; to make a secret: echo \"whsec_$(openssl rand -base64 32)\"");
  };
  WebhookSigner signer;
  for (const std::string& secret : values::split_list(*text)) {
    if (const auto plain = values::trim_checked(secret); !plain) { return invalid(plain.error()); }
    auto key = webhook_key(secret);
    if (!key) { return invalid(key.error()); }
    signer.keys_.push_back(*std::move(key));
  }
  if (signer.keys_.empty()) { return invalid("it is empty"); }
  return signer;
}

std::string WebhookSigner::sign(std::string_view id, std::string_view timestamp, std::string_view body) const {
  if (keys_.empty()) { return {}; }
  const std::string content = std::string(id).append(".").append(timestamp).append(".").append(body);
  std::string signatures;
  for (const std::string& key : keys_) {
    signatures.append(signatures.empty() ? "v1," : " v1,").append(client::base64_encode(hmac_sha256(key, content)));
  }
  return signatures;
}

}  // namespace weir::cli
