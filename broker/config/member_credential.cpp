#include "broker/config/member_credential.hpp"

#include <utility>

namespace weir::broker {

MemberCredential::MemberCredential(const Config& config, const Log* log)
    : ReloadedCredential(source_of(config.member_files), log),
      files_(config.member_files),
      is_required_(config.proof_rule == ProofRule::require && config.peers.size() > 1) {
  files_.node = config.node.name;
}

MemberCredential::Source MemberCredential::source_of(const tls::MemberFiles& files) {
  if (!files.secret.empty()) { return {.name = "the members' proof", .file = files.secret, .watched = {}}; }
  return {.name = kMembersCertificate,
          .file = files.certificate,
          .watched = {files.certificate, files.key, files.authority}};
}

std::expected<MemberCredential::Candidate, values::InputError> MemberCredential::load() {
  const auto loaded = tls::read_member_proof(files_);
  if (!loaded) { return std::unexpected(loaded.error()); }
  tls::CertificateReport report = (*loaded)->report();
  if (is_required_ && !report.defect.empty()) { return std::unexpected(std::move(report.defect)); }
  return Candidate{.report = std::move(report), .install = [this, proof = *loaded] {
                     proof_ = proof;
                     if (replaced_) { replaced_(proof); }
                   }};
}

}  // namespace weir::broker
