// Members with certificates that carry their names, signed by one authority: mutual TLS. See member_proof.hpp.
#pragma once

#include <string>

#include "tls/context.hpp"
#include "tls/member_proof.hpp"
#include "values/input_error.hpp"

namespace weir::tls {

class CertificateProof final : public MemberProof {
 public:
  /// A context that shows this node's certificate and asks others for theirs.
  CertificateProof(SharedContext context, CertificateReport report)
      : context_(std::move(context)), report_(std::move(report)) {}

  [[nodiscard]] std::size_t count() const override { return 1; }
  void encrypt_as_caller(Stream& stream, const std::string& own, const std::string& member,
                         std::size_t which) const override;
  void encrypt_as_callee(Stream& stream, const std::string& own) const override;
  [[nodiscard]] std::expected<void, std::string> proves(const Stream& stream, const std::string& member) const override;
  [[nodiscard]] std::string why_refused(const Stream& stream, const boost::system::error_code& code) const override;
  [[nodiscard]] CertificateReport report() const override { return report_; }

 private:
  SharedContext context_;
  CertificateReport report_;
};

/// Reads the three files of certificates. The error names the file and what is wrong with it.
[[nodiscard]] std::expected<SharedProof, values::InputError> read_certificate_proof(const MemberFiles& files);

}  // namespace weir::tls
