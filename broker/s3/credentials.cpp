#include "broker/s3/credentials.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <map>
#include <system_error>
#include <utility>

#include "broker/s3/bucket_address.hpp"
#include "broker/s3/container_credentials.hpp"
#include "broker/s3/credential_process.hpp"
#include "broker/s3/key_renewal.hpp"
#include "broker/s3/web_identity.hpp"
#include "values/secret.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"

namespace weir::broker::s3 {
namespace {

/// Room for dozens of profiles with session tokens.
constexpr std::size_t kCredentialsBytesMax = std::size_t{64} << 10U;

using Profiles = std::map<std::string, Profile>;

/// A comment begins with `#` or `;`, at the start of the line or after a blank.
std::string_view without_comment(std::string_view line) {
  for (std::size_t i = 0; i < line.size(); ++i) {
    const bool is_mark = line[i] == '#' || line[i] == ';';
    if (is_mark && (i == 0 || line[i - 1] == ' ' || line[i - 1] == '\t')) { return line.substr(0, i); }
  }
  return line;
}

/// AWS's `config` file writes `[profile NAME]`, and quotes a name that has blanks.
std::string profile_name(std::string_view heading) {
  constexpr std::string_view kWord = "profile ";
  std::string_view name = values::trim(heading.substr(1, heading.find(']') - 1));
  if (name.starts_with(kWord)) { name = values::trim(name.substr(kWord.size())); }
  const bool is_quoted = name.size() >= 2 && name.front() == name.back() && (name[0] == '"' || name[0] == '\'');
  return std::string(is_quoted ? name.substr(1, name.size() - 2) : name);
}

/// Lines before the first heading count as `default`, and unknown lines are ignored.
std::expected<Profiles, std::string> profiles_in(std::string_view bytes) {
  const auto utf8 = values::as_utf8(bytes);
  if (!utf8) { return std::unexpected(utf8.error()); }
  std::string_view text = *utf8;
  Profiles profiles;
  std::string profile = "default";
  bool is_in_block = false;  // the indented lines after `dynamodb =` are that service's
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of("\r\n"), text.size());
    const std::string_view whole = text.substr(0, end);
    const std::string_view line = values::trim(without_comment(whole));
    text.remove_prefix(std::min(end + 1, text.size()));
    // Such a line would count as unknown, and the keys below a heading as those of the profile before.
    if (values::has_invisible(line)) {
      return std::unexpected("has an invisible character, such as a no-break space, at or after byte " +
                             std::to_string(whole.data() - bytes.data()) + "; remove it");
    }
    if (line.starts_with('[')) { profile = profiles.try_emplace(profile_name(line)).first->first; }
    const std::size_t equals = line.find('=');
    if (equals == std::string_view::npos) { continue; }
    const std::string name = values::lower(values::trim(line.substr(0, equals)));
    const std::string_view value = values::trim(line.substr(equals + 1));
    const bool is_nested = is_in_block && (whole.starts_with(' ') || whole.starts_with('\t'));
    is_in_block = is_nested || value.empty();
    if (name == "region" && !is_nested) { profiles[profile].region = value; }
    if (name == "endpoint_url" && !is_nested) { profiles[profile].endpoint_url = value; }
    if (name == "aws_access_key_id") { profiles[profile].credentials.key_id = value; }
    if (name == "aws_secret_access_key") { profiles[profile].credentials.secret = value; }
    if (name == "aws_session_token" || name == "aws_security_token") {
      profiles[profile].credentials.session_token = value;
    }
    if ((name == "role_arn" || name.starts_with("sso_")) && !value.empty()) { profiles[profile].unsupported = name; }
    // Its quotes and comments are the shell's.
    if (name == "credential_process" && !value.empty()) {
      profiles[profile].command = whole.substr(whole.find('=') + 1);
    }
  }
  return profiles;
}

std::expected<Profile, values::InputError> read_credentials(const std::string& file, const std::string& profile,
                                                            Sharing sharing) {
  const auto text = read_secret_file(file);
  if (!text) { return std::unexpected(text.error()); }
  auto found = parse_credentials(*text, profile, sharing);
  if (!found) { return std::unexpected(file + ": " + found.error()); }
  return found;
}

