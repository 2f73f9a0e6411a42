#include "tls/authority.hpp"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <boost/asio/ip/address.hpp>
#include <cstdint>
#include <ctime>
#include <ranges>
#include <stdexcept>

namespace weir::tls {
namespace {

/// Longer than any cluster that is tried out, and shorter than the clocks of 32 bits.
constexpr Validity kAuthorityValidity{.begins_in = std::chrono::hours{-24}, .ends_in = std::chrono::hours{24 * 3650}};

/// Only a lack of memory or of random numbers makes OpenSSL fail here.
template <class T>
T require(T result) {
  if (!result) { throw std::runtime_error("OpenSSL could not make a certificate"); }
  return result;
}

void set_validity(X509* certificate, const Validity& validity) {
  using std::chrono::seconds;
  require(X509_gmtime_adj(X509_getm_notBefore(certificate), seconds(validity.begins_in).count()));
  require(X509_gmtime_adj(X509_getm_notAfter(certificate), seconds(validity.ends_in).count()));
}

void set_serial(X509* certificate) {
  std::uint64_t serial = 0;
  require(RAND_bytes(reinterpret_cast<unsigned char*>(&serial), sizeof(serial)) == 1);
  require(ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial >> 1U));
}

void set_name(X509* certificate, const std::string& name) {
  const std::unique_ptr<X509_NAME, decltype(&X509_NAME_free)> subject(require(X509_NAME_new()), &X509_NAME_free);
  require(X509_NAME_add_entry_by_txt(subject.get(), "CN", MBSTRING_UTF8,
                                     reinterpret_cast<const unsigned char*>(name.data()), static_cast<int>(name.size()),
                                     -1, 0));
  require(X509_set_subject_name(certificate, subject.get()));
}

void add_extension(X509* certificate, X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* extension = require(X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
  const int added = X509_add_ext(certificate, extension, -1);
  X509_EXTENSION_free(extension);
  require(added == 1);
}

bool is_ip_address(std::string_view name) {
  boost::system::error_code not_an_address;
  boost::asio::ip::make_address(name, not_an_address);
  return !not_an_address && !name.contains('%');
}

template <class Label>
bool is_dns_label(const Label& label) {
  constexpr std::size_t kLabelSizeMax = 63;
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
  };
  return !label.empty() && label.size() <= kLabelSizeMax && std::ranges::all_of(label, is_allowed);
}

/// Clients go by the alternative names, which may be longer than a common name can be.
std::string common_name(const std::string& first_name) {
  return first_name.size() <= ub_common_name ? first_name : "weir broker";
}

/// As OpenSSL's settings write them: DNS:a.example,IP:127.0.0.1
std::string alternative_names(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) {
    text += (text.empty() ? "" : ",") + std::string(is_ip_address(name) ? "IP:" : "DNS:") + name;
  }
  return text;
}

template <class Write>
std::string pem(Write write) {
  const std::unique_ptr<BIO, decltype([](BIO* bio) { BIO_free(bio); })> memory(require(BIO_new(BIO_s_mem())));
  require(write(memory.get()) == 1);
  char* data = nullptr;
  const long size = BIO_get_mem_data(memory.get(), &data);
  return {data, static_cast<std::size_t>(size)};
}

std::string key_pem(const EVP_PKEY* key) {
  return pem([key](BIO* out) { return PEM_write_bio_PrivateKey(out, key, nullptr, nullptr, 0, nullptr, nullptr); });
}

/// Null if `text` holds no such object. Never asks for a passphrase.
template <class T>
T* from_pem(const std::string& text, T* (*read)(BIO*, T**, pem_password_cb*, void*)) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> memory(
      require(BIO_new_mem_buf(text.data(), static_cast<int>(text.size()))), &BIO_free);
  pem_password_cb* const refuse = [](char* /*buffer*/, int /*size*/, int /*writes*/, void* /*unused*/) { return -1; };
  T* const object = read(memory.get(), nullptr, refuse, nullptr);
  ERR_clear_error();
  return object;
}

}  // namespace

