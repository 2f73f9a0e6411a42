#include "broker/config/config_reference.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include "broker/config/running_settings.hpp"
#include "broker/config/shared_settings.hpp"
#include "raft/check.hpp"
#include "values/quantity.hpp"
#include "values/typed.hpp"

namespace weir::broker {
namespace {

constexpr std::string_view kIntroduction = R"(# Configuration

This page lists all settings of `weir serve`; `weir config reference` prints it. Most clusters need only the main ones.
Leave those that are marked *Tuning* at their defaults unless you have a reason.

## Main settings

| settings | purpose |
|---|---|
)";

constexpr std::string_view kHowToSet = R"(
## How settings are given

A setting is a flag, an environment variable, or a line in the TOML file that `--config` or `WEIR_CONFIG` names, [as in
this example](operating.md#start-three-brokers). The flag wins, then the environment, then the file. In the file,
`listen` below `[http]` is the same as `http.listen`, and an unknown key is an error. An unknown `WEIR_` variable is
only logged, and an empty one counts as not set. Files are UTF-8. Quotes around a variable or a secret are an error.

`weir config show` takes the same flags as `weir serve`, and prints every value in force with its origin.

On SIGHUP (`systemctl reload weir`), the broker rereads its settings, certificates and secrets. Settings that are marked
*SIGHUP reloads it* take effect; the log names other changed ones, which need a restart. An error changes nothing.

Members compare the settings that are marked *Members must agree*. `/readyz`, `weir doctor` and the log name a
difference; `#` and a number stand for a value that is not shown.

## How values are written

| value | examples |
|---|---|
| size | `65536`, `64KiB`, `1.5 GiB`; `1GB` is 1,000,000,000 bytes and `1GiB` is 1,073,741,824 |
| time | `250ms`, `30s`, `90 min`, `1h30m`, `7 days`, `1w`; a setting that ends in `_ms` also takes a plain number |
| address | `host:7400`, `[::1]:7400`, `http://host:7400/` |
| list | values separated by commas, blanks or line breaks; in the file also an array |
| yes or no | `true`, `yes`, `on`, `1` and `false`, `no`, `off`, `0`; a flag such as `--insecure` needs no value |

Requests and the other `weir` commands read sizes, times and addresses in the same way.
)";

struct MainSetting {
  std::string_view key;
  std::string_view purpose;
  std::string_view companions = {};  ///< keys that complete it, separated by blanks
};

/// What people need to set a cluster up. A setting that stands nowhere in this table is marked as tuning.
constexpr auto kMainSettings = std::to_array<MainSetting>({
    {"node", "this node's name"},
    {"peers", "the members of the cluster"},
    {"data", "the data directory"},
    {"http.listen", "the address for clients", "http.advertise"},
    {"raft.listen", "the address for other members", "raft.advertise"},
    {"kafka.listen", "the address for Kafka clients", "kafka.advertise kafka.partitions"},
    {"http.origins", "web pages that may use the broker (CORS)"},
    {"admin_token_file", "the first admin's token", "insecure"},
    {"http.tls_cert", "TLS for clients", "http.tls_key"},
    {"http.behind_proxy", "a proxy in front encrypts"},
    {"raft.secret_file", "authentication and TLS between members", "raft.tls_cert raft.tls_key raft.tls_ca raft.tls"},
    {"jwt.secret_file", "sign-in with JWTs of your application", "jwt.keys_file"},
    {"jwt.issuer", "sign-in with an identity provider",
     "jwt.audience jwt.require jwt.keys_url jwt.keys_ca jwt.keys_proxy"},
    {"jwt.allow", "the rights of signed-in users", "jwt.allow_max"},
    {"jwt.rate", "how fast each of them may publish", "jwt.burst jwt.byte_rate"},
    {"topics.auto_create", "whether the first event creates its topic"},
    {"retention.age", "which events are kept", "retention.bytes retention.count"},
    {"pack.erase_within", "when deleted events have left all disks"},
    {"bucket.url", "tiered storage in S3",
     "bucket.addressing bucket.region bucket.credentials_file bucket.ca bucket.proxy bucket.encryption "
     "bucket.kms_key bucket.allow_http bucket.read_only"},
    {"bucket.keep_local", "how long events in the bucket also stay on disk"},
    {"limits.memory", "the memory of the process"},
    {"limits.connections", "the number of clients' connections"},
    {"cluster.hold_level", "the way back during an upgrade"},
    {"log.level", "what the broker logs", "log.format"},
});

constexpr std::string_view kOnSignal = "SIGHUP reloads it.";
constexpr std::string_view kMustBeEqual = "Members must agree.";

[[nodiscard]] std::string code(std::string_view text) {
  return '`' + std::string(text) + '`';
}

/// Breaks the text into lines of the same width as in the other documents.
[[nodiscard]] std::string paragraph(std::string_view text) {
  constexpr std::size_t kWidth = 120;
  std::string out;
  while (text.size() > kWidth) {
    const std::size_t end = text.rfind(' ', kWidth);
    out += std::string(text.substr(0, end)) + '\n';
    text.remove_prefix(end + 1);
  }
  return out + std::string(text) + '\n';
}

[[nodiscard]] std::string preset_text(const Setting& setting) {
  if (!setting.text.preset.empty()) { return std::string(setting.text.preset); }
  const std::string value = setting.show(Config{});
  return code(setting.key.ends_with("_ms") ? values::show_age(std::stoull(value)) : value);
}

[[nodiscard]] bool is_tuning(const Setting& setting) {
  return std::ranges::none_of(kMainSettings, [&setting](const MainSetting& row) {
    return row.key == setting.key || std::ranges::count(values::split_list(row.companions), setting.key) > 0;
  });
}

/// The anchor of a heading has no dots.
[[nodiscard]] std::string link_to_setting(std::string_view key) {
  std::string anchor(key);
  std::erase(anchor, '.');
  return '[' + code(key) + "](#" + anchor + ')';
}

void add_main_setting(std::string& out, const MainSetting& row) {
  WEIR_CHECK(std::ranges::find(settings(), row.key, &Setting::key) != settings().end());
  out += "| " + link_to_setting(row.key);
  for (const std::string& key : values::split_list(row.companions)) { out += ", " + link_to_setting(key); }
  out += " | " + std::string(row.purpose) + " |\n";
}

/// packaging/facts.py reads these paragraphs, for the manual page and the package's file of settings.
void add_setting(std::string& out, const Setting& setting) {
  const SettingText& text = setting.text;
  std::string names = code("--" + std::string(setting.flag));
  for (const std::string& name : environment_names(setting)) { names += ", " + code(name); }
  out += "\n### " + code(setting.key) + "\n\n";
  out += paragraph((is_tuning(setting) ? "Tuning: " : "") + std::string(text.help) + '.') + '\n';
  out += paragraph(names + ". Default: " + preset_text(setting) + ". Values: " + values_text(setting) + '.');
  std::string advice(text.advice);
  if (changes_on_signal(setting.key)) { advice += (advice.empty() ? "" : " ") + std::string(kOnSignal); }
  if (must_be_equal(setting.key)) { advice += (advice.empty() ? "" : " ") + std::string(kMustBeEqual); }
  if (!advice.empty()) { out += '\n' + paragraph(advice); }
}

}  // namespace

std::string config_reference() {
  std::string out(kIntroduction);
  for (const MainSetting& row : kMainSettings) { add_main_setting(out, row); }
  out += kHowToSet;
  std::string_view section;
  for (const Setting& setting : settings()) {
    if (setting.section != section) { out += "\n## " + std::string(setting.section) + '\n'; }
    section = setting.section;
    add_setting(out, setting);
  }
  return out;
}

}  // namespace weir::broker
