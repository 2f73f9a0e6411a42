#include "clients/cli/mirror/mirror_settings.hpp"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <functional>
#include <optional>
#include <utility>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/mirror/mirror_error.hpp"
#include "clients/cli/mirror/mirror_target.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"
#include "clients/cpp/topics.hpp"
#include "values/topic_settings.hpp"

namespace weir::cli {
namespace {

/// About 1 MiB of a list.
constexpr std::string_view kTopicsPerPage = "4000";

using SettingsByName = std::map<std::string, boost::json::object>;
/// Gets the name of a topic or a pattern, and its settings.
using SettingsVisitor = std::function<void(const std::string&, const boost::json::object&)>;

std::string_view take_level(std::string_view& name) {
  const std::string_view level = name.substr(0, name.find('/'));
  name.remove_prefix(std::min(name.size(), level.size() + 1));
  return level;
}

/// `name`: a topic, or a pattern as brokers spell it. Mirrors' own topics are within no pattern.
bool is_within(std::string_view pattern, std::string_view name) {
  if (name.starts_with(kCheckpointPrefix)) { return false; }
  while (!pattern.empty() && !name.empty()) {
    const std::string_view wide = take_level(pattern);
    const std::string_view narrow = take_level(name);
    if (wide == "**" || wide == "#") { return true; }
    if (narrow == "**" || (wide != narrow && wide != "*" && wide != "+")) { return false; }
  }
  return pattern.empty() && name.empty();
}

bool sets_something(const boost::json::object& settings) {
  return std::ranges::any_of(settings, [](const boost::json::key_value_pair& member) {
    const boost::json::object* const nested = member.value().if_object();
    return nested == nullptr ? !member.value().is_null() : sets_something(*nested);
  });
}

const boost::json::object* settings_in(const boost::json::object& row) {
  const boost::json::value* const settings = client::json_at(row, "settings");
  return settings == nullptr ? nullptr : settings->if_object();
}

/// Visits one page of a list, and returns its `next_after`. `list` and `name` are members of the page and of its rows.
client::Result<std::string> visit_page(client::Client& broker, const std::string& target, std::string_view list,
                                       std::string_view name, const SettingsVisitor& visit) {
  const auto response = broker.get(target, "");
  if (!response) { return std::unexpected(response.error()); }
  const auto page = client::json_object(response->body).value_or(boost::json::object());
  const boost::json::value* const rows = client::json_at(page, list);
  if (rows == nullptr || !rows->is_array()) { return client::failure(client::errc::bad_answer, "a list is malformed"); }
  for (const boost::json::value& row : rows->get_array()) {
    const boost::json::object* const settings = row.is_object() ? settings_in(row.get_object()) : nullptr;
    if (settings != nullptr) { visit(client::text_or(row.get_object(), name), *settings); }
  }
  return client::text_or(page, "next_after");
}

SettingsVisitor only_within(std::string_view pattern, const SettingsVisitor& visit) {
  return [pattern, &visit](const std::string& name, const boost::json::object& settings) {
    if (is_within(pattern, name)) { visit(name, settings); }
  };
}

client::Result<void> visit_topics(client::Client& broker, std::string_view pattern, const SettingsVisitor& visit) {
  std::string after;
  do {
    std::string target = "/v1/topics";
    client::add_parameter(target, "limit", kTopicsPerPage);
    client::add_parameter(target, "prefix", pattern.substr(0, pattern.find_first_of("*+#")));
    client::add_parameter(target, "after", after);
    auto next = visit_page(broker, target, "topics", "topic", only_within(pattern, visit));
    if (!next) { return std::unexpected(std::move(next.error())); }
    after = *std::move(next);
  } while (!after.empty());
  return {};
}

client::Result<void> visit_all(client::Client& broker, std::string_view pattern, const SettingsVisitor& visit) {
  const auto defaults = visit_page(broker, "/v1/defaults", "defaults", "pattern", only_within(pattern, visit));
  if (!defaults) { return std::unexpected(defaults.error()); }
  return visit_topics(broker, pattern, visit);
}

std::string settings_target(std::string_view name) {
  return "/v1/topics/" + client::percent_encode(name, client::Slash::keep);
}

/// Nothing if there is no such topic, or the pattern has no defaults.
client::Result<std::optional<boost::json::object>> read_settings(client::Client& broker, std::string_view name) {
  const auto response = broker.get(settings_target(name), "");
  if (!response && has_status(response.error(), 404)) { return std::nullopt; }
  if (!response) { return std::unexpected(response.error()); }
  const auto row = client::json_object(response->body).value_or(boost::json::object());
  if (const boost::json::object* const settings = settings_in(row)) { return *settings; }
  return client::failure(client::errc::bad_answer, "the response about " + std::string(name) + " has no settings");
}

/// Topics that the source has removed may fill `quota.topics` at the target.
client::Result<client::HttpResponse> put_copy(client::Client& target, std::string_view name,
                                              const boost::json::object& settings) {
  client::HttpRequest request{.method = "PUT",
                              .target = settings_target(name),
                              .headers = {{"Content-Type", "application/json"}},
                              .body = boost::json::serialize(settings)};
  auto response = target.ask_twice(request);
  if (response || !response.error().is_quota_exceeded()) { return response; }
  request.target += "?copy=true";
  auto copied = target.ask_twice(request);
  return !copied && copied.error().is_forbidden() ? std::move(response) : std::move(copied);
}

client::Result<void> put_settings(client::Client& target, std::string_view name, boost::json::object settings) {
  using Row = values::TopicSetting;
  // Only null resets for certain what the source does not set. Nothing resets the partitions.
  const Row::Scope other = client::is_pattern(name) ? Row::topic : Row::pattern;
  for (const Row& row : values::kTopicSettings) {
    if (row.type == Row::partitions || row.scope == other) { continue; }
    const std::size_t dot = row.name.find('.');
    if (dot == std::string_view::npos) {
      settings.emplace(std::string(row.name), nullptr);
    } else if (auto* const group = settings.emplace(std::string(row.name.substr(0, dot)), boost::json::object())
                                       .first->value()
                                       .if_object()) {
      group->emplace(std::string(row.name.substr(dot + 1)), nullptr);
    }
  }
  const auto put = [&] { return put_copy(target, name, settings); };
  auto response = put();
  if (!response && response.error().is_forbidden() && settings.erase("quota") > 0) {
    response = put();
    if (response) { say("target: the quota of " + escape(name) + " was not copied; that needs an admin's token"); }
  }
  // An earlier topic of this name may be closed at the target, or have more partitions, whose number never falls. And
  // a topic with partitions cannot expire.
  const auto conflicts = [&response] { return !response && has_status(response.error(), 409); };
  const auto put_without_expiry = [&] {
    boost::json::value expire = std::exchange(settings["expire"], "off");
    response = put();
    settings["expire"] = std::move(expire);
  };
  if (conflicts()) { put_without_expiry(); }
  if (conflicts() && settings.erase("partitions") > 0) {
    response = put();
    if (conflicts()) { put_without_expiry(); }
  }
  if (!response && has_problem(response.error(), "quota") && !response.error().problem->retry_after) {
    say("target: some settings of " + escape(name) + " were not copied: " + escape(response.error().text));
    // Topics that the source has removed may take their room at the target.
    for (const Row& row : values::kTopicSettings) {
      if (row.type >= Row::lines) { settings.erase(std::string(row.name)); }
    }
    response = put();
  }
  if (response) { return {}; }
  response.error().text = "the settings of " + std::string(name) + " were not copied: " + response.error().text;
  return from_cluster("target", std::move(response.error()));
}

client::Result<void> drop_defaults(client::Client& target, std::string_view pattern) {
  const auto response =
      target.ask_twice({.method = "DELETE", .target = settings_target(pattern), .headers = {}, .body = {}});
  if (response || has_status(response.error(), 404)) { return {}; }
  // Only an admin may remove defaults that have a quota.
  if (response.error().is_forbidden()) { return put_settings(target, pattern, boost::json::object()); }
  return from_cluster("target", response.error());
}

}  // namespace

client::Result<void> copy_settings(client::Client& source, client::Client& target, std::string_view name) {
  if (name.starts_with(kCheckpointPrefix)) { return {}; }
  const auto settings = read_settings(source, name);
  if (!settings) { return from_cluster("source", settings.error()); }
  if (*settings) { return put_settings(target, name, **settings); }
  return client::is_pattern(name) ? drop_defaults(target, name) : client::Result<void>();
}

/// Topics without settings take no memory here, and no request: their first event creates them.
client::Result<void> copy_all_settings(client::Client& source, client::Client& target, std::string_view pattern) {
  SettingsByName at_target;
  auto visited = visit_all(target, pattern, [&](const std::string& name, const boost::json::object& settings) {
    if (sets_something(settings)) { at_target.emplace(name, settings); }
  });
  if (!visited) { return from_cluster("target", std::move(visited.error())); }
  SettingsByName differing;
  visited = visit_all(source, pattern, [&](const std::string& name, const boost::json::object& settings) {
    const auto known = at_target.extract(name);
    if (known.empty() ? sets_something(settings) : known.mapped() != settings) { differing.emplace(name, settings); }
  });
  if (!visited) { return from_cluster("source", std::move(visited.error())); }
  for (const auto& [name, settings] : differing) {
    if (auto put = put_settings(target, name, settings); !put) { return put; }
  }
  for (const auto& left : at_target) {
    if (!client::is_pattern(left.first)) { continue; }
    if (auto dropped = drop_defaults(target, left.first); !dropped) { return dropped; }
  }
  return {};
}

client::Result<std::vector<std::string>> topics_within(client::Client& broker, std::string_view pattern) {
  std::vector<std::string> names;
  const auto add = [&names](const std::string& name, const boost::json::object& /*settings*/) {
    names.push_back(name);
  };
  if (auto visited = visit_topics(broker, pattern, add); !visited) {
    return std::unexpected(std::move(visited.error()));
  }
  return names;
}

client::Result<PartitionCounts> equal_partitions(client::Client& source, client::Client& target,
                                                 std::string_view pattern) {
  const auto count_in = [](const boost::json::object& settings) {
    return static_cast<std::uint32_t>(client::json_u64(settings, "partitions").value_or(1));
  };
  PartitionCounts at_target;
  auto visited = visit_topics(target, pattern, [&](const std::string& name, const boost::json::object& settings) {
    if (count_in(settings) > 1) { at_target.emplace(name, count_in(settings)); }
  });
  if (!visited) { return from_cluster("target", std::move(visited.error())); }
  PartitionCounts equal;
  if (at_target.empty()) { return equal; }
  visited = visit_topics(source, pattern, [&](const std::string& name, const boost::json::object& settings) {
    const auto known = at_target.find(name);
    if (known != at_target.end() && known->second == count_in(settings)) { equal.insert(*known); }
  });
  if (!visited) { return from_cluster("source", std::move(visited.error())); }
  return equal;
}

}  // namespace weir::cli
