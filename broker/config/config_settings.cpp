// The table of all settings. To add a setting, add a row here, or in the config_*.cpp of its section.
// docs/configuration.md is made from it: weir config reference > docs/configuration.md
#include <algorithm>
#include <array>
#include <filesystem>
#include <utility>

#include "broker/config/admin_token.hpp"
#include "broker/config/config.hpp"
#include "broker/config/config_rows.hpp"
#include "broker/runtime/web_address.hpp"
#include "values/address.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

using row::Parsed;

[[nodiscard]] std::expected<std::uint64_t, std::string> size_of(std::string_view text) {
  return values::parse_size(text, values::kSizeMax);
}

/// A node listens on an address of this machine, not on a name, as a name may resolve to several addresses.
Parsed set_endpoint(Endpoint& field, std::string_view text) {
  auto endpoint = values::parse_address(text);
  if (!endpoint) { return std::unexpected(endpoint.error()); }
  if (endpoint->host == "localhost") { endpoint->host = "127.0.0.1"; }
  field = std::move(*endpoint);
  return {};
}

/// Parses an address that others dial.
[[nodiscard]] std::expected<Endpoint, std::string> parse_reachable(std::string_view text) {
  auto endpoint = values::parse_address(text);
  if (endpoint && endpoint->port == 0) {
    return std::unexpected("'" + std::string(text) + "': nobody can dial port 0");
  }
  return endpoint;
}

Parsed set_advertised(std::string& field, std::string_view text) {
  const auto endpoint = parse_reachable(text);
  if (!endpoint) { return std::unexpected(endpoint.error()); }
  field = endpoint->text();
  return {};
}

/// Keeps a scheme that is written down. Without one, it follows from the other settings.
Parsed set_advertised_http(std::string& field, std::string_view text) {
  const auto address = parse_web_address(text);
  if (!address) { return std::unexpected(address.error()); }
  if (address->endpoint.port == 0) { return std::unexpected(values::quoted(text) + ": nobody can dial port 0"); }
  field = text.contains("://") ? web_url(address->text()) : address->text();
  return {};
}

