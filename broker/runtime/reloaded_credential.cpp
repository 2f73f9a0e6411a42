#include "broker/runtime/reloaded_credential.hpp"

#include <sys/stat.h>

#include <utility>

#include "broker/runtime/clock.hpp"
#include "broker/runtime/time_text.hpp"

namespace weir::broker {

std::expected<void, values::InputError> ReloadedCredential::read() {
  // Before loading: what changes meanwhile is loaded again. A failure is retried, because a file that has become
  // readable, or a certificate that has become valid, has the same stamp as before.
  std::vector<Stamp> before = stamps();
  seen_.clear();
  auto candidate = load();
  if (!candidate) { return std::unexpected(std::move(candidate.error())); }
  if (std::string why = why_refused(candidate->report);
      !why.empty() && report_.end_s != 0 && why_refused(report_).empty()) {
    return std::unexpected(std::move(why));
  }
  candidate->install();
  report_ = std::move(candidate->report);
  seen_ = std::move(before);
  logged_fault_.clear();
  log_loaded();
  return {};
}

bool ReloadedCredential::look() {
  bool is_another = false;
  if (stamps() != seen_) {
    const auto done = read();
    is_another = done.has_value();
    if (!done && done.error().text != logged_fault_) {
      warn(std::string(source_.name) + " has changed and cannot be used; the old one stays in force",
           done.error().text);
      logged_fault_ = done.error().text;
    }
  }
  const std::string notice = end_notice(end_s(), machine_clock_ms() / 1000, source_.name);
  if (!notice.empty() && notice != logged_end_) { warn(notice, "no newer one was found in " + source_.file); }
  logged_end_ = notice;
  return is_another;
}

bool ReloadedCredential::read_again() {
  const auto done = read();
  if (!done) {
    warn(std::string(source_.name) + " cannot be used; the old one stays in force", done.error().text);
    logged_fault_ = done.error().text;
  }
  return done.has_value();
}

std::string ReloadedCredential::complaint() const {
  const bool is_early = machine_clock_ms() / 1000 < report_.begin_s;
  return is_early || !report_.defect.empty() ? why_refused(report_) : report_.remark;
}

std::vector<ReloadedCredential::Stamp> ReloadedCredential::stamps() const {
  std::vector<Stamp> all;
  for (const std::string& file : source_.watched) {
    struct stat found{};
    if (::stat(file.c_str(), &found) != 0) { found = {}; }
    all.push_back({.inode = found.st_ino,
                   .size = found.st_size,
                   .modified_s = found.st_mtim.tv_sec,
                   .modified_ns = found.st_mtim.tv_nsec});
  }
  return all;
}

/// Empty if peers accept the certificate at this moment.
std::string ReloadedCredential::why_refused(const tls::CertificateReport& report) const {
  if (!report.defect.empty() || report.is_valid_at(machine_clock_ms() / 1000)) { return report.defect; }
  return "the certificate in " + source_.file + " is valid only from " + format_time(report.begin_s * 1000) + " to " +
         format_time(report.end_s * 1000) + "; renew it, or correct this machine's clock";
}

void ReloadedCredential::log_loaded() const {
  if (log_ == nullptr) { return; }
  const std::string text = "read " + std::string(source_.name);
  if (end_s() == 0) {
    log_->info(text, {{"file", source_.file}});
    return;
  }
  log_->info(text, {{"file", source_.file}, {"valid_until", format_time(end_s() * 1000)}});
  if (const std::string why = complaint(); !why.empty()) { warn(std::string(source_.name) + " may be refused", why); }
}

void ReloadedCredential::warn(const std::string& text, const std::string& why) const {
  if (log_ != nullptr) { log_->warn(text, {{"why", why}}); }
}

std::string end_notice(std::uint64_t end_s, std::uint64_t now_s, std::string_view name) {
  constexpr std::uint64_t kSecondsPerDay = 86'400;
  // Programs that renew certificates do so earlier, so the warning means that the renewal has stopped working.
  constexpr std::uint64_t kNoticeSeconds = 14 * kSecondsPerDay;
  if (end_s == 0 || end_s > now_s + kNoticeSeconds) { return {}; }
  const std::string date = format_time(end_s * 1000);
  if (end_s <= now_s) { return std::string(name) + " ended on " + date; }
  const std::uint64_t days = (end_s - now_s) / kSecondsPerDay;
  const std::string left = days == 0   ? "in less than a day"
                           : days == 1 ? "in 1 day"
                                       : "in " + std::to_string(days) + " days";
  return std::string(name) + " ends " + left + ", on " + date;
}

}  // namespace weir::broker
