// A credential that is loaded from files: at the start, when they have changed, and when an operator asks for it. Files
// that cannot be used, or whose certificate peers would refuse, leave a working credential in force. One thread at a
// time.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/log.hpp"
#include "tls/certificate_report.hpp"
#include "values/input_error.hpp"

namespace weir::broker {

/// What warnings call the two certificates of a node.
inline constexpr std::string_view kClientsCertificate = "the certificate for clients";
inline constexpr std::string_view kMembersCertificate = "the certificate for members";

class ReloadedCredential {
 public:
  virtual ~ReloadedCredential() = default;
  ReloadedCredential(const ReloadedCredential&) = delete;
  ReloadedCredential& operator=(const ReloadedCredential&) = delete;

  /// Loads the files. The error names the one that cannot be used, and why.
  [[nodiscard]] std::expected<void, values::InputError> read();
  /// Loads the files if they have changed, and logs it. Two files are never replaced at the same moment, so a failure
  /// is logged once and retried with every call. Returns whether there is another credential.
  [[nodiscard]] bool look();
  /// Loads the files in any case, and logs the outcome.
  [[nodiscard]] bool read_again();

  /// When the certificate expires, in Unix time; 0: there is none.
  [[nodiscard]] std::uint64_t end_s() const { return report_.end_s; }
  /// Why peers refuse, or probably refuse, the certificate in force, apart from its expiry. Empty: they accept it.
  [[nodiscard]] std::string complaint() const;

 protected:
  struct Source {
    std::string_view name;             ///< of the credential in the log; a literal
    std::string file;                  ///< the one that the log names
    std::vector<std::string> watched;  ///< the files whose changes look() notices
  };
  /// A credential that is loaded, but not yet in force.
  struct Candidate {
    tls::CertificateReport report;
    std::function<void()> install;
  };

  /// `log` may be null. It outlives this object.
  ReloadedCredential(Source source, const Log* log) : source_(std::move(source)), log_(log) {}

 private:
  /// Changes whenever a file is written or replaced. Zeros: there is no such file.
  struct Stamp {
    std::uint64_t inode = 0;
    std::int64_t size = 0;
    std::int64_t modified_s = 0;
    std::int64_t modified_ns = 0;
    friend bool operator==(const Stamp&, const Stamp&) = default;
  };

  [[nodiscard]] virtual std::expected<Candidate, values::InputError> load() = 0;

  [[nodiscard]] std::vector<Stamp> stamps() const;
  [[nodiscard]] std::string why_refused(const tls::CertificateReport& report) const;
  void log_loaded() const;
  void warn(const std::string& text, const std::string& why) const;

  const Source source_;
  const Log* const log_;
  tls::CertificateReport report_;  ///< of the credential in force
  std::vector<Stamp> seen_;        ///< of its files; empty after a failure
  std::string logged_fault_;       ///< why the files could not be used; empty: they could
  std::string logged_end_;         ///< the last warning that the certificate is about to expire
};

/// The warning about a certificate that expires within two weeks; empty before that. It changes once a day. `end_s` and
/// `now_s` are Unix times; `end_s` 0: there is no certificate.
[[nodiscard]] std::string end_notice(std::uint64_t end_s, std::uint64_t now_s,
                                     std::string_view name = kClientsCertificate);

}  // namespace weir::broker
