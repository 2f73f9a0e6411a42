#include "broker/kafka/apis/topic_config_list.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <string>

#include "broker/core/state/tables/kafka/kafka_configs.hpp"
#include "values/typed.hpp"

namespace weir::broker::kafka {
namespace {

enum class ConfigKind : std::uint8_t {
  number = 1,
  flag = 2,
  ratio = 3,
  word = 4,
  words = 5,
  replicas = 6,
  version = 7
};

struct KnownConfig {
  std::string_view name;
  ConfigKind kind = ConfigKind::number;
  std::string_view words = {};  ///< the allowed ones
  std::int64_t least = 0;
  std::int64_t most = INT64_MAX;
};

[[nodiscard]] constexpr KnownConfig long_config(std::string_view name, std::int64_t least) {
  return {.name = name, .least = least};
}

[[nodiscard]] constexpr KnownConfig int_config(std::string_view name, std::int64_t least,
                                               std::int64_t most = INT32_MAX) {
  return {.name = name, .least = least, .most = most};
}

constexpr std::array kKnownConfigs{
    // --- weir's settings
    KnownConfig{kPolicyConfig, ConfigKind::words, "compact, delete"},
    long_config(kRetentionMsConfig, -1),
    long_config(kRetentionBytesConfig, INT64_MIN),
    // --- KafkaConfigs
    long_config(kDeleteRetentionConfig, 0),
    long_config(kMinLagConfig, 0),
    long_config(kMaxLagConfig, 1),
    int_config(kMessageBytesConfig, 0),
    KnownConfig{kTimestampTypeConfig, ConfigKind::word, "CreateTime, LogAppendTime"},
    long_config(kTimestampBeforeConfig, 0),
    long_config(kTimestampAfterConfig, 0),
    long_config(kTimestampDifferenceConfig, 0),
    // --- those that ask for no more than weir always does
    int_config(kMinReplicasConfig, 1),
    KnownConfig{"unclean.leader.election.enable", ConfigKind::flag},
    long_config("flush.messages", 1),
    long_config("flush.ms", 0),
    // --- those that tune how Kafka stores and copies records, and change none
    KnownConfig{"compression.type", ConfigKind::word, "producer, uncompressed, gzip, snappy, lz4, zstd"},
    int_config("compression.gzip.level", -1, 9),
    int_config("compression.lz4.level", 1, 17),
    int_config("compression.zstd.level", -131'072, 22),
    int_config("segment.bytes", 14),
    int_config("internal.segment.bytes", 14),
    long_config("segment.ms", 1),
    long_config("segment.jitter.ms", 0),
    int_config("segment.index.bytes", 4),
    int_config("index.interval.bytes", 0),
    long_config("file.delete.delay.ms", 0),
    KnownConfig{"preallocate", ConfigKind::flag},
    KnownConfig{"min.cleanable.dirty.ratio", ConfigKind::ratio},
    KnownConfig{"message.format.version", ConfigKind::version},
    KnownConfig{"message.downconversion.enable", ConfigKind::flag},
    KnownConfig{"leader.replication.throttled.replicas", ConfigKind::replicas},
    KnownConfig{"follower.replication.throttled.replicas", ConfigKind::replicas},
    KnownConfig{"remote.storage.enable", ConfigKind::flag},
    KnownConfig{"remote.log.copy.disable", ConfigKind::flag},
    KnownConfig{"remote.log.delete.on.disable", ConfigKind::flag},
    long_config("remote.copy.lag.ms", -1),
    long_config("remote.copy.lag.bytes", -1),
    long_config("local.retention.ms", -2),
    long_config("local.retention.bytes", -2),
};

[[nodiscard]] const KnownConfig* known_config(std::string_view name) {
  const auto* const found = std::ranges::find(kKnownConfigs, name, &KnownConfig::name);
  return found == kKnownConfigs.end() ? nullptr : found;
}

/// Whether it has digits on both sides of the first `separator`, or begins so.
[[nodiscard]] bool is_number_pair(std::string_view text, char separator) {
  const std::size_t middle = text.find_first_not_of("0123456789");
  return middle > 0 && middle != std::string_view::npos && text[middle] == separator &&
         text.find_first_of("0123456789", middle) == middle + 1;
}

[[nodiscard]] bool is_config_ratio(std::string_view text) {
  double ratio = -1;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), ratio);
  return error == std::errc{} && end == text.end() && ratio >= 0 && ratio <= 1;
}

[[nodiscard]] bool config_takes(const KnownConfig& config, std::string_view text) {
  const std::vector<std::string_view> allowed = config_words(config.words);
  const std::vector<std::string_view> words = config_words(text);
  const auto is_allowed = [&allowed](std::string_view word) { return std::ranges::count(allowed, word) > 0; };
  const auto is_replica = [](std::string_view word) { return is_number_pair(word, ':'); };
  const auto number = config_number(text);
  switch (config.kind) {
    case ConfigKind::number:
      return number && *number >= config.least && *number <= config.most;
    case ConfigKind::flag:
      return values::word(text) == "true" || values::word(text) == "false";
    case ConfigKind::ratio:
      return is_config_ratio(text);
    case ConfigKind::word:
      return is_allowed(text);
    case ConfigKind::words:
      return !words.empty() && std::ranges::all_of(words, is_allowed);
    case ConfigKind::replicas:
      return text == "*" || std::ranges::all_of(words, is_replica);
    case ConfigKind::version:
      break;
  }
  return is_number_pair(text, '.');
}

[[nodiscard]] std::string config_values(const KnownConfig& config) {
  switch (config.kind) {
    case ConfigKind::number:
      if (config.least == INT64_MIN) { return "a whole number"; }
      return "a whole number from " + std::to_string(config.least) +
             (config.most == INT64_MAX ? " on" : " to " + std::to_string(config.most));
    case ConfigKind::flag:
      return "true or false";
    case ConfigKind::ratio:
      return "a number from 0 to 1";
    case ConfigKind::word:
      return "one of " + std::string(config.words);
    case ConfigKind::words:
      return "one or more of " + std::string(config.words);
    case ConfigKind::replicas:
      return "a list of PARTITION:BROKER, or *";
    case ConfigKind::version:
      break;
  }
  return "a version of Kafka, such as 3.0";
}

}  // namespace

std::expected<void, Refusal> check_config(std::string_view name, std::string_view value) {
  const KnownConfig* const config = known_config(name);
  if (config == nullptr) { return refused(Error::invalid_config, "Kafka has no topic config " + values::quoted(name)); }
  if (config_takes(*config, config_text(value))) { return {}; }
  return refused(Error::invalid_config,
                 std::string(name) + " must be " + config_values(*config) + ", not " + values::quoted(value));
}

bool is_list_config(std::string_view name) {
  const KnownConfig* const config = known_config(name);
  return config != nullptr && (config->kind == ConfigKind::words || config->kind == ConfigKind::replicas);
}

std::vector<std::string_view> config_words(std::string_view value) {
  std::vector<std::string_view> words;
  while (!value.empty()) {
    const std::string_view part = value.substr(0, value.find_first_of(", "));
    if (const std::string_view word = config_text(part); !word.empty()) { words.push_back(word); }
    value.remove_prefix(std::min(value.size(), part.size() + 1));
  }
  return words;
}

}  // namespace weir::broker::kafka