bool is_certificate_name(std::string_view name) {
  constexpr std::size_t kNameSizeMax = 253;
  if (is_ip_address(name)) { return true; }
  if (name.size() > kNameSizeMax) { return false; }
  if (name.starts_with("*.")) { name.remove_prefix(2); }
  return !name.empty() &&
         std::ranges::all_of(std::views::split(name, '.'), [](const auto& label) { return is_dns_label(label); });
}

void Authority::Free::operator()(evp_pkey_st* key) const {
  EVP_PKEY_free(key);
}

void Authority::Free::operator()(x509_st* certificate) const {
  X509_free(certificate);
}

Authority::Authority(const std::string& name) : key_(require(EVP_EC_gen("P-256"))), certificate_(require(X509_new())) {
  X509* own = certificate_.get();
  require(X509_set_version(own, X509_VERSION_3));
  set_serial(own);
  set_validity(own, kAuthorityValidity);
  set_name(own, name);
  require(X509_set_issuer_name(own, X509_get_subject_name(own)));
  require(X509_set_pubkey(own, key_.get()));
  add_extension(own, own, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
  add_extension(own, own, NID_key_usage, "critical,keyCertSign,cRLSign");
  add_extension(own, own, NID_subject_key_identifier, "hash");
  require(X509_sign(own, key_.get(), EVP_sha256()));
}

std::expected<Authority, std::string> Authority::load(const KeyPair& texts) {
  Authority loaded;
  loaded.certificate_.reset(from_pem(texts.certificate, PEM_read_bio_X509));
  loaded.key_.reset(from_pem(texts.key, PEM_read_bio_PrivateKey));
  X509* own = loaded.certificate_.get();
  if (own == nullptr || X509_check_ca(own) != 1) { return std::unexpected("the certificate is not that of a CA"); }
  if (!loaded.key_) { return std::unexpected("the key is not PEM, or has a passphrase"); }
  const bool is_pair = X509_check_private_key(own, loaded.key_.get()) == 1;
  ERR_clear_error();
  if (!is_pair) { return std::unexpected("the key does not fit the certificate"); }
  if (ASN1_TIME_cmp_time_t(X509_get0_notAfter(own), std::time(nullptr)) <= 0) {
    return std::unexpected("the CA has expired");
  }
  return loaded;
}

std::string Authority::key() const {
  return key_pem(key_.get());
}

std::string Authority::certificate() const {
  return pem([this](BIO* out) { return PEM_write_bio_X509(out, certificate_.get()); });
}

KeyPair Authority::issue(const std::vector<std::string>& names, const Validity& validity) const {
  const std::unique_ptr<EVP_PKEY, Free> key(require(EVP_EC_gen("P-256")));
  const std::unique_ptr<X509, Free> made(require(X509_new()));
  X509* own = made.get();
  require(X509_set_version(own, X509_VERSION_3));
  set_serial(own);
  set_validity(own, validity);
  const ASN1_TIME* ca_end = X509_get0_notAfter(certificate_.get());
  if (ASN1_TIME_compare(X509_get0_notAfter(own), ca_end) > 0) { require(X509_set1_notAfter(own, ca_end)); }
  set_name(own, common_name(names.front()));
  require(X509_set_issuer_name(own, X509_get_subject_name(certificate_.get())));
  require(X509_set_pubkey(own, key.get()));
  add_extension(own, certificate_.get(), NID_basic_constraints, "critical,CA:FALSE");
  add_extension(own, certificate_.get(), NID_key_usage, "critical,digitalSignature");
  add_extension(own, certificate_.get(), NID_ext_key_usage, "serverAuth,clientAuth");
  add_extension(own, certificate_.get(), NID_subject_key_identifier, "hash");
  add_extension(own, certificate_.get(), NID_authority_key_identifier, "keyid,issuer");
  add_extension(own, certificate_.get(), NID_subject_alt_name, alternative_names(names));
  require(X509_sign(own, key_.get(), nullptr));  // the default digest of the key's algorithm
  return {.certificate = pem([own](BIO* out) { return PEM_write_bio_X509(out, own); }), .key = key_pem(key.get())};
}

}  // namespace weir::tls
