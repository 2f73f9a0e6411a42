#include "values/base64.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace weir::values {
namespace {

/// OpenSSL counts in int, so it gets long data in pieces. Each is a whole number of groups: 3 bytes, 4 digits.
constexpr std::size_t kPieceGroups = 16'384;

unsigned char* octets(char* bytes) {
  return reinterpret_cast<unsigned char*>(bytes);
}
const unsigned char* octets(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

}  // namespace

void append_base64(std::string& out, std::string_view bytes) {
  std::size_t at = out.size();
  out.resize(at + (bytes.size() + 2) / 3 * 4);
  while (!bytes.empty()) {
    const std::string_view piece = bytes.substr(0, 3 * kPieceGroups);
    // OpenSSL adds a zero byte, which the next piece overwrites. The last one falls on the string's own.
    EVP_EncodeBlock(octets(out.data() + at), octets(piece), static_cast<int>(piece.size()));
    at += 4 * kPieceGroups;
    bytes.remove_prefix(piece.size());
  }
}

std::optional<std::string> decode_base64(std::string_view text, SpareBits spare_bits) {
  if (text.size() % 4 != 0) { return std::nullopt; }
  const std::size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  // OpenSSL takes '=' for a zero digit, wherever it stands.
  if (text.find('=') < text.size() - padding) { return std::nullopt; }
  std::string bytes(text.size() / 4 * 3, '\0');
  for (std::size_t group = 0; group < text.size() / 4; group += kPieceGroups) {
    const std::string_view piece = text.substr(4 * group, 4 * kPieceGroups);
    const int size = EVP_DecodeBlock(octets(bytes.data() + 3 * group), octets(piece), static_cast<int>(piece.size()));
    // It skips white space at both ends. The bytes are then too few.
    if (!std::cmp_equal(size, piece.size() / 4 * 3)) { return std::nullopt; }
  }
  // The bytes that padding stands for hold the spare bits.
  const std::size_t end = bytes.size() - padding;
  if (spare_bits == SpareBits::zero && bytes.find_first_not_of('\0', end) != std::string::npos) { return std::nullopt; }
  bytes.resize(end);
  return bytes;
}

std::string encode_base64url(std::string_view bytes) {
  std::string text;
  append_base64(text, bytes);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  std::erase(text, '=');
  return text;
}

std::optional<std::string> decode_base64url(std::string_view text) {
  if (text.find_first_of("+/=") != std::string_view::npos) { return std::nullopt; }
  return decode_any_base64(text, SpareBits::zero);
}

std::optional<std::string> decode_any_base64(std::string_view text, SpareBits spare_bits) {
  std::string padded(text.substr(0, text.find_last_not_of('=') + 1));
  std::ranges::replace(padded, '-', '+');
  std::ranges::replace(padded, '_', '/');
  padded.append((4 - (padded.size() % 4)) % 4, '=');
  return decode_base64(padded, spare_bits);
}

}  // namespace weir::values
