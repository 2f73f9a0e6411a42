#include "broker/config/config.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <utility>

#include "broker/config/config_file.hpp"
#include "broker/config/protection.hpp"
#include "broker/config/shared_settings.hpp"
#include "broker/core/reading/read_pace.hpp"
#include "broker/process/process_memory.hpp"
#include "broker/process/processors.hpp"
#include "broker/runtime/web_address.hpp"
#include "broker/s3/bucket_address.hpp"
#include "values/quantity.hpp"
#include "values/typed.hpp"

namespace weir::broker {
namespace {

constexpr std::string_view kConfigVariable = "WEIR_CONFIG";
constexpr std::string_view kNodeName = "n1";

using Checked = std::expected<void, values::InputError>;

using GivenByKey = std::map<std::string, values::Given, std::less<>>;

[[nodiscard]] std::optional<std::string> flag_of(const ConfigSources& sources, std::string_view name) {
  const auto flag = sources.flags.find(name);
  return flag == sources.flags.end() ? std::nullopt : std::optional(flag->second);
}

/// People confuse names: they write that of the flag, or use the wrong dots.
[[nodiscard]] std::string unknown_key(const std::string& key) {
  const std::string error = "there is no setting " + values::quoted(key);
  const auto meant = std::ranges::find_if(
      settings(), [&key](const Setting& one) { return one.flag == key || values::word(one.key) == values::word(key); });
  return error +
         (meant == settings().end() ? "; weir config show lists them" : "; in a file it is " + std::string(meant->key));
}

std::expected<GivenByKey, values::InputError> read_file(const ConfigSources& sources) {
  GivenByKey given;
  const auto path = values::first_given({.flag = "config",
                                         .flag_value = flag_of(sources, "config"),
                                         .variables = {std::string(kConfigVariable)},
                                         .in_file = std::nullopt},
                                        sources.environment);
  if (!path) { return given; }
  auto file = read_config_file(path->value);
  if (!file) { return std::unexpected(file.error()); }
  for (FileSetting& setting : *file) {
    const std::string origin = "file " + path->value + " line " + std::to_string(setting.line);
    if (std::ranges::find(settings(), setting.key, &Setting::key) == settings().end()) {
      return std::unexpected(origin + ": " + unknown_key(setting.key));
    }
    given[setting.key] = {std::move(setting.value), origin};
  }
  return given;
}

[[nodiscard]] std::optional<values::Given> find_given(const Setting& setting, const ConfigSources& sources,
                                                      const GivenByKey& file) {
  const auto in_file = file.find(setting.key);
  return values::first_given({.flag = setting.flag,
                              .flag_value = flag_of(sources, setting.flag),
                              .variables = environment_names(setting),
                              .in_file = in_file == file.end() ? std::nullopt : std::optional(in_file->second)},
                             sources.environment);
}

/// Reports variables that look like settings but change nothing. They are never refused, because Kubernetes sets some
/// for every service that is called weir.
[[nodiscard]] std::vector<std::string> remarks_on(const ConfigSources& sources) {
  std::vector<std::string> known{
      std::string(kConfigVariable), "WEIR_SERVER", "WEIR_CA", "WEIR_TOKEN", "WEIR_TOKEN_FILE", "WEIR_PLAYGROUND",
      "WEIR_PLAYGROUND_CLOCK"};
  std::vector<std::string> remarks;
  for (const Setting& setting : settings()) {
    const std::vector<std::string> names = environment_names(setting);
    known.insert(known.end(), names.begin(), names.end());
    if (names.size() < 2 || !sources.environment) { continue; }
    const auto first = sources.environment(names[0]).value_or("");
    const auto second = sources.environment(names[1]).value_or("");
    if (first.empty() || second.empty() || first == second) { continue; }
    remarks.push_back(names[0] + " and " + names[1] + " are the same setting; " + names[0] + " wins");
  }
  std::string unknown;
  for (const std::string& name : sources.variables) {
    if (std::ranges::find(known, name) == known.end()) { unknown += (unknown.empty() ? "" : ", ") + name; }
  }
  if (!unknown.empty()) {
    remarks.push_back("no settings, though their names begin with WEIR_: " + unknown +
                      "; weir serve --help lists them");
  }
  return remarks;
}

/// How many quarters of the available memory are the default of limits.memory. The rest is for other programs, and for
/// the kernel, which keeps this process's sockets and files in memory.
constexpr std::uint64_t kMemoryQuarters = 3;

/// The memory for a connection that waits, with a subscription or a request under way.
constexpr std::uint64_t kConnectionBytes = std::uint64_t{32} << 10U;

/// What the hard limit of open files leaves for clients. Never below the usual default: the start warns of such a
/// limit.
std::size_t connections_by_descriptors() {
  constexpr rlim_t kOtherDescriptors = 2048;
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) { limit.rlim_max = 0; }
  return std::max<std::size_t>(HttpLimits{}.connections_max,
                               limit.rlim_max - std::min(limit.rlim_max, kOtherDescriptors));
}
/// The memory for a request that waits for the log, besides its bytes.
constexpr std::uint64_t kPendingBytes = 1024;

/// More packs at a time would wait for the one thread that writes them.
constexpr std::uint64_t kPackBuildsMax = 4;

/// How many log files stay unpacked on a small disk. That is an eighth of it, and the backlog may take about half.
constexpr std::uint64_t kUnpackedSegments = 4;

/// A part of limits.memory, in whole MiB.
[[nodiscard]] std::size_t part_of(std::uint64_t memory, std::uint64_t divisor, std::size_t least, std::size_t most) {
  constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;
  return std::clamp<std::size_t>(memory / divisor / kMiB * kMiB, least, most);
}

/// Fills in what follows from other settings. Only settings that were not given are changed; `origins` tells which
/// were.
class Completion {
 public:
  Completion(Config& config, std::map<std::string, std::string, std::less<>>& origins)
      : config_(config), origins_(origins) {}