/// The limit in wire/raft.fbs. Names appear in frames, log entries and file names.
constexpr std::size_t kNameBytesMax = 32;
constexpr std::size_t kMembersMax = 64;
Parsed check_name(std::string_view name) {
  const bool allowed =
      std::ranges::all_of(name, [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-'; });
  if (!allowed || name.empty() || name.size() > kNameBytesMax) {
    return std::unexpected("a node's name is 1 to 32 of a-z, 0-9 and '-', not " + values::quoted(name));
  }
  return {};
}

Parsed set_node(Config& config, std::string_view text) {
  text = values::trim(text);
  if (auto checked = check_name(text); !checked) { return checked; }
  config.node.name = std::string(text);
  return {};
}

Parsed set_peers(Config& config, std::string_view text) {
  std::vector<Peer> peers;
  for (const std::string& item : values::split_list(text)) {
    const std::size_t equals = item.find('=');
    if (equals == std::string::npos) {
      return std::unexpected("'" + item + "' is not NAME=HOST:PORT; a list looks like n1=host1:7401,n2=host2:7401");
    }
    Peer peer{item.substr(0, equals), {}};
    if (auto checked = check_name(peer.name); !checked) {
      return std::unexpected("'" + item + "': " + checked.error());
    }
    auto endpoint = parse_reachable(std::string_view(item).substr(equals + 1));
    if (!endpoint) { return std::unexpected("'" + item + "': " + endpoint.error()); }
    peer.raft = std::move(*endpoint);
    peers.push_back(std::move(peer));
  }
  if (peers.size() > kMembersMax) {
    return std::unexpected("lists more than " + std::to_string(kMembersMax) + " members");
  }
  std::ranges::sort(peers, {}, &Peer::name);
  for (std::size_t i = 1; i < peers.size(); ++i) {
    if (peers[i].name == peers[i - 1].name) { return std::unexpected("'" + peers[i].name + "' is listed twice"); }
  }
  for (std::size_t i = 0; i < peers.size(); ++i) {
    for (std::size_t k = 0; k < i; ++k) {
      if (peers[i].raft != peers[k].raft) { continue; }
      return std::unexpected("'" + peers[k].name + "' and '" + peers[i].name + "' have the same address " +
                             peers[i].raft.text());
    }
  }
  config.peers = std::move(peers);
  return {};
}

[[nodiscard]] std::string show_peers(const Config& config) {
  std::string out;
  for (const Peer& peer : config.peers) { out += (out.empty() ? "" : ",") + peer.name + "=" + peer.raft.text(); }
  return out;
}

[[nodiscard]] std::string show_list(const std::vector<std::string>& list) {
  std::string out;
  for (const std::string& item : list) { out += (out.empty() ? "" : ",") + item; }
  return out;
}

/// Explains a path that means something else where it was copied from. Returns an empty text if there is nothing to
/// say.
[[nodiscard]] std::string_view path_advice(std::string_view text) {
  if (text == "~" || text.starts_with("~/") || text.starts_with('$')) {
    return "only a shell replaces ~ and variables, and only outside quotes";
  }
  if (text.contains("://")) { return "it is a URL"; }
  return text.contains('\\') ? "folders are separated by / here" : "";
}

/// A folder may have any name. But blanks around one usually come from a shell or an env file by mistake, and
/// a node that starts in the wrong folder starts empty.
Parsed set_folder(std::string& field, std::string_view text) {
  if (text.empty()) { return std::unexpected("must name a folder"); }
  std::error_code ignored;
  if (std::filesystem::exists(text, ignored)) {
    field = std::string(text);
    return {};
  }
  if (values::trim(text) != text) {
    return std::unexpected(values::quoted(text) + " has blanks around it, and there is no such folder; use " +
                           std::string(values::trim(text)));
  }
  if (const std::string_view advice = path_advice(text); !advice.empty()) {
    return std::unexpected("there is no folder " + values::quoted(text) + ": " + std::string(advice) +
                           "; write the whole path, such as /var/lib/weir");
  }
  field = std::string(text);
  return {};
}

Parsed set_origins(std::vector<std::string>& field, std::string_view text) {
  std::vector<std::string> origins;
  for (const std::string& item : values::split_list(text)) {
    auto origin = values::parse_origin(item);
    if (!origin) { return std::unexpected(std::move(origin.error())); }
    origins.push_back(std::move(*origin));
  }
  field = std::move(origins);
  return {};
}

Parsed set_hold_level(Config& config, std::string_view text) {
  std::uint16_t level = 0;
  const auto parsed = row::set_limit(level, text, [](std::string_view given) {
    return values::parse_count(given, static_cast<std::uint64_t>(wire::kLevelServed),
                               static_cast<std::uint64_t>(wire::kLevelKnown));
  });
  if (parsed) { config.node.level_max = wire::Level{level}; }
  return parsed;
}

Parsed set_ignored_clusters(Config& config, std::string_view text) {
  constexpr std::size_t kIdLetters = 12;
  const auto is_base32 = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '2' && c <= '7'); };
  std::vector<std::string> ids = values::split_list(text);
  for (const std::string& id : ids) {
    if (id.size() != kIdLetters || !std::ranges::all_of(id, is_base32)) {
      return std::unexpected(values::quoted(id) + " is no cluster id (12 of a-z and 2-7); copy it from the refusal");
    }
  }
  config.node.cluster.ignored = std::move(ids);
  return {};
}

Parsed set_durability(Config& config, std::string_view text) {
  const auto durability = storage::parse_durability(values::word(text));
  if (!durability) { return std::unexpected("must be two-flushes, one-flush or os, not " + values::quoted(text)); }
  config.durability = *durability;
  return {};
}

Parsed set_segment_bytes(Config& config, std::string_view text) {
  config.segment_bytes = 0;
  if (text == "auto") { return {}; }
  const auto bytes = values::parse_size(text, storage::LmdbLogStore::kSegmentBytesMax);
  if (bytes && *bytes < storage::LmdbLogStore::kSegmentBytesMin) {
    return std::unexpected("must be at least 256KiB, not " + values::quoted(text));
  }
  return row::assign(config.segment_bytes, bytes);
}

Parsed set_if_damaged(Config& config, std::string_view text) {
  const std::string word = values::word(text);
  if (word != "rejoin" && word != "stop") {
    return std::unexpected("must be rejoin or stop, not " + values::quoted(text));
  }
  config.if_damaged = word == "rejoin" ? IfDamaged::rejoin : IfDamaged::stop;
  return {};
}

/// Leaves 3 s for sessions and 1 s for the disk, so that a stop takes less than 10 s.
constexpr std::uint64_t kDrainTimeoutMsMax = 5'000;

