// The certificate with which the HTTP port encrypts. One thread at a time.
#pragma once

#include <expected>
#include <string>

#include "broker/runtime/reloaded_credential.hpp"
#include "tls/context.hpp"
#include "values/input_error.hpp"

namespace weir::broker {

/// How connections are encrypted. Both are null if the port speaks plain HTTP.
struct Encryption {
  tls::SharedContext clients;  ///< for connections that clients open
  /// For connections to other members' ports. Trusts the authorities that this machine trusts, and all certificates in
  /// this node's own file.
  tls::SharedContext members;
};

/// Both are PEM, or both are empty.
struct CertificateFiles {
  std::string certificate;
  std::string key;
};

class Certificates final : public ReloadedCredential {
 public:
  /// `log` may be null. It outlives this object.
  Certificates(CertificateFiles files, const Log* log);

  [[nodiscard]] const Encryption& encryption() const { return encryption_; }
  /// Whether clients accept the certificate from a broker that they reach under this name or address.
  [[nodiscard]] bool is_for(const std::string& host) const;

 private:
  [[nodiscard]] std::expected<Candidate, values::InputError> load() override;

  const CertificateFiles files_;
  Encryption encryption_;
};

}  // namespace weir::broker
