#include "tls/member_secret.hpp"

#include <openssl/core_names.h>
#include <openssl/kdf.h>
#include <openssl/params.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <ranges>
#include <stdexcept>
#include <string_view>
#include <system_error>

#include "values/base64.hpp"
#include "values/hex.hpp"
#include "values/secret.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"

namespace weir::tls {
namespace {

/// As many bits as the strongest thing that is derived from them.
constexpr std::size_t kSecretBytesMin = 32;
/// The one that is valid and the one that takes its place.
constexpr std::size_t kSecretsMax = 2;
/// More than two secrets and some comments need: a larger file is another file.
constexpr std::size_t kSecretFileBytesMax = 4096;
constexpr std::size_t kIdBytes = 8;
constexpr const char* kMakeOne = "; make one with: weir secret create FILE";

using Kdf = std::unique_ptr<EVP_KDF, decltype([](EVP_KDF* kdf) { EVP_KDF_free(kdf); })>;
using KdfContext = std::unique_ptr<EVP_KDF_CTX, decltype([](EVP_KDF_CTX* context) { EVP_KDF_CTX_free(context); })>;

/// HKDF with SHA-256 and no salt (RFC 5869). `purpose` separates the keys.
MemberSecret::Key derive(std::string secret, std::string purpose) {
  const Kdf hkdf(EVP_KDF_fetch(nullptr, "HKDF", nullptr));
  const KdfContext context(EVP_KDF_CTX_new(hkdf.get()));
  std::string digest = "SHA256";
  const std::array parameters{
      OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest.data(), 0),
      OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, secret.data(), secret.size()),
      OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, purpose.data(), purpose.size()),
      OSSL_PARAM_construct_end(),
  };
  MemberSecret::Key key{};
  // Only a lack of memory, or a libcrypto without HKDF, makes this fail.
  if (!context || EVP_KDF_derive(context.get(), key.data(), key.size(), parameters.data()) != 1) {
    throw std::runtime_error("libcrypto cannot derive a key with HKDF");
  }
  return key;
}

/// Random base64 of this length never consists of hexadecimal digits alone.
std::optional<std::string> decode_secret(std::string_view written) {
  const bool is_hex = std::ranges::all_of(written, [](unsigned char c) { return std::isxdigit(c) != 0; });
  return is_hex ? values::decode_hex(written) : values::decode_any_base64(written);
}

std::expected<std::string, values::InputError> read_secret_text(const std::string& path) {
  std::error_code unknown;  // the file is opened next, and that reports what is wrong
  if (std::filesystem::is_directory(path, unknown)) {
    return std::unexpected(path + " is a folder; Docker creates one if the file to be mounted does not exist");
  }
  std::ifstream file(path, std::ios::binary);
  std::string text(kSecretFileBytesMax + 1, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.is_open() || file.bad()) { return std::unexpected(values::unreadable_file(path, errno)); }
  text.resize(static_cast<std::size_t>(file.gcount()));
  if (text.size() > kSecretFileBytesMax) { return std::unexpected(path + " is too large to be the file of a secret"); }
  const auto utf8 = values::as_utf8(text);
  if (!utf8) { return std::unexpected(path + ": " + utf8.error()); }
  return std::string(*utf8);
}

}  // namespace

MemberSecret::MemberSecret(std::string bytes) : bytes_(std::move(bytes)) {
  const Key digest = derive(bytes_, "weir member secret id");
  id_ = values::encode_hex({reinterpret_cast<const char*>(digest.data()), kIdBytes});
}

MemberSecret::Key MemberSecret::key(const std::string& caller, const std::string& callee) const {
  // Names have no '/', so no two pairs have the same text.
  return derive(bytes_, "weir member key " + caller + '/' + callee);
}

std::expected<std::vector<MemberSecret>, values::InputError> read_member_secrets(const std::string& path) {
  const auto text = read_secret_text(path);
  if (!text) { return std::unexpected(text.error()); }
  std::vector<MemberSecret> secrets;
  std::size_t number = 0;
  for (const auto part : std::views::split(std::string_view(*text), '\n')) {
    const std::string_view line(part.begin(), part.end());
    const std::string place = path + " line " + std::to_string(++number);
    const auto written = values::trim_checked(line.substr(0, line.find('#')));
    if (!written) { return std::unexpected(place + ": " + written.error()); }
    if (written->empty()) { continue; }
    if (secrets.size() == kSecretsMax) {
      return std::unexpected(place + " is one secret too many; two are valid at once, while one replaces the other");
    }
    auto bytes = decode_secret(*written);
    if (!bytes) { return std::unexpected(place + " is neither base64 nor hexadecimal digits" + kMakeOne); }
    if (bytes->size() < kSecretBytesMin) {
      return std::unexpected(place + " holds " + std::to_string(bytes->size()) +
                             " bytes; a secret has at least 32, in one line" + kMakeOne);
    }
    secrets.emplace_back(std::move(*bytes));
  }
  if (secrets.empty()) { return std::unexpected(path + " holds no secret" + kMakeOne); }
  return secrets;
}

}  // namespace weir::tls