constexpr std::array kCluster = row::section(
    "Node and cluster",
    std::array{
        row::other("node", "node",
                   {.help = "Name of this node",
                    .values = "1 to 32 characters of a-z, 0-9 and -",
                    .preset = "`n1`",
                    .advice = "Required as soon as `peers` lists more than one member. A data directory belongs to one "
                              "name; a start with another name is refused."},
                   set_node, [](const Config& c) { return c.node.name; }),
        row::other(
            "peers", "peers",
            {.help = "All members, this node included, each with the address at which the others reach it",
             .values = "A list such as `n1=host1:7401,n2=host2:7401`, up to 64 members",
             .preset = "this node alone",
             .advice = "An empty node uses the list to create a cluster or to join an existing one. After that the log "
                       "decides who is a member. Keep the list set: a node that was started alone cannot "
                       "replace damaged data from other members."},
            set_peers, show_peers),
        row::other(
            "cluster.hold_level", "hold-level",
            {.help = "Highest feature level that the cluster may reach while this node is a member",
             .values = "`off`, or a level from `9` on",
             .advice = "Set it on one upgraded member, before you upgrade the last one, to keep the way back to the "
                       "older release open. "
                       "Features of higher levels stay unavailable until you remove it."},
            set_hold_level,
            [](const Config& c) { return c.node.level_max == wire::Level{} ? "off" : to_string(c.node.level_max); }),
        row::other("cluster.ignore", "ignore-cluster",
                   {.help = "Ids of other clusters that do not make this node refuse writes while it is the only voter",
                    .values = "A list of ids, as the refusal names them",
                    .preset = "none",
                    .advice = "Set it only if [both clusters](guides/members.md#two-clusters) are meant to run. Their "
                              "histories can never be joined."},
                   set_ignored_clusters, [](const Config& c) { return show_list(c.node.cluster.ignored); }),
        row::toggle<[](auto& c) -> auto& { return c.node.topics_auto_create; }>(
            "topics.auto_create", "topics-auto-create", SettingShape::value,
            {.help = "Whether the first publish to a topic creates it",
             .advice = "Turn it off to catch misspelt topic names: such a publish then gets a 404."}),
        row::count<[](auto& c) -> auto& { return c.node.digest_every_entries; }>(
            "digest.every_entries", "digest-every-entries",
            {.help = "Number of log entries after which members compare their data",
             .advice = "Members with different values do not compare at all."}),
    });

constexpr std::array kAddresses = row::section(
    "Addresses",
    std::array{
        row::other(
            "http.listen", "http",
            {.help = "Address and port for clients",
             .values = "An address of this machine, such as `0.0.0.0:7400`; port 0 takes a free port",
             .advice = "Any address other than loopback needs what [protects a "
                       "broker](api.md#addresses-and-https), or `insecure`."},
            [](Config& c, std::string_view t) { return set_endpoint(c.http, t); },
            [](const Config& c) { return c.http.text(); }),
        row::other(
            "http.advertise", "advertise-http",
            {.help = "Address at which clients and other members reach this node's HTTP port",
             .values = "`HOST:7400`, with a name or an address; also a URL such as `https://HOST`",
             .preset = "`http.listen`",
             .advice = "Required for a cluster when `http.listen` is `0.0.0.0` or `[::]`. Behind a proxy, give the URL "
                       "that clients use."},
            [](Config& c, std::string_view t) { return set_advertised_http(c.node.http_address, t); },
            [](const Config& c) { return c.node.http_address; }),
        row::other(
            "kafka.listen", "kafka",
            {.help = "Address for Kafka clients",
             .values = "`HOST:9092`, with an address of this machine",
             .preset = "none",
             .advice = "Open it on all members. It uses the certificate and the tokens of the HTTP port."},
            [](Config& c, std::string_view t) { return set_endpoint(c.kafka.emplace(), t); },
            [](const Config& c) { return c.kafka ? c.kafka->text() : std::string(); }),
        row::other(
            "kafka.advertise", "advertise-kafka",
            {.help = "Address at which Kafka clients reach this node",
             .values = "`HOST:9092`, with a name or an address",
             .preset = "`kafka.listen`",
             .advice = "Required when `kafka.listen` is `0.0.0.0` or `[::]`. Clients dial each member by itself."},
            [](Config& c, std::string_view t) { return set_advertised(c.node.clients.kafka, t); },
            [](const Config& c) { return c.node.clients.kafka; }),
        row::count<[](auto& c) -> auto& { return c.limits.kafka_partitions; }, values::kPartitionsMax>(
            "kafka.partitions", "kafka-partitions",
            {.help = "Partitions of a topic that a Kafka client creates without naming a number",
             .advice = "This is Kafka's `num.partitions`. Other clients' topics "
                       "begin with one partition."}),
        row::other(
            "http.origins", "http-origins",
            {.help = "Origins of web pages that may use this broker, besides its own address. A broker without tokens "
                     "also takes their names in `Host`",
             .values = "A list such as `https://*.example.com,http://localhost:3000`, or `*` for any page",
             .preset = "none",
             .advice = "With `*`, every web page that a user of your network opens can read and write events."},
            [](Config& c, std::string_view t) { return set_origins(c.origins, t); },
            [](const Config& c) { return show_list(c.origins); }),
        row::toggle<[](auto& c) -> auto& { return c.limits.websocket_deflate; }>(
            "http.websocket_deflate", "websocket-deflate", SettingShape::value,
            {.help = "Compress the text messages of WebSockets (permessage-deflate) for clients that ask for it",
             .advice = "Turn it on for clients on slow networks. Each message is compressed for each of its readers, "
                       "and a connection that sends compressed messages takes about 50 KiB more memory."}),
        row::other(
            "raft.listen", "raft",
            {.help = "Address and port for the other members",
             .values = "An address of this machine, such as `0.0.0.0:7401`; port 0 takes a free port",
             .preset = "this node's address in `peers` if that is an IP address, otherwise `127.0.0.1:7401`"},
            [](Config& c, std::string_view t) { return set_endpoint(c.raft, t); },
            [](const Config& c) { return c.raft.text(); }),
        row::other(
            "raft.advertise", "advertise-raft",
            {.help = "Address at which the other members reach this node",
             .values = "`HOST:7401`, with a name or an address",
             .preset = "this node's address in `peers`"},
            [](Config& c, std::string_view t) { return set_advertised(c.node.raft_address, t); },
            [](const Config& c) { return c.node.raft_address; }),
        row::toggle<[](auto& c) -> auto& { return c.waivers.insecure; }>(
            "insecure", "insecure", SettingShape::toggle,
            {.help = "Listen on addresses other than loopback, although something is missing that protects the broker",
             .advice =
                 "The log and `/readyz` name what is missing. Without an admin, whoever reaches the HTTP port can read "
                 "and write everything; without encryption, they can read along; without authentication, whoever "
                 "reaches the Raft port can pose as a member. Use it only in a network that nobody else can reach."}),
    });