  Checked run() {
    if (config_.peers.empty()) {
      single();
    } else if (auto checked = member(); !checked) {
      return checked;
    }
    if (is_default("http.advertise")) {
      config_.node.http_address = config_.http.text();
      origins_["http.advertise"] = "default (http.listen)";
    }
    choose_scheme();
    if (config_.kafka && is_default("kafka.advertise")) {
      config_.node.clients.kafka = config_.kafka->text();
      origins_["kafka.advertise"] = "default (kafka.listen)";
    }
    if (!is_default("raft.tls") && !has_proof(config_)) {
      return std::unexpected(
          "raft.tls says how strictly members must prove that they belong to the cluster, but this node has no proof "
          "itself; add --raft-secret-file FILE");
    }
    share_memory();
    share_processors();
    if (is_default("pack.log_bytes")) { config_.node.packs.log_bytes = 0; }
    config_.limits.retention = config_.node.retention;
    config_.limits.tombstones_ms = config_.node.packs.tombstones_ms;
    if (config_.net_threads == 0) { config_.net_threads = threads_beside_core(); }
    for (const Peer& peer : config_.peers) {
      config_.node.members.push_back(peer.name);
      config_.node.cluster.peer_addresses[peer.name] = peer.raft.text();
    }
    return {};
  }

 private:
  [[nodiscard]] bool is_default(const std::string& key) const { return origins_.at(key) == "default"; }

  /// The cluster shows the addresses of encrypted ports with `https://`, and others without a scheme.
  void choose_scheme() {
    std::string& address = config_.node.http_address;
    constexpr std::string_view kPlain = "http://";
    if (address.starts_with(kPlain)) {
      address.erase(0, kPlain.size());
    } else if (!config_.certificate.certificate.empty() && !address.contains("://")) {
      address.insert(0, "https://");
    }
  }

