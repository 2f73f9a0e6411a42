// The settings of a broker. In order of priority they come from a flag, a WEIR_* variable, the TOML file, or the
// default (docs/configuration.md). Read at the start, and again on SIGHUP (running_settings.hpp); plain values after
// that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <initializer_list>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/node.hpp"
#include "broker/peers/peer_links.hpp"
#include "broker/runtime/endpoint.hpp"
#include "broker/runtime/log.hpp"
#include "broker/runtime/web_address.hpp"
#include "broker/s3/bucket_settings.hpp"
#include "broker/service/certificates.hpp"
#include "broker/service/thread/service_config.hpp"
#include "storage/lmdb_log_store.hpp"
#include "storage/scrub.hpp"
#include "tls/context.hpp"
#include "tls/member_proof.hpp"
#include "values/input_error.hpp"
#include "values/source.hpp"

namespace weir::broker {

/// What a node with other members does if its log is damaged.
enum class IfDamaged : std::uint8_t {
  rejoin = 1,  ///< it sets its data aside and re-syncs from the others (docs/design/log.md#damage)
  stop = 2,    ///< it stops, and an operator decides
};

/// Where an identity provider publishes its JWK Set.
struct KeyServer {
  std::string url;  ///< empty: there is none
  WebAddress address;
  std::string authority;  ///< of the URL, for the header Host
  std::string target;     ///< path and query
  std::string ca_file;
  tls::SharedContext trust;  ///< from ca_file; null: the CAs of this machine
  std::string proxy;         ///< as outgoing::read_proxy() takes it
  std::uint64_t refresh_ms = 300'000;