Parsed set_admin_token_file(Config& config, std::string_view text) {
  // `--admin-token-file "$FILE"` without that variable must not open the broker to everybody.
  if (text.empty()) { return std::unexpected("must name a file"); }
  config.tokens.admin_file = std::string(text);
  auto file = read_admin_token(config.tokens.admin_file);
  if (!file) { return std::unexpected(std::move(file.error())); }
  config.admin = std::move(file->token);
  if (!file->remark.empty()) { config.remarks.push_back(std::move(file->remark)); }
  return {};
}

constexpr std::array kAccess = row::section(
    "Access", std::array{row::other("admin_token_file", "admin-token-file",
                                    {.help = "File with the token of an admin. With it, everybody needs a token from "
                                             "the start",
                                     .values = "A file with one line: weir_NAME_SECRET, with at least 32 characters "
                                               "for the secret",
                                     .preset = "none",
                                     .advice = "Use the same file on all members. It is read again on SIGHUP. [Who may "
                                               "do what](api/access.md#rights) says how to create further tokens."},
                                    set_admin_token_file, [](const Config& c) { return c.tokens.admin_file; })});

constexpr std::array kDisks = row::section(
    "Disks",
    std::array{
        row::other(
            "data", "data",
            {.help = "Directory for this node's log. It is created if it does not exist",
             .values = "A directory",
             .advice = "Give every node a directory of its own."},
            [](Config& c, std::string_view t) { return set_folder(c.data, t); },
            [](const Config& c) { return c.data; }),
        row::other(
            "disk.durability", "durability",
            {.help = "How events are flushed to disk (fsync) before they are acknowledged",
             .values = "`one-flush`, `two-flushes`, or `os` for no flush",
             .advice = "`two-flushes` makes the same promise as `one-flush` and costs twice as many flushes. With "
                       "`os`, a power cut loses acknowledged events and can destroy the log."},
            set_durability, [](const Config& c) { return std::string(storage::to_string(c.durability)); }),
        row::other(
            "disk.segment_bytes", "segment-bytes",
            {.help = "Size of one log file",
             .values = "`auto`, or `256KiB` to `4GiB`",
             .advice = "`auto` is a 32nd of the disk, at most 256 MiB. Disk space is freed file by file, so "
                       "smaller files free it sooner; `64MiB` suits a node that retains little."},
            set_segment_bytes,
            [](const Config&
                   c) { return c.segment_bytes == 0 ? std::string("auto") : values::show_size(c.segment_bytes); }),
        row::other("disk.if_damaged", "if-damaged",
                   {.help = "What a node does when its data turns out to be damaged. With `rejoin` it sets the data "
                            "aside and re-syncs from the other members; with `stop` it stops",
                    .values = "`rejoin` or `stop`",
                    .advice = "Choose `stop` to look at the damage yourself. The cluster has one member less until you "
                              "act. With `stop`, a member also keeps its data when its disk has no room to follow."},
                   set_if_damaged,
                   [](const Config& c) { return std::string(c.if_damaged == IfDamaged::rejoin ? "rejoin" : "stop"); }),
        row::ms<[](auto& c) -> auto& { return c.node.disk_stall_timeout_ms; }>(
            "disk.stall_timeout_ms", "disk-stall-timeout-ms",
            {.help = "A leader steps down when a disk write takes this much longer than the last ones suggest",
             .advice =
                 "Raise it if your disk pauses regularly and slow writes are better for you than a change of leader."}),
        row::other(
            "disk.scrub_bytes_per_s", "scrub-bytes-per-s",
            {.help = "How many stored bytes are read again per second to find damage",
             .values = "`off`, or `64` to `1024GiB`",
             .advice = "Lower it if the reads disturb a slow disk. Damage is then found later; with `off` it is "
                       "found only when the data is read or the node starts."},
            [](Config& c, std::string_view t) { return row::set_limit(c.scrub.bytes_per_s, t, size_of); },
            [](const Config& c) { return row::show_limit(c.scrub.bytes_per_s, values::show_size); }),
        row::ms<[](auto& c) -> auto& { return c.scrub.pause_ms; }>(
            "disk.scrub_pause_ms", "scrub-pause-ms",
            {.help = "Pause after all stored data was read again, before the next pass"}),
    });

