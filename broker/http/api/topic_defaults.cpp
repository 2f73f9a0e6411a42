#include "broker/http/api/topic_defaults.hpp"

#include <utility>

#include "broker/http/api/topic_quota.hpp"
#include "broker/http/api/topic_settings.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/access/authorize.hpp"

namespace weir::broker::http {

std::expected<std::string, Failure> parse_topic_or_pattern(std::string_view name) {
  auto checked = check_topic(name);
  if (checked) { return std::string(name); }
  if (name.find_first_of("*+#") == std::string_view::npos || name.starts_with('$')) {
    return std::unexpected(bad_request(std::move(checked.error())));
  }
  auto pattern = Pattern::parse(name);
  if (!pattern) { return std::unexpected(bad_request(std::move(pattern.error()))); }
  std::string text;
  for (const std::string_view level : pattern->levels()) {
    if (!text.empty()) { text += '/'; }
    if (Pattern::is_rest(level)) {
      text += "**";
    } else {
      text += Pattern::is_any(level) ? "*" : level;
    }
  }
  if (text.size() > kTopicBytesMax) {
    return std::unexpected(bad_request(values::over_limit("the pattern is longer than 255 bytes")));
  }
  return text;
}

std::string pattern_settings_json(const wire::TopicSettings& settings, const wire::SenderSettings& senders,
                                  const wire::Quota& quota) {
  std::string all = settings_json(settings, senders);
  if (quota.is_set()) { add_last_member(all, "quota", quota_json(quota)); }
  return all;
}

std::string defaults_json(std::string_view pattern, const wire::TopicSettings& settings,
                          const wire::SenderSettings& senders, const wire::Quota& quota) {
  std::string json;
  JsonObject object(json);
  object.text("pattern", pattern).raw("settings", pattern_settings_json(settings, senders, quota)).end();
  return json;
}

wire::Quota quota_of(const Defaults& defaults, std::string_view pattern) {
  const Defaults::Row* const row = defaults.find(pattern);
  return row == nullptr ? wire::Quota{} : row->quota;
}

std::string all_defaults_json(const Defaults& defaults, const Caller& caller) {
  std::string json;
  JsonArray rows = JsonObject(json).array("defaults");
  for (const Defaults::Row* const row : defaults.all()) {
    if (!authorize_topic(caller, row->pattern.text())) { continue; }
    rows.next() += defaults_json(row->pattern.text(), row->settings, row->senders, row->quota);
  }
  rows.end();
  return json + '}';
}

}  // namespace weir::broker::http
