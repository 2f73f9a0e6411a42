#include "clients/cli/doctor/doctor.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <filesystem>
#include <iterator>
#include <optional>

#include "clients/cli/base/read.hpp"
#include "clients/cli/base/token_file.hpp"
#include "clients/cli/doctor/bundle.hpp"
#include "clients/cli/doctor/doctor_machine.hpp"
#include "clients/cli/doctor/doctor_members.hpp"
#include "values/source.hpp"

namespace weir::cli {
namespace {

/// Where the packages put the settings.
constexpr const char* kServiceSettings = "/etc/weir/weir.toml";

void append(Findings& findings, Findings more) {
  findings.insert(findings.end(), std::make_move_iterator(more.begin()), std::make_move_iterator(more.end()));
}

/// The file with the settings of this machine's broker. Empty: none was found.
std::string settings_file(const DoctorOptions& options) {
  if (!options.config_file.empty()) { return options.config_file; }
  if (const auto named = values::process_environment("WEIR_CONFIG"); named && !named->empty()) { return *named; }
  std::error_code code;
  return std::filesystem::exists(kServiceSettings, code) ? kServiceSettings : "";
}

/// Empty if no broker belongs to this machine, or if its settings cannot be used.
std::optional<LocalBroker> find_broker(const std::string& file, const ServerCommands& server, Findings& findings) {
  if (!server.local_broker) { return std::nullopt; }
  auto broker = server.local_broker(file);
  if (!broker) {
    // A container may start its broker with flags that are not known here.
    findings.push_back({"settings", file.empty() ? Verdict::unknown : Verdict::care, broker.error()});
    return std::nullopt;
  }
  std::error_code code;
  if (file.empty() && !std::filesystem::exists(broker->data, code)) {
    findings.push_back({"settings", Verdict::unknown,
                        "this machine seems to have no broker; --config FILE names the settings of one"});
    return std::nullopt;
  }
  findings.push_back({"settings", Verdict::ok, file.empty() ? "from the environment, or the defaults" : file});
  return std::move(*broker);
}

/// How to ask the cluster. If no server is named, it is that of this machine, which also knows the token in its
/// admin_token_file. Nobody else is shown that token.
client::Result<client::ClientOptions> options_for(const std::optional<LocalBroker>& broker, Invocation invocation) {
  const std::string named = values::process_environment("WEIR_SERVER").value_or("");
  const bool is_local = broker && invocation.server.empty() && named.empty();
  if (is_local) { invocation.server = broker->url.contains("://") ? broker->url : "http://" + broker->url; }
  auto how = client_options(invocation);
  if (how && is_local && how->token.empty() && !broker->admin_token_file.empty()) {
    how->token = find_token(broker->admin_token_file).value_or("");
  }
  return how;
}

ExitCode run_doctor(const DoctorOptions& options, const Invocation& invocation, const ServerCommands& server) {
  Findings findings;
  const auto broker = find_broker(settings_file(options), server, findings);
  const auto how = options_for(broker, invocation);
  if (!how) { return report(how.error()); }
  if (broker) { append(findings, examine_machine(*broker)); }
  client::Client client(*how);
  const auto members = examine_members(client);
  if (members) {
    append(findings, judge_members(*members));
  } else {
    const std::string cure = members.error().needs_token() ? std::string(kNameAToken) : "name a member with --server";
    findings.push_back({"members", Verdict::care, members.error().text + "; " + cure});
  }
  if (invocation.output() == Format::table) {
    print_data(findings_table(findings));
  } else {
    print_json(findings_json(findings), "checks", invocation.output());
  }
  if (!options.bundle.empty()) {
    if (const auto written = write_bundle(options.bundle, findings, broker, *how); !written) {
      return refuse(written.error());
    }
    say("wrote " + escape(options.bundle) + "; it has names and addresses, but no secrets or payloads");
  }
  return exit_code_of(findings);
}

}  // namespace

void add_doctor(CLI::App& root, Invocation& invocation, DoctorOptions& options, const ServerCommands& server) {
  auto* doctor = root.add_subcommand("doctor", "Look for what will cause trouble, here and on all members");
  doctor->add_option("--config", options.config_file,
                     "The settings of this machine's broker. Default: WEIR_CONFIG, else /etc/weir/weir.toml");
  doctor->add_option("--bundle", options.bundle, "Also write what a bug report needs into this new file")
      ->check(check_not_empty, "", "");
  add_shared_options(*doctor, invocation);
  doctor->footer("Each line is ok or says what to do. Exit code 1: something needs care.");
  doctor->callback(
      [&options, &invocation, &server] { invocation.exit_code = run_doctor(options, invocation, server); });
}

}  // namespace weir::cli
