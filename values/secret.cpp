#include "values/secret.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <algorithm>
#include <filesystem>
#include <stdexcept>
#include <system_error>

#include "values/base64.hpp"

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
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const std::uint8_t byte : digest) {
    text += kDigits[byte >> 4U];
    text += kDigits[byte & 0x0FU];
  }
  return text;
}

std::expected<std::string, std::string> random_secret() {
  std::string bytes(32, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(bytes.size())) != 1) {
    return std::unexpected("this machine has no random bytes for a secret");
  }
  std::string text;
  append_base64(text, bytes);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  text.resize(text.find('='));
  return text;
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
  return is_name ? name : "<hidden: may be a secret>";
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

}  // namespace weir::values
