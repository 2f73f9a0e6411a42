#include "values/secret.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <stdexcept>
#include <system_error>

#include "values/base64.hpp"
#include "values/hex.hpp"
#include "values/principal.hpp"
#include "values/typed.hpp"

namespace weir::values {
namespace {

constexpr std::string_view kTokenBegin = "weir_";

/// What both a Bearer credential (RFC 6750 §2.1) and a cookie can hold.
bool is_secret_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("-._~+/=").contains(c);
}

/// Random secrets have capitals or are one long word, and a short one has neither a directory nor an extension.
bool is_plain_file_name(std::string_view name) {
  constexpr std::size_t kPasswordBytesMin = 8;
  if (name.size() < kPasswordBytesMin) { return true; }
  if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_./") != std::string_view::npos) { return false; }
  return name.starts_with('/') || (name.size() < kSecretBytesMin && name.find_first_of("./") != std::string_view::npos);
}

constexpr std::string_view kAlphanumerics = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/// Tells a secret from the rest of a long name: it has letters of both cases, or begins with one long word.
bool looks_random(std::string_view secret) {
  const auto has = [secret](char first, char last) {
    return std::ranges::any_of(secret, [=](char c) { return c >= first && c <= last; });
  };
  return secret.size() >= kSecretBytesMin &&
         ((has('a', 'z') && has('A', 'Z')) || secret.find_first_not_of(kAlphanumerics) >= kSecretBytesMin);
}

/// How many characters at the beginning are of this kind.
std::size_t run_of(std::string_view text, bool (&is_of_kind)(char)) {
  return static_cast<std::size_t>(std::ranges::find_if_not(text, is_of_kind) - text.begin());
}

bool is_base64url_character(char c) {
  return kAlphanumerics.contains(c) || c == '-' || c == '_';
}

bool is_escaped_secret_character(char c) {
  return is_secret_character(c) || c == '%';
}

/// The credential with which a text begins. Its first `public_size` bytes may be shown.
struct Credential {
  std::size_t size = 0;  ///< 0 = there is none
  std::size_t public_size = 0;
};

Credential token_at(std::string_view text) {
  if (!text.starts_with(kTokenBegin)) { return {}; }
  const std::string_view head = text.substr(kTokenBegin.size(), kTokenNameBytesMax + 1);
  if (!head.contains('_') || !is_token_name(head.substr(0, head.find('_')))) { return {}; }
  const std::size_t begin = kTokenBegin.size() + head.find('_') + 1;
  const std::string_view sample = text.substr(begin, 2 * kSecretBytesMin);
  if (!looks_random(sample.substr(0, run_of(sample, is_escaped_secret_character)))) { return {}; }
  return {.size = begin + run_of(text.substr(begin), is_escaped_secret_character), .public_size = begin};
}

/// Three parts in base64url: a header that begins with `{`, claims, and a signature.
Credential jwt_at(std::string_view text) {
  constexpr std::array<std::size_t, 3> kPartBytesMin{16, 3, kSecretBytesMin};
  if (!text.starts_with("ey") && !text.starts_with("ew")) { return {}; }
  std::size_t size = 0;
  for (const std::size_t bytes_min : kPartBytesMin) {
    if (size != 0) {
      if (!text.substr(size).starts_with('.')) { return {}; }
      ++size;
    }
    const std::size_t part = run_of(text.substr(size), is_base64url_character);
    if (part < bytes_min) { return {}; }
    size += part;
  }
  return {.size = size};
}

Credential credential_at(std::string_view text) {
  return text.starts_with(kTokenBegin) ? token_at(text) : jwt_at(text);
}

}  // namespace

Digest sha256(std::string_view text) {
  Digest digest{};
  // Without a digest, no token could be told from another.
  if (EVP_Digest(text.data(), text.size(), digest.data(), nullptr, EVP_sha256(), nullptr) != 1) {
    throw std::runtime_error("libcrypto cannot compute SHA-256");
  }
  return digest;
}

std::string to_text(const Digest& digest) {
  return encode_hex({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

std::expected<std::string, std::string> random_secret() {
  std::string bytes(32, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(bytes.size())) != 1) {
    return std::unexpected("this machine has no random bytes for a secret");
  }
  return encode_base64url(bytes);
}

bool is_open_to_others(const std::string& file) {
  std::error_code unknown;
  const auto others = std::filesystem::status(file, unknown).permissions() & std::filesystem::perms::others_read;
  return !unknown && others != std::filesystem::perms::none;
}

std::string shown_file_name(const std::string& name) {
  namespace fs = std::filesystem;
  std::error_code unknown;
  const fs::path directory = fs::path(name).parent_path();
  const bool is_name = is_plain_file_name(name) || fs::exists(fs::symlink_status(name, unknown)) ||
                       (directory.has_relative_path() && fs::is_directory(directory, unknown));
  if (is_name) { return name; }
  const auto plain = trim_checked(name);
  return "<hidden: may be a secret>" + (plain ? "" : " (" + plain.error() + ")");
}

InputError unreadable_file(const std::string& name, int error) {
  return {reason_of_errno(error), shown_file_name(name) + " cannot be read: " + std::generic_category().message(error)};
}

bool is_same_secret(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

bool is_same_secret(const Digest& a, const Digest& b) {
  return CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

bool is_token_name(std::string_view name) {
  return !name.empty() && name.size() <= kTokenNameBytesMax &&
         std::ranges::all_of(name, [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-'; });
}

std::string token_text(std::string_view name, std::string_view secret) {
  return std::string(kTokenBegin) + std::string(name) + '_' + std::string(secret);
}

std::optional<std::string_view> token_name(std::string_view token) {
  if (!token.starts_with(kTokenBegin)) { return std::nullopt; }
  token.remove_prefix(kTokenBegin.size());
  const std::size_t end = token.find('_');
  if (end == std::string_view::npos || !is_token_name(token.substr(0, end))) { return std::nullopt; }
  const std::string_view secret = token.substr(end + 1);
  if (secret.size() < kSecretBytesMin || !std::ranges::all_of(secret, is_secret_character)) { return std::nullopt; }
  return token.substr(0, end);
}

bool is_credential(std::string_view text) {
  for (const std::string_view prefix : {kUserPrefix, kTokenPrefix, std::string_view("Bearer ")}) {
    if (text.starts_with(prefix)) { text.remove_prefix(prefix.size()); }
  }
  // With a slash it is a topic, unless it is padded as base64 is.
  if (text.contains('/') && !text.contains('=')) { return false; }
  const std::size_t size = credential_at(text).size;
  return size != 0 && text.find_first_not_of(" \t\r\n", size) == std::string_view::npos;
}

std::string without_credentials(std::string_view text) {
  std::string shown;
  for (std::size_t at = 0; at < text.size();) {
    // Only a word begins one. In a URL, the character before it may be escaped, as in `jwt%3A`.
    const bool begins_word = at == 0 || !is_base64url_character(text[at - 1]) || (at >= 3 && text[at - 3] == '%');
    const Credential found = begins_word ? credential_at(text.substr(at)) : Credential{};
    if (found.size == 0) {
      shown += text[at++];
    } else {
      shown.append(text.substr(at, found.public_size)).append("<hidden>");
      at += found.size;
    }
  }
  return shown;
}

}  // namespace weir::values