constexpr std::array kProcess = row::section(
    "Process", std::array{
                   row::count<[](auto& c) -> auto& { return c.net_threads; }, 256>(
                       "threads.net", "net-threads",
                       {.help = "Threads that serve HTTP and WebSocket",
                        .preset = "one less than the processors that affinity and cgroup limits allow, at least 1"}),
                   row::ms<[](auto& c) -> auto& { return c.drain_timeout_ms; }, kDrainTimeoutMsMax>(
                       "drain_timeout_ms", "drain-timeout-ms",
                       {.help = "How long a node that is stopping waits for pending requests"}),
                   row::other(
                       "log.level", "log-level",
                       {.help = "The least important messages that are logged",
                        .values = "`debug`, `info`, `warn`, `error` or `off`"},
                       [](Config& c, std::string_view t) { return row::choose(c.log_level, parse_log_level(t)); },
                       [](const Config& c) { return std::string(to_string(c.log_level)); }),
                   row::other(
                       "log.format", "log-format",
                       {.help = "Format of log lines on standard error", .values = "`text` (key=value) or `json`"},
                       [](Config& c, std::string_view t) { return row::choose(c.log_format, parse_log_format(t)); },
                       [](const Config& c) { return std::string(to_string(c.log_format)); }),
               });

}  // namespace

std::span<const Setting> settings() {
  static const std::vector<Setting> kAll = [] {
    std::vector<Setting> all;
    const std::vector<Setting> jwt = jwt_settings();
    const std::vector<Setting> encryption = encryption_settings();
    const std::vector<Setting> retention = retention_settings();
    const std::vector<Setting> packs = pack_settings();
    const std::vector<Setting> bucket = bucket_settings();
    for (const std::span<const Setting> part :
         {std::span<const Setting>(kCluster), std::span<const Setting>(kAddresses), std::span<const Setting>(kAccess),
          std::span<const Setting>(jwt), std::span<const Setting>(encryption), std::span<const Setting>(kDisks),
          std::span<const Setting>(retention), std::span<const Setting>(packs), std::span<const Setting>(bucket)}) {
      all.insert(all.end(), part.begin(), part.end());
    }
    const std::vector<Setting> limits = limit_settings();
    all.insert(all.end(), limits.begin(), limits.end());
    all.insert(all.end(), kProcess.begin(), kProcess.end());
    return all;
  }();
  return kAll;
}

std::string values_text(const Setting& setting) {
  return setting.text.values.empty() ? setting.range() : std::string(setting.text.values);
}

std::vector<std::string> environment_names(const Setting& setting) {
  const auto name_of = [](std::string_view text) {
    std::string name = "WEIR_";
    for (const char c : text) {
      name += c == '-' || c == '.' ? '_' : static_cast<char>(c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c);
    }
    return name;
  };
  std::vector<std::string> names{name_of(setting.flag)};
  if (std::string of_key = name_of(setting.key); of_key != names.front()) { names.push_back(std::move(of_key)); }
  return names;
}

}  // namespace weir::broker