  /// Divides limits.memory among the other limits. This matters for small brokers. A large one gains nothing from more
  /// than the settings' own defaults, except for what is queued for clients.
  void share_memory() {
    if (config_.memory_max == 0) {
      config_.memory_max =
          part_of(memory_allowed() / 4 * kMemoryQuarters, 1, std::size_t{128} << 20U, values::kSizeMax);
    }
    const std::uint64_t memory = config_.memory_max;
    const auto follow = [this]<class T>(const char* key, T& field, std::size_t value) {
      if (!is_default(key)) { return; }
      field = static_cast<T>(value);
      origins_[key] = "default (limits.memory)";
    };
    NodeConfig& node = config_.node;
    HttpLimits& limits = config_.limits;
    follow("limits.bodies_bytes", limits.bodies_bytes_max, part_of(memory, 4, 0, std::size_t{1} << 30U));
    follow("limits.connections", limits.connections_max,
           std::min<std::size_t>(connections_by_descriptors(), memory / 4 / kConnectionBytes));
    follow("limits.pending_bytes", node.pending.bytes_max,
           part_of(memory, 16, 2 * wire::kBatchBytesMax, PendingLimits{}.bytes_max));
    follow("limits.pending_requests", node.pending.requests_max,
           std::min<std::size_t>(node.pending.requests_max, memory / 16 / kPendingBytes));
    follow("limits.entry_cache_bytes", node.entry_cache_bytes, part_of(memory, 16, 0, node.entry_cache_bytes));
    follow("dedup.memory_bytes", node.checkpoints.ids_bytes, part_of(memory, 8, 0, node.checkpoints.ids_bytes));
    follow("pack.cache_bytes", node.packs.cache_bytes, part_of(memory, 8, 0, node.packs.cache_bytes));
    follow("bucket.cache_bytes", node.packs.bucket.cache_bytes, part_of(memory, 8, 0, node.packs.bucket.cache_bytes));
    follow("compact.key_bytes", node.packs.key_bytes, part_of(memory, 8, 0, node.packs.key_bytes));
    node.packs.builds = std::clamp<std::uint64_t>(memory / 8 / PackLimits{}.pack_bytes, 1, kPackBuildsMax);
    node.packs.pack_bytes = part_of(memory, 16, 0, node.packs.pack_bytes);
  }

  void share_processors() {
    // One pack is being written, while a draft is made on each processor.
    PackLimits& packs = config_.node.packs;
    packs.threads = std::min<std::size_t>(packs.builds, processors_allowed());
    packs.builds = std::min(packs.builds, packs.threads + 1);
    if (!is_default("limits.old_reads_bytes_per_s")) { return; }
    packs.old_reads_bytes_per_s = old_reads_bytes_per_s_for(processors_allowed());
  }

  void single() {
    if (is_default("raft.advertise")) {
      config_.node.raft_address = config_.raft.text();
      origins_["raft.advertise"] = "default (raft.listen)";
    }
    const auto advertised = values::parse_address(config_.node.raft_address);
    config_.peers = {Peer{config_.node.name, advertised.value_or(config_.raft)}};
    origins_["peers"] = "default (a single node)";
  }

  Checked member() {
    if (is_default("node") && config_.peers.size() > 1) {
      return std::unexpected("peers lists " + std::to_string(config_.peers.size()) +
                             " members; say which of them this node is, such as --node " + config_.peers.front().name);
    }
    const auto own = std::ranges::find(config_.peers, config_.node.name, &Peer::name);
    if (own == config_.peers.end()) {
      return std::unexpected("this node's name '" + config_.node.name +
                             "' is not in peers; every member lists all members, itself among them");
    }
    if (is_default("raft.advertise")) {
      config_.node.raft_address = own->raft.text();
      origins_["raft.advertise"] = "default (peers)";
    }
    if (is_default("raft.listen") && is_address(own->raft)) {
      config_.raft = own->raft;
      origins_["raft.listen"] = "default (peers)";
    }
    return {};
  }