std::expected<Profile, values::InputError> credentials_in(const values::Environment& environment) {
  Credentials credentials{.key_id = aws_variable(environment, "AWS_ACCESS_KEY_ID"),
                          .secret = aws_variable(environment, "AWS_SECRET_ACCESS_KEY"),
                          .session_token = aws_variable(environment, "AWS_SESSION_TOKEN")};
  if (credentials.key_id.empty() || credentials.secret.empty()) {
    const bool has_config = credentials.key_id.empty() && !aws_variable(environment, kConfigFileVariable).empty();
    return std::unexpected(
        "bucket.url needs an access key; add --bucket-credentials-file FILE, or set both AWS_ACCESS_KEY_ID and "
        "AWS_SECRET_ACCESS_KEY" +
        std::string(has_config ? "; AWS_CONFIG_FILE names no file with a key in the selected profile" : ""));
  }
  if (!fits_headers(credentials)) {
    return std::unexpected("AWS_ACCESS_KEY_ID and AWS_SESSION_TOKEN must be ASCII without blanks or line breaks");
  }
  return Profile{.credentials = std::move(credentials)};
}

/// The variable that names the file to take the key from. The config file comes after the credentials file and a web
/// identity, and before a container's agent.
std::expected<std::string, values::InputError> choose_aws_file(const values::Environment& environment) {
  std::string shared = "AWS_SHARED_CREDENTIALS_FILE";
  const std::string file = aws_variable(environment, shared);
  if (file.empty() && !aws_variable(environment, kIdentityFileVariable).empty()) { return shared; }
  // A pipe can be read only once.
  if (std::error_code ignored; std::filesystem::is_fifo(file, ignored)) { return shared; }
  if (const auto first = aws_profile(environment, shared); !first || first->names_key()) { return shared; }
  const auto second = aws_profile(environment, kConfigFileVariable);
  if (!second) { return std::unexpected(second.error()); }
  return second->names_key() ? kConfigFileVariable : shared;
}

}  // namespace

bool fits_headers(const Credentials& credentials) {
  const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
  return std::ranges::all_of(credentials.key_id, is_visible) &&
         std::ranges::all_of(credentials.session_token, is_visible);
}

std::expected<std::string, values::InputError> read_secret_file(const std::string& file) {
  std::ifstream in(file, std::ios::binary);
  std::string text(kCredentialsBytesMax + 1, '\0');
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!in.is_open() || in.bad()) { return std::unexpected(values::unreadable_file(file, errno)); }
  text.resize(static_cast<std::size_t>(in.gcount()));
  if (text.size() > kCredentialsBytesMax) { return std::unexpected(file + " is larger than 64 KiB"); }
  return text;
}

std::expected<Profile, std::string> parse_credentials(std::string_view text, const std::string& profile,
                                                      Sharing sharing) {
  const auto read = profiles_in(text);
  if (!read) { return std::unexpected(read.error()); }
  const Profiles& profiles = *read;
  if (std::ranges::none_of(profiles, [](const auto& each) { return each.second.names_key(); })) {
    return std::unexpected("has no access key; write the lines aws_access_key_id = ID and aws_secret_access_key = KEY");
  }
  const std::string wanted = profile.empty() ? "default" : profile;
  const bool has_no_choice = profile.empty() && profiles.size() == 1 && sharing == Sharing::own;
  const auto found = has_no_choice ? profiles.begin() : profiles.find(wanted);
  if (found == profiles.end()) {
    return std::unexpected("has no access key in a profile " + values::quoted(wanted) + "; AWS_PROFILE selects one");
  }
  const std::string name = "the profile " + values::quoted(found->first);
  if (!found->second.unsupported.empty()) {
    return std::unexpected(
        name + " has " + found->second.unsupported +
        ", which weir does not follow; use credential_process, or AWS_ROLE_ARN with AWS_WEB_IDENTITY_TOKEN_FILE");
  }
  const Credentials& credentials = found->second.credentials;
  if (credentials == Credentials{} && !found->second.command.empty()) { return found->second; }
  if (credentials.key_id.empty()) { return std::unexpected(name + " has no aws_access_key_id"); }
  if (credentials.secret.empty()) { return std::unexpected(name + " has no aws_secret_access_key"); }
  for (const std::string& value : {credentials.key_id, credentials.secret, credentials.session_token}) {
    if (!values::trim_checked(value)) { return std::unexpected(name + " has quotes around its key; remove them"); }
  }
  if (!fits_headers(credentials)) {
    return std::unexpected(name + " must have only ASCII without blanks in aws_access_key_id and aws_session_token");
  }
  return Profile{.credentials = credentials};
}

