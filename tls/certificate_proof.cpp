#include "tls/certificate_proof.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>
#include <vector>

#include "tls/stream.hpp"

namespace weir::tls {
namespace {

std::string utf8_of(const ASN1_STRING* text) {
  unsigned char* utf8 = nullptr;
  const int size = ASN1_STRING_to_UTF8(&utf8, text);
  if (size < 0) { return {}; }
  std::string copy(reinterpret_cast<const char*>(utf8), static_cast<std::size_t>(size));
  OPENSSL_free(utf8);
  return copy;
}

/// The names that a certificate may give its member: the first DNS name, and the common name.
std::vector<std::string> names_of(const X509* certificate) {
  std::vector<std::string> names;
  auto* all = static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  for (int i = 0; i < sk_GENERAL_NAME_num(all) && names.empty(); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(all, i);
    if (name->type == GEN_DNS) { names.push_back(utf8_of(name->d.dNSName)); }
  }
  GENERAL_NAMES_free(all);
  const X509_NAME* subject = X509_get_subject_name(certificate);
  const int place = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (place >= 0) { names.push_back(utf8_of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, place)))); }
  return names;
}

/// The error continues the certificate's name in a sentence.
std::expected<void, std::string> check_names(const X509* certificate, const std::string& member) {
  const std::vector<std::string> names = names_of(certificate);
  if (std::ranges::find(names, member) != names.end()) { return {}; }
  return std::unexpected("names " + (names.empty() ? "nobody" : names.front()) + ", not " + member);
}

/// Why a member with the same CA file as this node would refuse its chain, whatever the time. Empty: it would not.
std::string why_untrusted(const Context& context) {
  SSL_CTX* native = context.native();
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(native, static_cast<void*>(&chain));
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              &X509_STORE_CTX_free);
  if (!check ||
      X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(native), SSL_CTX_get0_certificate(native), chain) != 1) {
    throw std::bad_alloc();
  }
  X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_NO_CHECK_TIME);
  const bool is_trusted = X509_verify_cert(check.get()) == 1;
  ERR_clear_error();
  return is_trusted ? "" : X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get()));
}

/// A member dials the others and is dialled by them, so its certificate serves in both roles.
CertificateReport report_on_member(const Context& context, const MemberFiles& files) {
  CertificateReport report = report_on(context, files.certificate, {Role::server, Role::client});
  const std::string subject = "the certificate in " + files.certificate;
  const auto named = check_names(SSL_CTX_get0_certificate(context.native()), files.node);
  if (!files.node.empty() && !named) { report.defect = subject + ' ' + named.error() + ", the name of this node"; }
  // No defect: the other members may have another CA file than this node.
  if (const std::string why = why_untrusted(context); !why.empty()) {
    report.remark = subject + " is not signed by a CA in " + files.authority + " (" + why +
                    "); members with the same CA file refuse it";
  }
  return report;
}

}  // namespace

void CertificateProof::encrypt_as_caller(Stream& stream, const std::string& /*own*/, const std::string& /*member*/,
                                         std::size_t /*which*/) const {
  stream.encrypt_as_unnamed_client(*context_);
}

void CertificateProof::encrypt_as_callee(Stream& stream, const std::string& /*own*/) const {
  stream.encrypt_as_server(*context_);
}

std::expected<void, std::string> CertificateProof::proves(const Stream& stream, const std::string& member) const {
  const std::unique_ptr<X509, decltype([](X509* certificate) { X509_free(certificate); })> shown(
      SSL_get1_peer_certificate(stream.session()));
  if (!shown) { return std::unexpected("it has shown no certificate"); }
  if (auto checked = check_names(shown.get(), member); !checked) {
    return std::unexpected("the certificate " + checked.error());
  }
  return {};
}

std::string CertificateProof::why_refused(const Stream& /*stream*/, const boost::system::error_code& code) const {
  return code.message();
}

std::expected<SharedProof, values::InputError> read_certificate_proof(const MemberFiles& files) {
  const SharedContext context = bare_context();
  if (auto shown = show_certificate(*context, files.certificate, files.key); !shown) {
    return std::unexpected(shown.error());
  }
  if (auto trusted = trust_authority(*context, files.authority); !trusted) { return std::unexpected(trusted.error()); }
  SSL_CTX* native = context->native();
  SSL_CTX_set_verify(native, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  // A session that could be taken up again would outlive its certificate.
  SSL_CTX_set_session_cache_mode(native, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_options(native, SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(native, 0);
  return std::make_shared<const CertificateProof>(context, report_on_member(*context, files));
}

}  // namespace weir::tls