  Config& config_;
  std::map<std::string, std::string, std::less<>>& origins_;
};

Checked check_listen(std::string_view key, std::string_view flag, const Endpoint& endpoint) {
  if (is_address(endpoint)) { return {}; }
  return std::unexpected(std::string(key) + " '" + endpoint.text() +
                         "' must be an address of this machine, such as 0.0.0.0:" + std::to_string(endpoint.port) +
                         "; the address that others dial is --advertise-" + std::string(flag));
}

/// Unlike those of HTTP, Kafka's clients dial the advertised address even of a single node.
Checked check_kafka(const Config& config) {
  const auto advertised = values::parse_address(config.node.clients.kafka);
  if (!config.kafka) {
    if (!advertised) { return {}; }
    return std::unexpected("kafka.advertise needs the port itself; add --kafka HOST:PORT");
  }
  if (config.kafka->port == 0 || *config.kafka == config.http || *config.kafka == config.raft) {
    return std::unexpected("kafka.listen " + config.kafka->text() + " needs a port of its own, such as 9092");
  }
  if (!advertised || is_wildcard(*advertised)) {
    return std::unexpected(config.node.clients.kafka +
                           " is not an address that Kafka clients can dial; add --advertise-kafka HOST:PORT");
  }
  return check_listen("kafka.listen", "kafka", *config.kafka);
}

Checked check_reachable(const Config& config) {
  if (config.peers.size() < 2) { return {}; }
  const auto for_clients = parse_web_address(config.node.http_address);
  if (for_clients && is_wildcard(for_clients->endpoint)) {
    return std::unexpected("http.listen " + config.http.text() +
                           " is not an address that others can dial; add --advertise-http HOST:PORT");
  }
  const auto raft = values::parse_address(config.node.raft_address);
  if (raft && is_wildcard(*raft)) {
    return std::unexpected("raft.advertise " + config.node.raft_address +
                           " is not an address that others can dial; add --advertise-raft HOST:PORT");
  }
  return {};
}

/// Broadcast time << election timeout: a leader gets at least two heartbeats through before another member stands for
/// election.
Checked check_timing(const NodeConfig& node) {
  const auto relation = [](std::string_view a, std::uint32_t a_ms, std::string_view rule, std::string_view b,
                           std::uint32_t b_ms) {
    return std::unexpected("raft." + std::string(a) + " (" + std::to_string(a_ms) + ") must be " + std::string(rule) +
                           " raft." + std::string(b) + " (" + std::to_string(b_ms) + ")");
  };
  if (node.tick_ms > node.heartbeat_ms) {
    return relation("tick_ms", node.tick_ms, "at most", "heartbeat_ms", node.heartbeat_ms);
  }
  if (node.heartbeat_ms * 2 > node.election_timeout_min_ms) {
    return relation("heartbeat_ms", node.heartbeat_ms, "at most half of", "election_timeout_min_ms",
                    node.election_timeout_min_ms);
  }
  if (node.election_timeout_min_ms + node.tick_ms > node.election_timeout_max_ms) {
    return relation("election_timeout_max_ms", node.election_timeout_max_ms, "at least one tick above",
                    "election_timeout_min_ms", node.election_timeout_min_ms);
  }
  return {};
}

Checked check_bucket(const BucketSettings& bucket, const values::Environment& environment) {
  if (bucket.url.empty()) { return {}; }
  const auto address = s3::locate_bucket(bucket, environment);
  return address ? Checked() : std::unexpected(address.error());
}

Checked check(const Config& config) {
  if (auto checked = check_listen("http.listen", "http", config.http); !checked) { return checked; }
  if (auto checked = check_listen("raft.listen", "raft", config.raft); !checked) { return checked; }
  if (auto checked = check_files(config); !checked) { return checked; }
  if (auto checked = check_protection(config); !checked) { return checked; }
  if (config.http == config.raft && config.http.port != 0) {
    return std::unexpected("http.listen and raft.listen are both " + config.http.text() + "; give them two ports");
  }
  if (auto checked = check_kafka(config); !checked) { return checked; }
  if (auto checked = check_reachable(config); !checked) { return checked; }
  return check_timing(config.node);
}

/// Many settings are free text, or lists of it, so quotes that an env file has kept would silently be a part of them.
/// A file or a directory that exists may have any name.
Checked check_plain(const std::string& value) {
  std::vector<std::string> texts = values::split_list(value);
  texts.push_back(value);
  for (const std::string& text : texts) {
    const auto plain = values::trim_checked(text);
    std::error_code unknown;
    if (!plain && !std::filesystem::exists(value, unknown)) { return std::unexpected(plain.error()); }
  }
  return {};
}

/// Sets the setting if it was given, and returns its origin.
std::expected<std::optional<std::string>, values::InputError> take(const Setting& setting, const ConfigSources& sources,
                                                                   const GivenByKey& file, Config& config) {
  const auto given = find_given(setting, sources, file);
  if (!given) { return std::nullopt; }
  Checked set = check_plain(given->value);
  if (set) { set = setting.set(config, given->value); }
  if (!set) { return std::unexpected(std::string(setting.key) + " (" + given->origin + "): " + set.error()); }
  return given->origin;
}

}  // namespace

