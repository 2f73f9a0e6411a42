#include "broker/config/encryption_files.hpp"

#include <utility>

#include "broker/process/process.hpp"

namespace weir::broker {

std::shared_ptr<Certificates> open_certificates(const Config& config, const Log& log) {
  if (config.certificate.certificate.empty()) { return nullptr; }
  auto certificates = std::make_shared<Certificates>(config.certificate, &log);
  if (const auto read = certificates->read(); !read) { fail_on_input(read.error()); }
  return certificates;
}

std::shared_ptr<MemberCredential> open_member_credential(const Config& config, const Log& log) {
  const tls::MemberFiles& files = config.member_files;
  if ((files.secret + files.certificate + files.key + files.authority).empty()) { return nullptr; }
  auto credential = std::make_shared<MemberCredential>(config, &log);
  if (const auto read = credential->read(); !read) { fail_on_input(read.error()); }
  return credential;
}

}  // namespace weir::broker
