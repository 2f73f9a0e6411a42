#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/client.hpp"
#include "clients/cpp/views.hpp"

/// Creates, changes and removes topics, and the defaults of patterns. A lost answer is errc::outcome_unknown: repeating
/// the request is harmless unless somebody else has changed the topic since.
namespace weir::client {

/// Settings as people write them: "7d", "1GiB", "1000", "off", or "default" for that of a pattern or of the broker.
/// Empty: not given.
struct TopicSettings {
  std::string age = {};
  std::string bytes = {};
  std::string count = {};
  std::string dedup = {};
  /// How requests of other programs are read (docs/api/senders.md): "data" if their lines are payloads.
  std::string lines = {};
  std::vector<std::string> id_from = {};  ///< where events have their ids: "header:NAME", "json:/PATH" or "form:NAME"
  std::string keep = {};                  ///< request headers that are stored with events, separated by commas
  std::string id_reuse = {};              ///< "duplicate": a known id with other content is a duplicate, not an error
  std::string status = {};                ///< "200": the status of a successful publish
  std::string body = {};                  ///< "verbatim": a form keeps its content type
  std::string query = {};       ///< "ignore": a publish ignores URL parameters, unless it comes from weir's clients
  std::string compact = {};     ///< "true": keep only the latest event of each key; or "false"
  std::string partitions = {};  ///< "12": it never falls, and stays if it is not given
  std::string copied_ids = {};  ///< "keep" or "ignore" the ids that Kafka clients copy; stays if it is not given
  std::string expire = {};      ///< "1h": remove the topic after so long without an event; stays if it is not given
  /// Only for a pattern. It is replaced as a whole, and stays if it is not given; `Quota{}` removes it.
  std::optional<Quota> quota = {};
  std::string id_join = {};  ///< "escaped": the values of several `id_from` are joined without ambiguity

  friend bool operator==(const TopicSettings&, const TopicSettings&) = default;
};

/// The broker's answer, decoded and as it came.
struct TopicAnswer {
  TopicView topic;
  std::string json;
};

/// Creates a topic. If it exists with other settings: errc::refused.
[[nodiscard]] Result<TopicAnswer> create_topic(Client& client, std::string_view topic, const TopicSettings& settings);
/// Replaces all settings: those not given become the default. If that would keep events or ids for less long, it is
/// refused unless they are given as "default". Creates the topic if necessary.
[[nodiscard]] Result<TopicAnswer> put_topic(Client& client, std::string_view topic, const TopicSettings& settings);
/// Changes only the settings that are given.
[[nodiscard]] Result<TopicAnswer> change_topic(Client& client, std::string_view topic, const TopicSettings& settings);
/// Returns the topic's offsets, size and settings.
[[nodiscard]] Result<TopicAnswer> topic_info(Client& client, std::string_view topic);
/// Removes a topic with all its events and ids. If it is created again, its offsets continue at `topic.next_offset`.
[[nodiscard]] Result<TopicAnswer> remove_topic(Client& client, std::string_view topic);

/// The broker's response about the defaults of a pattern, decoded and as it came.
struct DefaultsAnswer {
  DefaultsView defaults;
  std::string json;
};

/// Whether a name has a wildcard. The functions below take only such names, and those above only others.
[[nodiscard]] inline bool is_pattern(std::string_view name) {
  return name.find_first_of("*+#") != std::string_view::npos;
}

/// Sets defaults for all topics that match, present and future. If the pattern has other defaults: errc::refused.
[[nodiscard]] Result<DefaultsAnswer> create_defaults(Client& client, std::string_view pattern,
                                                     const TopicSettings& settings);
/// Replaces all defaults of the pattern as put_topic() does, or creates them.
[[nodiscard]] Result<DefaultsAnswer> put_defaults(Client& client, std::string_view pattern,
                                                  const TopicSettings& settings);
/// Changes only the defaults that are given.
[[nodiscard]] Result<DefaultsAnswer> change_defaults(Client& client, std::string_view pattern,
                                                     const TopicSettings& settings);
/// Returns the defaults of exactly this pattern.
[[nodiscard]] Result<DefaultsAnswer> defaults_info(Client& client, std::string_view pattern);
/// Removes the defaults of the pattern, and no topic.
[[nodiscard]] Result<DefaultsAnswer> remove_defaults(Client& client, std::string_view pattern);
/// Returns the defaults of all patterns.
[[nodiscard]] Result<std::vector<DefaultsView>> list_defaults(Client& client);

/// Removes all topics that match, in steps, and returns their number. The defaults stay. `on_progress` gets the number
/// so far after each step. A step whose response is lost is retried, and the result is errc::outcome_unknown.
[[nodiscard]] Result<std::uint64_t> remove_topics(Client& client, std::string_view pattern,
                                                  const std::function<void(std::uint64_t)>& on_progress = {});

/// What a change would delete now (docs/api/topics.md#dry-runs).
struct DryRun {
  struct Loss {
    std::string topic;
    std::uint64_t events = 0;
    std::uint64_t of = 0;
    bool is_removed = false;
  };
  std::uint64_t topics = 0;
  std::uint64_t events = 0;
  std::vector<Loss> losses = {};  ///< of the first topics
  std::string json = {};
  std::vector<std::string> not_counted = {};  ///< further effects, as sentences
};
/// These change nothing. The first two take a topic, or a pattern for its defaults.
[[nodiscard]] Result<DryRun> dry_run_change(Client& client, std::string_view name, const TopicSettings& settings);
[[nodiscard]] Result<DryRun> dry_run_remove(Client& client, std::string_view name);
[[nodiscard]] Result<DryRun> dry_run_remove_topics(Client& client, std::string_view pattern);

struct UsageOptions {
  std::string tenant = {};  ///< only this one
  std::string from = {};    ///< UsageView::next
  std::uint64_t limit = 0;  ///< tenants in the page; 0: the broker's default
};
/// Returns how much of the quota of exactly this pattern is used.
[[nodiscard]] Result<UsageView> quota_usage(Client& client, std::string_view pattern, const UsageOptions& options = {});

}  // namespace weir::client
