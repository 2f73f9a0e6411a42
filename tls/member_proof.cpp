#include "tls/member_proof.hpp"

#include <array>

#include "tls/certificate_proof.hpp"
#include "tls/secret_proof.hpp"
#include "values/secret.hpp"

namespace weir::tls {

std::expected<SharedProof, values::InputError> read_member_proof(const MemberFiles& files) {
  const std::array certificates{&files.certificate, &files.key, &files.authority};
  std::size_t named = 0;
  for (const std::string* file : certificates) { named += file->empty() ? 0U : 1U; }
  if (files.secret.empty() && named == 0) { return SharedProof{}; }
  if (!files.secret.empty() && named > 0) {
    return std::unexpected("members prove themselves by a secret or by certificates; name the files of one of them");
  }
  if (!files.secret.empty()) {
    auto secrets = read_member_secrets(files.secret);
    if (!secrets) { return std::unexpected(std::move(secrets.error())); }
    return std::make_shared<const SecretProof>(std::move(*secrets));
  }
  if (named < certificates.size()) {
    return std::unexpected("members need three files: a certificate, its key, and the certificate of the authority");
  }
  return read_certificate_proof(files);
}

std::string remark_on(const MemberFiles& files) {
  const std::string& file = values::is_open_to_others(files.secret) ? files.secret : files.key;
  if (!values::is_open_to_others(file)) { return {}; }
  return "every user of this machine may read " + file + ", and can pose as a member with it; chmod 600 " + file;
}

}  // namespace weir::tls
