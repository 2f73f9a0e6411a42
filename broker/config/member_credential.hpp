// The secret or certificate with which this node authenticates to the other members. A certificate is reloaded when
// its files change; a secret only on request, because its rotation has steps whose order the operator controls. One
// thread at a time.
#pragma once

#include <expected>
#include <functional>
#include <string>

#include "broker/config/config.hpp"
#include "broker/runtime/reloaded_credential.hpp"
#include "tls/member_proof.hpp"
#include "values/input_error.hpp"

namespace weir::broker {

class MemberCredential final : public ReloadedCredential {
 public:
  /// `config` names at least one of the members' files. `log` may be null. It outlives this object.
  MemberCredential(const Config& config, const Log* log);

  /// Null until read() has succeeded.
  [[nodiscard]] const tls::SharedProof& proof() const { return proof_; }
  /// `replaced` receives each later proof, on the thread that has loaded it.
  void on_replaced(std::function<void(tls::SharedProof)> replaced) { replaced_ = std::move(replaced); }

 private:
  [[nodiscard]] static Source source_of(const tls::MemberFiles& files);
  [[nodiscard]] std::expected<Candidate, values::InputError> load() override;

  tls::MemberFiles files_;
  /// The node cannot work unless other members accept its certificate, so a defect is an error and not a warning.
  const bool is_required_;
  tls::SharedProof proof_;
  std::function<void(tls::SharedProof)> replaced_;
};

}  // namespace weir::broker
