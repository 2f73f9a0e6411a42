#include "clients/cli/access/certificate.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cerrno>
#include <chrono>
#include <expected>
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/output_file.hpp"
#include "clients/cli/base/text_format.hpp"
#include "tls/authority.hpp"
#include "values/text_file.hpp"

namespace weir::cli {
namespace {

/// As long as a new CA lasts.
constexpr int kCertificateDaysMax = 3650;

struct CertificateRequest {
  std::vector<std::string> names;
  std::string out = "weir";
  std::string ca = "ca";
  int days = 365;
  bool force = false;
};

struct PemFile {
  std::string path;
  std::string text;
  mode_t mode = 0;  ///< of a new file, before the umask
  bool replaces = false;
};

bool is_there(const std::string& path) {
  std::error_code ignored;  // reading or writing the file reports what is wrong
  return std::filesystem::exists(std::filesystem::symlink_status(path, ignored));
}

std::expected<std::string, std::string> read_pem_file(const std::string& path) {
  constexpr std::size_t kBytesMax = std::size_t{1} << 16U;  // only the first certificate or key counts
  std::ifstream in(path, std::ios::binary);
  if (!in) { return std::unexpected(path + ": " + system_text(errno)); }
  std::string text(kBytesMax, '\0');
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<std::size_t>(in.gcount()));
  if (const auto lines = values::check_lines(text); !lines) { return std::unexpected(path + ": " + lines.error()); }
  return text;
}

std::expected<tls::Authority, std::string> load_ca(const std::string& prefix) {
  const auto certificate = read_pem_file(prefix + ".pem");
  const auto key = read_pem_file(prefix + ".key");
  if (!certificate || !key) {
    return std::unexpected((certificate ? key : certificate).error() +
                           "; put both files of the CA there, or name another CA with --ca-prefix");
  }
  auto loaded = tls::Authority::load({.certificate = *certificate, .key = *key});
  if (!loaded) { return std::unexpected(prefix + ".pem and " + prefix + ".key cannot sign: " + loaded.error()); }
  return loaded;
}

/// Writes the file as PATH.new. If it is to replace one, it gets that one's owner and mode, so that a broker can still
/// read what root has renewed.
std::expected<void, std::string> stage(const PemFile& file) {
  const std::string path = file.path + ".new";
  struct stat old{};
  const bool replaces = ::stat(file.path.c_str(), &old) == 0;
  if (!replaces && errno != ENOENT) { return std::unexpected(file.path + ": " + system_text(errno)); }
  if (replaces && !S_ISREG(old.st_mode)) { return std::unexpected(file.path + " is not a regular file"); }
  ::unlink(path.c_str());
  const int descriptor = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, file.mode);
  if (descriptor < 0) { return std::unexpected(file.path + ": " + system_text(errno)); }
  std::expected<void, std::string> done;
  if (replaces &&
      (::fchown(descriptor, old.st_uid, old.st_gid) != 0 || ::fchmod(descriptor, old.st_mode & ACCESSPERMS) != 0)) {
    done = std::unexpected(file.path + ": " + system_text(errno));
  }
  if (done) { done = write_all(descriptor, file.path, file.text); }
  if (done) { done = flush_file(descriptor, file.path); }
  ::close(descriptor);
  return done;
}

/// Removes what a failed attempt has written, of which the first `placed` files have their final names. If an old file
/// is gone already, the new ones stay, and the result says how to complete the change.
std::string take_back(std::span<const PemFile> files, std::size_t placed) {
  if (std::ranges::any_of(files.first(placed), &PemFile::replaces)) {
    if (placed == files.size()) { return "; the files were replaced, but a power cut may undo that"; }
    std::string advice = "; only some files were replaced";
    for (const PemFile& file : files.subspan(placed)) {
      advice.append("; rename ").append(file.path).append(".new to ").append(file.path);
    }
    return advice;
  }
  for (const PemFile& file : files.first(placed)) { ::unlink(file.path.c_str()); }
  for (const PemFile& file : files.subspan(placed)) { ::unlink((file.path + ".new").c_str()); }
  return {};
}

/// Flushes each directory once. After the first, nothing is taken back, because a power cut would bring it back.
std::expected<void, std::string> flush_names(std::span<const PemFile> files) {
  std::set<std::filesystem::path> directories;
  for (const PemFile& file : files) {
    if (!directories.insert(std::filesystem::path(file.path).parent_path()).second) { continue; }
    const auto named = flush_name(file.path);
    if (named) { continue; }
    if (directories.size() == 1) { return std::unexpected(named.error() + take_back(files, files.size())); }
    return std::unexpected(named.error() + "; the files were written, but a power cut may undo that");
  }
  return {};
}

