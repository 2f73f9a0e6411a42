#include "broker/s3/signature.hpp"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>
#include <new>

#include "values/base64.hpp"
#include "values/percent.hpp"
#include "values/secret.hpp"

namespace weir::broker::s3 {
namespace {

constexpr std::string_view kAlgorithm = "AWS4-HMAC-SHA256";

/// The names of S3's parameters need no encoding, so the map has them in the order that signing requires.
std::string canonical_query(const Fields& query) {
  std::string text;
  for (const auto& [name, value] : query) { text += (text.empty() ? "" : "&") + name + '=' + encode_value(value); }
  return text;
}

const unsigned char* as_unsigned(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

template <class Key>
values::Digest hmac(const Key& key, std::string_view text) {
  values::Digest digest{};
  if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), as_unsigned(text), text.size(), digest.data(),
           nullptr) == nullptr) {
    throw std::bad_alloc();
  }
  return digest;
}

/// As in 20130524T000000Z.
std::string timestamp_of(std::time_t now) {
  std::tm parts{};
  gmtime_r(&now, &parts);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y%m%dT%H%M%SZ", &parts)};
}

}  // namespace

std::string encode_path(std::string_view path) {
  return values::percent_encoded(path, "/");
}

std::string encode_value(std::string_view value) {
  return values::percent_encoded(value);
}

std::string target_of(const Request& request) {
  return encode_path(request.path) + (request.query.empty() ? "" : '?' + canonical_query(request.query));
}

std::string payload_hash(std::string_view body) {
  return values::to_text(values::sha256(body));
}

void add_checksums(Request& request) {
  const values::Digest sha256 = values::sha256(request.body);
  request.headers["x-amz-content-sha256"] = values::to_text(sha256);
  if (request.method != "PUT" || request.headers.contains("x-amz-copy-source")) { return; }
  // Every store knows Content-MD5, and some refuse the newer headers. Only OpenSSL in FIPS mode lacks MD5.
  std::array<unsigned char, EVP_MAX_MD_SIZE> md5{};
  unsigned size = 0;
  if (EVP_Digest(request.body.data(), request.body.size(), md5.data(), &size, EVP_md5(), nullptr) == 1) {
    values::append_base64(request.headers["content-md5"], std::string(md5.begin(), md5.begin() + size));
    return;
  }
  ERR_clear_error();
  values::append_base64(request.headers["x-amz-checksum-sha256"], std::string(sha256.begin(), sha256.end()));
}

void sign(Request& request, const Credentials& credentials, const std::string& region, std::time_t now) {
  const std::string timestamp = timestamp_of(now);
  request.headers["x-amz-date"] = timestamp;
  if (!credentials.session_token.empty()) { request.headers["x-amz-security-token"] = credentials.session_token; }

  std::string canonical =
      std::string(request.method) + '\n' + encode_path(request.path) + '\n' + canonical_query(request.query) + '\n';
  std::string names;
  for (const auto& [name, value] : request.headers) {
    canonical.append(name).append(":").append(value).append("\n");
    names += (names.empty() ? "" : ";") + name;
  }
  canonical += '\n' + names + '\n' + request.headers.at("x-amz-content-sha256");

  const std::string day = timestamp.substr(0, 8);
  const std::string scope = day + '/' + region + "/s3/aws4_request";
  const std::string text = std::string(kAlgorithm) + '\n' + timestamp + '\n' + scope + '\n' + payload_hash(canonical);
  const values::Digest key = hmac(hmac(hmac(hmac("AWS4" + credentials.secret, day), region), "s3"), "aws4_request");
  request.headers["authorization"] = std::string(kAlgorithm) + " Credential=" + credentials.key_id + '/' + scope +
                                     ",SignedHeaders=" + names + ",Signature=" + values::to_text(hmac(key, text));
}

}  // namespace weir::broker::s3
