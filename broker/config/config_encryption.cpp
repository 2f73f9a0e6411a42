// The settings for encryption: certificates for clients, and how members prove that they belong to the cluster. The
// files themselves are read by the app, as some of them are read again while the broker runs.
#include <array>

#include "broker/config/config.hpp"
#include "broker/config/config_rows.hpp"
#include "broker/config/protection.hpp"
#include "values/secret.hpp"
#include "values/typed.hpp"

namespace weir::broker {
namespace {

using row::Parsed;

/// `--http-tls-key "$KEY"` without that variable must not turn encryption off.
Parsed set_file(std::string& field, std::string_view text) {
  if (text.empty()) { return std::unexpected("must name a file"); }
  field = std::string(text);
  return {};
}

Parsed set_proof_rule(Config& config, std::string_view text) {
  const std::string rule = values::word(text);
  if (rule != "accept" && rule != "require") {
    return std::unexpected("must be accept or require, not " + values::quoted(text));
  }
  config.proof_rule = rule == "accept" ? ProofRule::accept : ProofRule::require;
  return {};
}

[[nodiscard]] std::string show_proof_rule(const Config& config) {
  if (!has_proof(config)) { return {}; }
  return config.proof_rule == ProofRule::accept ? "accept" : "require";
}

/// A setting that names a file. kField is as in config_rows.hpp.
template <auto kField>
constexpr Setting file(std::string_view key, std::string_view flag, std::string_view help, std::string_view values,
                       std::string_view advice = {}) {
  return row::other(
      key, flag, {.help = help, .values = values, .preset = "none", .advice = advice},
      [](Config& config, std::string_view text) { return set_file(kField(config), text); },
      [](const Config& config) { return values::shown_file_name(kField(config)); });
}

constexpr std::array kEncryption = row::section(
    "Encryption",
    std::array{
        file<[](auto& c) -> auto& {
          return c.certificate.certificate;
        }>("http.tls_cert", "http-tls-cert",
           "File with the certificate that this node presents to clients. With it, the HTTP port speaks only HTTPS",
           "A PEM file with the certificate, followed by its intermediate certificates",
           "It must name every host and address under which clients reach this node. It is read again when it changes, "
           "and on SIGHUP."),
        file<[](auto& c) -> auto& { return c.certificate.key; }>(
            "http.tls_key", "http-tls-key", "File with the private key of `http.tls_cert`", "A PEM file",
            "Only the broker's user should be able to read it."),
        row::toggle<[](auto& c) -> auto& { return c.waivers.behind_proxy; }>(
            "http.behind_proxy", "behind-proxy", SettingShape::toggle,
            {.help = "A proxy in front of the HTTP port encrypts the connections of clients",
             .advice = "Only the proxy and members may reach the port. The proxy must send `X-Forwarded-Proto`. Set "
                       "`http.advertise` to the URL that clients use."}),
        file<[](auto& c) -> auto& { return c.member_files.secret; }>(
            "raft.secret_file", "raft-secret-file",
            "File with a secret that all members share. With it, they encrypt their connections and authenticate each "
            "other",
            "A file from `weir secret create`",
            "Use the same file on all members. It is read again on SIGHUP. With two lines, both secrets are valid, so "
            "that it can be exchanged member by member."),
        file<[](auto& c) -> auto& { return c.member_files.certificate; }>(
            "raft.tls_cert", "raft-tls-cert",
            "File with the certificate with which this node authenticates to members, instead of a shared secret",
            "A PEM file with a certificate for this node's name, with the usages serverAuth and clientAuth",
            "`raft.tls_key` and `raft.tls_ca` belong to it. All three are read again when they change, and on SIGHUP."),
        file<[](auto& c) -> auto& { return c.member_files.key; }>(
            "raft.tls_key", "raft-tls-key", "File with the private key of `raft.tls_cert`", "A PEM file"),
        file<[](auto& c) -> auto& { return c.member_files.authority; }>(
            "raft.tls_ca", "raft-tls-ca",
            "File with the certificate authority (CA) that signs the members' certificates", "A PEM file",
            "Use a CA that signs nothing else: whoever has a certificate from it with a member's name is that member."),
        row::other("raft.tls", "raft-tls",
                   {.help = "Whether members must authenticate",
                    .values = "`accept` or `require`",
                    .preset = "`require` once this node has a secret or a certificate for it",
                    .advice = "`accept` also admits members that do not authenticate. Use it while you give the secret "
                              "to a running cluster, node by node."},
                   set_proof_rule, show_proof_rule),
    });

}  // namespace

std::vector<Setting> encryption_settings() {
  return {kEncryption.begin(), kEncryption.end()};
}

}  // namespace weir::broker