  /// Without the query, which may hold a secret.
  [[nodiscard]] std::string shown_url() const { return url.substr(0, url.find('?')); }
};
/// Checks the URL, and sets it with its parts. The error begins with "must".
[[nodiscard]] std::expected<void, std::string> set_key_server_url(KeyServer& server, std::string_view url);

/// The tokens that a node accepts besides those in the log.
struct TokenSettings {
  std::string admin_file;
  std::string jwt_secret_file;
  std::string jwt_keys_file;
  KeyServer key_server;
  JwtRules jwt;  ///< with the keys in those two files
};

/// Why a broker may listen beyond loopback without some of its own protection (protection.hpp).
struct Waivers {
  bool behind_proxy = false;  ///< something in front of the HTTP port encrypts
  bool insecure = false;
};

struct ScrubPace {
  std::uint64_t bytes_per_s = storage::Scrub::kBytesPerS;  ///< 0 = no scrub
  std::uint32_t pause_ms = 3'600'000;
};

struct Config {
  std::string data = "./weir-data";
  storage::Durability durability = storage::Durability::one_flush;
  std::uint64_t segment_bytes = 0;  ///< 0 = chosen to fit the disk (LmdbLogStore::segment_bytes_for)
  IfDamaged if_damaged = IfDamaged::rejoin;
  ScrubPace scrub;
  std::vector<Peer> peers;  ///< sorted by name; once loaded, this node is among them
  Endpoint http{"127.0.0.1", 7400};
  Endpoint raft{"127.0.0.1", 7401};
  std::optional<Endpoint> kafka;  ///< empty: there is no such port
  CertificateFiles certificate;   ///< for clients; without names, the HTTP port is not encrypted
  tls::MemberFiles member_files;
  ProofRule proof_rule = ProofRule::require;  ///< applies if there are member_files
  Waivers waivers;
  LogLevel log_level = LogLevel::info;
  LogFormat log_format = LogFormat::text;
  /// 0 = one less than there are processors, because the core strand needs one.
  std::uint32_t net_threads = 0;
  /// How long the node may spend on answering pending requests. `weir serve` must end within 10 s (FAULTS 78).
  std::uint32_t drain_timeout_ms = 4'000;
  /// The memory that this process may use, in bytes. Other limits follow from it unless they are set.
  std::uint64_t memory_max = 0;
  NodeConfig node;  ///< members and seeds are filled in by the app
  BucketSettings bucket;
  HttpLimits limits;
  std::vector<std::string> origins;
  TokenSettings tokens;
  std::optional<AdminToken> admin;   ///< what tokens.admin_file says
  std::vector<std::string> remarks;  ///< on settings that may not be as they were meant; logged at the start
};

/// `list`: the flag can be repeated, and its values are joined.
enum class SettingShape : std::uint8_t { value = 1, toggle = 2, list = 3 };

/// What people read about a setting in `weir serve --help` and in the reference. Values in backquotes can be entered
/// exactly as they are.
struct SettingText {
  std::string_view help;         ///< what it does; one or more sentences, without the last full stop
  std::string_view values = {};  ///< which values it accepts; empty = `Setting::range` says so
  std::string_view preset = {};  ///< the default, if it is not the same for every node
  std::string_view advice = {};  ///< when to change it, and what that costs; empty = no advice
};

/// One setting. Its key in the file is `key` and its flag is `--flag`; as a variable it has both names.
struct Setting {
  std::string_view section = {};
  std::string_view key;
  std::string_view flag;
  SettingShape shape = SettingShape::value;
  SettingText text;
  std::expected<void, values::InputError> (*set)(Config&, std::string_view text) = nullptr;
  std::string (*show)(const Config&) = nullptr;
  std::string (*range)() = nullptr;
};
/// The values that the setting accepts, in words.
[[nodiscard]] std::string values_text(const Setting& setting);
/// All settings, section by section, in the order of `weir config show`.
[[nodiscard]] std::span<const Setting> settings();
/// The settings that limit memory, requests and times. Their table is in config_limits.cpp.
[[nodiscard]] std::vector<Setting> limit_settings();
/// The settings of retention. Their table is in config_retention.cpp.
[[nodiscard]] std::vector<Setting> retention_settings();
/// The settings of packs. Their table is in config_packs.cpp.
[[nodiscard]] std::vector<Setting> pack_settings();
/// The settings of the bucket. Their table is in config_bucket.cpp.
[[nodiscard]] std::vector<Setting> bucket_settings();
/// The settings for encryption, and for what protects a broker. Their table is in config_encryption.cpp.
[[nodiscard]] std::vector<Setting> encryption_settings();
/// The settings for signed tokens. Their table is in config_jwt.cpp.
[[nodiscard]] std::vector<Setting> jwt_settings();
/// Checks them as a whole, once all are set.
[[nodiscard]] std::expected<void, std::string> complete_jwt(TokenSettings& tokens);
/// The variables of a setting: WEIR_ and its flag, then WEIR_ and its key, in upper case and with '_' for '-' and '.'.
/// An example is WEIR_HTTP and WEIR_HTTP_LISTEN.
[[nodiscard]] std::vector<std::string> environment_names(const Setting& setting);

/// The sources of settings.
struct ConfigSources {
  std::map<std::string, std::string, std::less<>> flags;  ///< by Setting::flag; also "config", which names the file
  values::Environment environment;
  std::vector<std::string> variables = {};  ///< names of all WEIR_* variables, for remarks
};

/// A setting in force, and its origin: `flag --http`, `environment WEIR_HTTP`, `file weir.toml` or `default`.
struct EffectiveSetting {
  std::string key;
  std::string value;
  std::string origin;
};
struct LoadedConfig {
  Config config;
  std::vector<EffectiveSetting> settings;
};

/// Reads, completes and checks the settings. The error is one line that names the setting, its origin and what to do.
[[nodiscard]] std::expected<LoadedConfig, values::InputError> load_config(const ConfigSources& sources);

/// Reads only the settings with these keys, for commands that work without a broker. It does not matter to them if
/// other settings are missing or wrong.
[[nodiscard]] std::expected<Config, values::InputError> load_settings(const ConfigSources& sources,
                                                                      std::initializer_list<std::string_view> keys);

/// Fills in the sizes that are `auto`, which are 0 until then, and those that follow from them. `segment_bytes` is what
/// suits the disk.
void fit_to_disk(Config& config, std::uint64_t segment_bytes);

/// Takes the environment of this process.
[[nodiscard]] ConfigSources sources_of(std::map<std::string, std::string, std::less<>> flags);

}  // namespace weir::broker
