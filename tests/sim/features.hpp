// The features of a run: the settings, clients and faults that it has beyond those of every run. Each seed draws its
// own. Values only.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace weir::sim {

/// A new one gets a row in features.cpp, and one in tests/README.md. The order has no effect on what a seed draws.
enum class Feature : std::uint8_t {
  // --- settings; the default set-up has none of them
  small_limits,  ///< each start of a node draws small caches, checkpoints and turns
  early_packs,   ///< dozens of packs; otherwise only a jump of the clocks leads to one
  retention,     ///< limits for all topics
  manual_readmission,
  old_release,  ///< the nodes begin at the feature level of the last release, and are upgraded during the faults
  kafka,        ///< topics get partitions, and Kafka's clients take part
  compaction,
  bucket,
  small_disks,  ///< they have a size, and small log files
  endings,      ///< topics are closed, expire and are soon forgotten; keys have a time to live
  // --- slips of operators
  odd_retention,  ///< of three or more founders, one keeps far less than the others
  other_cluster,  ///< its nodes call members, and respond in their place
  // --- the bucket
  unordered_listing,
  lost_objects,
  swapped_bucket,  ///< it is replaced by an empty one
  // --- hardware
  limping,       ///< before the run, a cluster of its own lives with slow disks, thin links and a one-way fault
  wrong_clocks,  ///< before the run, a cluster of its own starts with wrong clocks, and is off for a month
  read_errors,   ///< before the run, a cluster of its own has reads that fail for a while
  // --- operators
  disk_images,  ///< images of the members' disks are booted
  moves,        ///< before the run, the members of a cluster of its own move, lose their disks and are replaced
  // --- clients
  topic_changes,
  delays,
  tokens,
  removals,  ///< of single events, by offset and by key
  chosen_partitions,
  frames,         ///< most requests are compressed before the log
  quiet_days,     ///< Kafka's producers are forgotten
  quiet_minutes,  ///< the default window of ids ends
  transactions,
  holders,  ///< before the run, the clients of a cluster of its own hold keys through faults
  quotas,   ///< compacted topics have one, which is often full
};

class Features {
 public:
  Features() = default;
  Features(std::initializer_list<Feature> features) {
    for (const Feature feature : features) { add(feature); }
  }
  /// Reads what text() writes. Empty if a name is unknown.
  [[nodiscard]] static std::optional<Features> parse(std::string_view text);

  [[nodiscard]] bool has(Feature feature) const { return (bits_ & bit_of(feature)) != 0; }
  [[nodiscard]] bool empty() const { return bits_ == 0; }
  void add(Feature feature) { bits_ |= bit_of(feature); }
  /// Whether the nodes run as installed, without any setting.
  [[nodiscard]] bool is_default_setup() const;
  /// "retention,bucket", or "none".
  [[nodiscard]] std::string text() const;
  bool operator==(const Features&) const = default;

 private:
  [[nodiscard]] static std::uint64_t bit_of(Feature feature) { return std::uint64_t{1} << std::to_underlying(feature); }

  std::uint64_t bits_ = 0;
};

/// Each feature is drawn independently of the others. `with` also turns on what its features need. `without` overrides
/// it, and also turns off what needs its features.
[[nodiscard]] Features draw_features(std::uint64_t seed, const Features& with = {}, const Features& without = {});

}  // namespace weir::sim