std::expected<Profile, values::InputError> aws_profile(const values::Environment& environment,
                                                       const std::string& variable) {
  const std::string file = aws_variable(environment, variable);
  if (std::error_code ignored; !std::filesystem::is_regular_file(file, ignored)) { return Profile{}; }
  const auto text = read_secret_file(file);
  if (!text) { return std::unexpected(variable + ": " + text.error()); }
  auto profiles = profiles_in(*text);
  if (!profiles) { return std::unexpected(variable + ": " + file + ": " + profiles.error()); }
  const std::string name = aws_variable(environment, "AWS_PROFILE");
  return (*profiles)[name.empty() ? "default" : name];
}

CredentialSource::CredentialSource() = default;
CredentialSource::~CredentialSource() = default;

std::expected<std::unique_ptr<CredentialSource>, values::InputError> CredentialSource::open(
    const BucketSettings& settings, const values::Environment& environment, const RenewalReport& report) {
  if (const auto checked = check_aws_variables(environment); !checked) { return std::unexpected(checked.error()); }
  auto source = std::make_unique<CredentialSource>();
  std::string file = settings.credentials_file;
  std::string origin = "bucket.credentials_file";
  if (file.empty() && aws_variable(environment, "AWS_ACCESS_KEY_ID").empty()) {
    const auto variable = choose_aws_file(environment);
    if (!variable) { return std::unexpected(variable.error()); }
    origin = *variable;
    file = aws_variable(environment, origin);
    source->sharing_ = Sharing::shared;
    const bool has_identity = !aws_variable(environment, kIdentityFileVariable).empty();
    if (file.empty() && (has_identity || names_container_agent(environment))) {
      auto issuer = has_identity ? web_identity(settings, environment) : container_credentials(environment);
      if (!issuer) { return std::unexpected(issuer.error()); }
      source->renewal_ = std::make_unique<KeyRenewal>(*std::move(issuer), report);
      return source;
    }
  }
  source->profile_ = aws_variable(environment, "AWS_PROFILE");
  const auto profile =
      file.empty() ? credentials_in(environment) : read_credentials(file, source->profile_, source->sharing_);
  if (!profile) { return std::unexpected((file.empty() ? "" : origin + ": ") + profile.error()); }
  if (!profile->command.empty()) {
    source->renewal_ = std::make_unique<KeyRenewal>(
        [command = profile->command](const std::stop_token& stop) { return run_credential_process(command, stop); },
        report);
    return source;
  }
  source->credentials_ = profile->credentials;
  // A pipe can be read only once.
  if (std::error_code ignored; std::filesystem::is_regular_file(file, ignored)) { source->file_ = file; }
  return source;
}

Credentials CredentialSource::current() {
  if (renewal_) { return renewal_->current(); }
  const std::scoped_lock lock(mutex_);
  if (file_.empty()) { return credentials_; }
  auto read = read_credentials(file_, profile_, sharing_);
  // Whoever only rotates keys in the file must not be able to run commands in a broker.
  if (read && !read->command.empty()) { read = std::unexpected(file_ + ": credential_process needs a restart"); }
  complaint_ = read ? "" : read.error().text;
  if (read) { credentials_ = std::move(read->credentials); }
  return credentials_;
}

bool CredentialSource::replace(const Credentials& unusable, const outgoing::Timer& timer) {
  return renewal_ ? renewal_->replace(unusable, timer) : current() != unusable;
}

void CredentialSource::renew_soon() {
  if (renewal_) { renewal_->renew_soon(); }
}

std::string CredentialSource::complaint() const {
  if (renewal_) { return renewal_->complaint(); }
  const std::scoped_lock lock(mutex_);
  return complaint_;
}

}  // namespace weir::broker::s3
