#include "broker/service/certificates.hpp"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <utility>

namespace weir::broker {
namespace {

/// Members often have certificates of an authority that only they know. It stands in their own files, or they all have
/// the same certificate.
tls::SharedContext members_context(const std::string& certificate_file) {
  auto context = tls::client_context(certificate_file);
  if (!context) { return nullptr; }
  SSL_CTX_set_default_verify_paths((*context)->native());
  return *std::move(context);
}

}  // namespace

Certificates::Certificates(CertificateFiles files, const Log* log)
    : ReloadedCredential(
          {.name = kClientsCertificate, .file = files.certificate, .watched = {files.certificate, files.key}}, log),
      files_(std::move(files)) {}

std::expected<Certificates::Candidate, values::InputError> Certificates::load() {
  auto clients = tls::server_context(files_.certificate, files_.key);
  if (!clients) { return std::unexpected(std::move(clients.error())); }
  const Encryption loaded{.clients = *std::move(clients), .members = members_context(files_.certificate)};
  return Candidate{.report = tls::report_on(*loaded.clients, files_.certificate, {tls::Role::server}),
                   .install = [this, loaded] { encryption_ = loaded; }};
}

bool Certificates::is_for(const std::string& host) const {
  X509* certificate = SSL_CTX_get0_certificate(encryption_.clients->native());
  return X509_check_ip_asc(certificate, host.c_str(), 0) == 1 ||
         X509_check_host(certificate, host.data(), host.size(), 0, nullptr) == 1;
}

}  // namespace weir::broker