std::expected<LoadedConfig, values::InputError> load_config(const ConfigSources& sources) {
  const auto file = read_file(sources);
  if (!file) { return std::unexpected(file.error()); }
  LoadedConfig loaded;
  loaded.config.node.name = kNodeName;
  std::map<std::string, std::string, std::less<>> origins;
  for (const Setting& setting : settings()) {
    const auto origin = take(setting, sources, *file, loaded.config);
    if (!origin) { return std::unexpected(origin.error()); }
    origins[std::string(setting.key)] = origin->value_or("default");
  }
  if (auto completed = Completion(loaded.config, origins).run(); !completed) {
    return std::unexpected(completed.error());
  }
  if (auto completed = complete_jwt(loaded.config.tokens); !completed) { return std::unexpected(completed.error()); }
  if (auto checked = check(loaded.config); !checked) { return std::unexpected(checked.error()); }
  if (auto checked = check_bucket(loaded.config.bucket, sources.environment); !checked) {
    return std::unexpected(checked.error());
  }
  for (std::string& remark : remarks_on(sources)) { loaded.config.remarks.push_back(std::move(remark)); }
  if (std::string remark = tls::remark_on(loaded.config.member_files); !remark.empty()) {
    loaded.config.remarks.push_back(std::move(remark));
  }
  for (const Setting& setting : settings()) {
    const std::string key(setting.key);
    loaded.settings.push_back({key, setting.show(loaded.config), origins.at(key)});
  }
  loaded.config.node.cluster.shared = shared_settings_of(loaded.settings);
  return loaded;
}

std::expected<Config, values::InputError> load_settings(const ConfigSources& sources,
                                                        std::initializer_list<std::string_view> keys) {
  const auto file = read_file(sources);
  if (!file) { return std::unexpected(file.error()); }
  Config config;
  config.node.name = kNodeName;
  for (const std::string_view key : keys) {
    const auto taken = take(*std::ranges::find(settings(), key, &Setting::key), sources, *file, config);
    if (!taken) { return std::unexpected(taken.error()); }
  }
  return config;
}

void fit_to_disk(Config& config, std::uint64_t segment_bytes) {
  PackLimits& packs = config.node.packs;
  if (packs.log_bytes == 0) {
    packs.log_bytes = PackLimits{}.log_bytes;
    if (config.segment_bytes == 0) { packs.log_bytes = std::min(packs.log_bytes, kUnpackedSegments * segment_bytes); }
  }
  if (config.segment_bytes == 0) { config.segment_bytes = segment_bytes; }
  packs.segment_bytes = config.segment_bytes;
  packs.pack_bytes = std::min(packs.pack_bytes, config.segment_bytes);
}

ConfigSources sources_of(std::map<std::string, std::string, std::less<>> flags) {
  return {.flags = std::move(flags),
          .environment = values::process_environment,
          .variables = values::process_variables("WEIR_")};
}

}  // namespace weir::broker