/// Replaces no file until all are written.
std::expected<void, std::string> write_pem_files(const std::vector<PemFile>& files) {
  for (const PemFile& file : files) {
    if (const auto staged = stage(file); !staged) { return std::unexpected(staged.error() + take_back(files, 0)); }
  }
  for (std::size_t placed = 0; placed < files.size(); ++placed) {
    const std::string& path = files[placed].path;
    if (::rename((path + ".new").c_str(), path.c_str()) == 0) { continue; }
    const std::string why = system_text(errno);
    return std::unexpected(std::string(path).append(": ").append(why).append(take_back(files, placed)));
  }
  return flush_names(files);
}

/// Empty if the request may write its certificate and key.
std::string why_not_writable(const CertificateRequest& request) {
  const auto resolved = [](const std::string& prefix) {
    std::error_code ignored;  // writing the file reports what is wrong
    return std::filesystem::weakly_canonical(std::filesystem::absolute(prefix + ".pem", ignored), ignored);
  };
  if (resolved(request.out) == resolved(request.ca)) {
    return "--out names the files of the CA; choose another prefix";
  }
  for (const std::string& path : {request.out + ".pem", request.out + ".key"}) {
    if (!request.force && is_there(path)) {
      return path + " exists already; choose another --out, or renew it with --force";
    }
  }
  return {};
}

ExitCode run_certificate_create(const CertificateRequest& request) {
  constexpr mode_t kPublic = 0644;
  constexpr mode_t kPrivate = 0600;
  if (const std::string why = why_not_writable(request); !why.empty()) { return refuse(why); }
  const bool has_ca = is_there(request.ca + ".pem") || is_there(request.ca + ".key");
  const std::expected<tls::Authority, std::string> ca = has_ca ? load_ca(request.ca) : tls::Authority("weir CA");
  if (!ca) { return refuse(ca.error()); }
  std::vector<PemFile> files;
  if (!has_ca) {
    files = {{request.ca + ".key", ca->key(), kPrivate}, {request.ca + ".pem", ca->certificate(), kPublic}};
  }
  const tls::KeyPair pair = ca->issue(request.names, {.ends_in = std::chrono::days(request.days)});
  files.push_back({request.out + ".key", pair.key, kPrivate, is_there(request.out + ".key")});
  // Members trust what stands in their own file. With the CA there, they accept each other during a renewal.
  files.push_back(
      {request.out + ".pem", pair.certificate + ca->certificate(), kPublic, is_there(request.out + ".pem")});
  if (const auto written = write_pem_files(files); !written) { return refuse(written.error()); }
  const std::string out = escape(request.out);
  const std::string signer = escape(request.ca);
  if (!has_ca) {
    print_data("created a CA: clients trust " + signer + ".pem; keep " + signer + ".key safe, for renewals\n");
  }
  print_data("created the certificate " + out + ".pem and its key " + out + ".key, signed by " + signer + ".pem\n");
  return ExitCode::ok;
}

std::string check_certificate_name(const std::string& name) {
  return tls::is_certificate_name(name) ? "" : "'" + escape(name) + "' is neither a host name nor an IP address";
}

}  // namespace

void add_certificates(CLI::App& parent, ExitCode& exit_code) {
  auto* create = parent.add_subcommand("create", "Write a certificate and its key, signed by a private CA");
  const auto request = std::make_shared<CertificateRequest>();
  create->add_option("NAME", request->names, "Host names and IP addresses; for --raft-tls-cert, the node's name first")
      ->required()
      ->check(check_certificate_name, "", "");
  create->add_option("--out", request->out, "Write OUT.pem and OUT.key; default: weir")->check(check_not_empty, "", "");
  create
      ->add_option("--ca-prefix", request->ca,
                   "Sign with PREFIX.pem and PREFIX.key, created if both are missing; default: ca")
      ->check(check_not_empty, "", "");
  create->add_option("--days", request->days, "How long it is valid, at most as long as the CA; default: 365")
      ->check(CLI::Range(1, kCertificateDaysMax));
  create->add_flag("--force", request->force, "Replace the certificate and its key, but never the CA");
  create->callback([request, &exit_code] { exit_code = run_certificate_create(*request); });
}

}  // namespace weir::cli
