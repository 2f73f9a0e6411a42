#include <expected>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "bench/command.hpp"
#include "broker/app/copy_commands.hpp"
#include "broker/app/serve_command.hpp"
#include "broker/config/config.hpp"
#include "broker/config/config_show.hpp"
#include "broker/config/member_credential.hpp"
#include "broker/process/process.hpp"
#include "broker/runtime/endpoint.hpp"
#include "broker/runtime/web_address.hpp"
#include "broker/s3/bucket_probe.hpp"
#include "broker/s3/s3_client.hpp"
#include "broker/service/certificates.hpp"
#include "clients/cli/cli.hpp"
#include "clients/dev/dev.hpp"

namespace {

using weir::cli::LocalBroker;

LocalBroker::Certificate examine(weir::broker::ReloadedCredential& credential, const std::string& file) {
  const auto read = credential.read();
  return {.file = file, .end_s = credential.end_s(), .fault = read ? credential.complaint() : read.error().text};
}

LocalBroker::Certificate examine_for_clients(const weir::broker::Config& config) {
  weir::broker::Certificates credential(config.certificate, nullptr);
  LocalBroker::Certificate found = examine(credential, config.certificate.certificate);
  const auto reached = weir::broker::parse_web_address(config.node.http_address);
  const bool is_known = reached && !weir::broker::is_wildcard(reached->endpoint);
  if (found.fault.empty() && is_known && !credential.is_for(reached->endpoint.host)) {
    found.fault = found.file + " is not for " + reached->endpoint.host +
                  ", where clients reach this broker; renew it with this address";
  }
  return found;
}

std::expected<std::string, std::string> try_bucket(const weir::broker::Config& config) {
  using weir::broker::BucketAccess;
  const auto bucket = weir::broker::open_bucket(config.bucket);
  if (!bucket) { return std::unexpected(bucket.error().text); }
  const BucketAccess access =
      config.node.packs.bucket.is_read_only ? BucketAccess::read_only : BucketAccess::read_write;
  const auto probed = weir::broker::probe_bucket(**bucket, access);
  return probed ? config.bucket.url + ": " + *probed : probed;
}

/// Secrets are in files, but the query of a URL may hold one.
std::string settings_to_share(weir::broker::LoadedConfig loaded) {
  for (auto& setting : loaded.settings) {
    if (setting.value.contains("://")) { setting.value = setting.value.substr(0, setting.value.find('?')); }
  }
  return weir::broker::settings_table(loaded);
}

/// For `weir doctor`, which knows nothing of the broker's settings.
std::expected<LocalBroker, std::string> local_broker(const std::string& config_file) {
  std::map<std::string, std::string, std::less<>> flags;
  if (!config_file.empty()) { flags.emplace("config", config_file); }
  const auto loaded = weir::broker::load_config(weir::broker::sources_of(std::move(flags)));
  if (!loaded) { return std::unexpected(loaded.error().text); }
  const weir::broker::Config& config = loaded->config;
  LocalBroker broker{.data = config.data,
                     .http = config.http.text(),
                     .raft = config.raft.text(),
                     .url = config.node.http_address,
                     .admin_token_file = config.tokens.admin_file,
                     .secrets = {},
                     .certificates = {}};
  broker.settings = settings_to_share(*loaded);
  const auto& clients = config.certificate;
  const auto& members = config.member_files;
  for (const std::string& file : {config.tokens.admin_file, config.tokens.jwt_secret_file, members.secret, members.key,
                                  clients.key, config.bucket.credentials_file}) {
    if (!file.empty()) { broker.secrets.push_back(file); }
  }
  if (!clients.certificate.empty()) { broker.certificates.push_back(examine_for_clients(config)); }
  if (!members.certificate.empty()) {
    weir::broker::MemberCredential credential(config, nullptr);
    broker.certificates.push_back(examine(credential, members.certificate));
  }
  if (!config.bucket.url.empty()) {
    broker.try_bucket = [config] { return try_bucket(config); };
  }
  return broker;
}

weir::cli::ExitCode give_up_pack(const weir::cli::LocalPack& pack) {
  using weir::broker::Recover;
  const Recover how = pack.is_confirmed ? Recover::go : Recover::look;
  return static_cast<weir::cli::ExitCode>(weir::broker::give_up_offline(pack.folder, pack.number, how));
}

}  // namespace

int main(int argc, char** argv) {
  weir::broker::forbid_core_dumps();
  weir::cli::DevOptions dev;
  const weir::cli::ServerCommands server{.add =
                                             [&dev](CLI::App& root, weir::cli::ExitCode& exit_code) {
                                               weir::broker::add_server_commands(root, [&exit_code](int code) {
                                                 exit_code = static_cast<weir::cli::ExitCode>(code);
                                               });
                                               weir::bench::add_bench(root, exit_code);
                                               weir::cli::add_dev(root, exit_code, dev);
                                             },
                                         .local_broker = local_broker,
                                         .give_up_pack = give_up_pack};
  return weir::cli::run(argc, argv, server);
}
