#include "clients/dev/credentials.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <ctime>
#include <fstream>
#include <string_view>
#include <system_error>

#include "clients/cli/base/text_format.hpp"
#include "clients/cli/base/token_file.hpp"
#include "tls/authority.hpp"
#include "values/base64.hpp"
#include "values/secret.hpp"
#include "values/time.hpp"

namespace weir::cli {
namespace {

namespace fs = std::filesystem;
using std::chrono::system_clock;
using Written = std::expected<void, std::string>;

constexpr std::chrono::hours kRenewBefore{24 * 30};
/// The first line of the authority's file, which readers of PEM skip: the day on which the certificates expire.
constexpr std::string_view kValidUntil = "Valid until ";

std::string day_of(system_clock::time_point time) {
  const std::time_t seconds = system_clock::to_time_t(time);
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 16> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d", &parts)};
}

fs::path certificate_of(const fs::path& folder, const std::string& node) {
  return folder / (node + ".pem");
}

fs::path key_of(const fs::path& folder, const std::string& node) {
  return folder / (node + ".key");
}

/// Whether there is a certificate for each node, and all are valid long enough.
bool has_certificates(const DevCredentials& files, const std::vector<DevNode>& nodes) {
  std::error_code ignored;  // a file that cannot be looked at counts as missing
  const bool all = std::ranges::all_of(nodes, [&](const DevNode& one) {
    return fs::exists(certificate_of(files.folder, one.node), ignored) &&
           fs::exists(key_of(files.folder, one.node), ignored);
  });
  std::ifstream authority(files.ca_file);
  std::string first_line;
  std::getline(authority, first_line);
  if (!all || !first_line.starts_with(kValidUntil)) { return false; }
  const auto end_ms = values::parse_time(std::string_view(first_line).substr(kValidUntil.size()));
  const auto needed = std::chrono::floor<std::chrono::milliseconds>(system_clock::now() + kRenewBefore);
  return end_ms && *end_ms > static_cast<std::uint64_t>(needed.time_since_epoch().count());
}

/// The authority's key is not kept, so nobody can sign anything later. Its certificate is removed first and written
/// last: if it is there, the set is complete.
Written issue_certificates(const DevCredentials& files, const std::vector<DevNode>& nodes) {
  std::error_code ignored;  // it is replaced at the end
  fs::remove(files.ca_file, ignored);
  const tls::Authority authority("weir dev");
  const tls::Validity validity;
  const std::string end = day_of(system_clock::now() + validity.ends_in);
  for (const DevNode& one : nodes) {
    const tls::KeyPair pair = authority.issue({"localhost", "127.0.0.1", "::1"}, validity);
    auto written = write_private_file(certificate_of(files.folder, one.node), pair.certificate);
    if (written) { written = write_private_file(key_of(files.folder, one.node), pair.key); }
    if (!written) { return written; }
  }
  return write_private_file(files.ca_file, std::string(kValidUntil) + end + "\n" + authority.certificate());
}

/// 32 random bytes as base64. The members read it; a token has another alphabet, as it must fit into a cookie.
Written write_secret(const std::string& path) {
  auto secret = values::random_secret();
  if (!secret) { return std::unexpected(std::move(secret.error())); }
  std::string text;
  values::append_base64(text, *values::decode_base64url(*secret));
  return write_private_file(path, text + "\n");
}

Written prepare_token(const DevCredentials& files) {
  std::error_code ignored;  // reading the file reports what is wrong
  if (!fs::exists(files.token_file, ignored)) {
    const auto secret = values::random_secret();
    if (!secret) { return std::unexpected(secret.error()); }
    auto written = write_private_file(files.token_file, values::token_text("admin", *secret) + "\n");
    if (!written) { return written; }
  }
  const auto token = find_token(files.token_file);
  if (!token) { return std::unexpected(token.error().text); }
  return write_private_file(files.header_file, "Authorization: Bearer " + *token + "\n");
}

Written open_folder_for_credentials(const fs::path& folder) {
  std::error_code error;
  fs::create_directories(folder.parent_path(), error);
  if (error) { return std::unexpected(folder.parent_path().string() + ": " + error.message()); }
  if (::mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST) {
    return std::unexpected(folder.string() + ": " + system_text(errno));
  }
  return check_private(folder, ::geteuid());
}

}  // namespace

std::vector<std::string> DevCredentials::serve_flags(const std::string& node) const {
  std::vector<std::string> flags;
  if (!ca_file.empty()) {
    flags.insert(flags.end(), {"--http-tls-cert", certificate_of(folder, node).string(), "--http-tls-key",
                               key_of(folder, node).string(), "--raft-secret-file", secret_file});
  }
  if (!token_file.empty()) { flags.insert(flags.end(), {"--admin-token-file", token_file}); }
  return flags;
}

std::string DevCredentials::commands(const std::string& url) const {
  std::string variables;
  std::string curl = "curl";
  if (!ca_file.empty()) {
    variables += " WEIR_CA=" + shell_word(ca_file);
    curl += " --cacert " + shell_word(ca_file);
  }
  if (!token_file.empty()) {
    variables += " WEIR_TOKEN_FILE=" + shell_word(token_file);
    curl += " -H " + shell_word("@" + header_file);
  }
  if (variables.empty()) { return {}; }
  return "in another terminal:\n  export" + variables + "\n  " + curl + " " + url +
         "/v1/events/demo/hello -d hello\n  weir pub demo/hello hello\n";
}

std::expected<DevCredentials, std::string> prepare_credentials(const DevFile& file, const DevOptions& options) {
  DevCredentials files{
      .folder = file.folder / "credentials", .ca_file = {}, .secret_file = {}, .token_file = {}, .header_file = {}};
  if (!options.tls && !options.tokens) { return files; }
  Written done = open_folder_for_credentials(files.folder);
  if (options.tls) {
    files.ca_file = files.folder / "ca.pem";
    files.secret_file = files.folder / "members.secret";
    if (done && !has_certificates(files, file.nodes)) { done = issue_certificates(files, file.nodes); }
    std::error_code ignored;  // a node reports what is wrong with the file
    if (done && !fs::exists(files.secret_file, ignored)) { done = write_secret(files.secret_file); }
  }
  if (options.tokens) {
    files.token_file = files.folder / "admin.token";
    files.header_file = files.folder / "curl.header";
    if (done) { done = prepare_token(files); }
  }
  if (!done) { return std::unexpected(std::move(done.error())); }
  return files;
}

}  // namespace weir::cli
