#include "clients/cli/cluster/health.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <chrono>
#include <memory>
#include <string>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/http.hpp"
#include "tls/context.hpp"

namespace weir::cli {
namespace {

/// Less than container engines usually allow a check, so that they get to show the reason.
constexpr std::chrono::seconds kHealthTimeout{2};

ExitCode run_health(const std::string& address) {
  auto endpoint = client::parse_endpoint(address);
  if (!endpoint) { return report(endpoint.error()); }
  const auto deadline = client::Clock::now() + kHealthTimeout;
  // The certificate is not verified: the request carries no credential, and a probe rarely uses a name that is in it.
  const client::Trust anybody(tls::bare_context());
  const auto probe = [&] {
    return client::HttpConnection(*endpoint, {}, anybody).exchange({.target = "/healthz"}, deadline);
  };
  // A port that speaks HTTPS responds to plain HTTP with 400. It is healthy only if it also completes a handshake.
  endpoint->is_tls = false;
  auto answer = probe();
  if (answer && answer->status == 400) {
    endpoint->is_tls = true;
    answer = probe();
  }
  if (!answer) {
    say("weir: " + escape(answer.error().text));
    return ExitCode::unreachable;
  }
  if (answer->status != 200) {
    return refuse(escape(endpoint->address()) + " answers /healthz with " + std::to_string(answer->status));
  }
  print_data("ok\n");
  return ExitCode::ok;
}

}  // namespace

void add_health(CLI::App& root, ExitCode& exit_code) {
  auto* verb = root.add_subcommand("health", "Check that one broker responds; needs no credentials");
  const auto address = std::make_shared<std::string>("127.0.0.1:7400");
  verb->add_option("ADDRESS", *address, "Where it listens for clients; default: 127.0.0.1:7400");
  verb->callback([address, &exit_code] { exit_code = run_health(*address); });
}

}  // namespace weir::cli
