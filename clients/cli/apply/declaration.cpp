#include "clients/cli/apply/declaration.hpp"

#include <boost/json/serialize.hpp>

#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"
#include "values/topic_settings.hpp"

namespace weir::cli {
namespace {

constexpr std::string_view kRetentionPrefix = "retention.";

DeclaredMember::Type type_in_file(values::TopicSetting::Type type) {
  using Setting = values::TopicSetting;
  switch (type) {
    case Setting::size:
    case Setting::count:
    case Setting::flag:
      return DeclaredMember::text_or_number;
    case Setting::partitions:
      return DeclaredMember::number;
    case Setting::boolean:
      return DeclaredMember::boolean;
    case Setting::places:
    case Setting::headers:
      return DeclaredMember::text_or_texts;
    case Setting::quota:
    case Setting::configs:
      return DeclaredMember::table;
    default:
      return DeclaredMember::text;
  }
}

}  // namespace

std::string kind_name(DeclaredKind kind) {
  if (kind == DeclaredKind::topic) { return "topic"; }
  return kind == DeclaredKind::group ? "group" : "token";
}

const std::vector<DeclaredMember>& members_of(DeclaredKind kind) {
  using enum DeclaredMember::Type;
  static const std::vector<DeclaredMember> kOfTopics = [] {
    std::vector<DeclaredMember> all;
    all.reserve(values::kTopicSettings.size());
    for (const auto& row : values::kTopicSettings) { all.push_back({row.name, type_in_file(row.type)}); }
    return all;
  }();
  static const std::vector<DeclaredMember> kOfGroups{
      {"pattern", text, false}, {"patterns", texts}, {"from", time, false}, {"max_deliveries", number},
      {"dead_letter", text},    {"order", text},     {"lanes", number}};
  static const std::vector<DeclaredMember> kOfTokens{{"allow", texts}, {"expires", time},   {"in_url", boolean},
                                                     {"rate", text},   {"byte_rate", text}, {"digest", text, false}};
  if (kind == DeclaredKind::topic) { return kOfTopics; }
  return kind == DeclaredKind::group ? kOfGroups : kOfTokens;
}

std::string Declaration::title() const {
  return kind_name(kind) + ' ' + escape(name);
}

boost::json::object settings_in(DeclaredKind kind, const boost::json::object& shown) {
  const boost::json::object retention = client::object_from(shown, "retention");
  boost::json::object settings;
  for (const DeclaredMember& member : members_of(kind)) {
    const auto* const value = member.name.starts_with(kRetentionPrefix)
                                  ? client::json_at(retention, member.name.substr(kRetentionPrefix.size()))
                                  : client::json_at(shown, member.name);
    if (member.is_setting && value != nullptr) { settings[member.name] = *value; }
  }
  return settings;
}

boost::json::object put_body(DeclaredKind kind, const boost::json::object& members) {
  boost::json::object body;
  boost::json::object retention;
  for (const DeclaredMember& member : members_of(kind)) {
    const auto* const given = client::json_at(members, member.name);
    const bool is_reset = member.is_setting && !(member.name == "patterns" && members.contains("pattern"));
    if (given == nullptr && !is_reset) { continue; }
    boost::json::value& value = member.name.starts_with(kRetentionPrefix)
                                    ? retention[member.name.substr(kRetentionPrefix.size())]
                                    : body[member.name];
    if (given != nullptr) { value = *given; }
  }
  if (!retention.empty()) { body["retention"] = std::move(retention); }
  return body;
}

client::HttpRequest put_request(const Declaration& declared, const boost::json::object& body) {
  const auto slash = declared.kind == DeclaredKind::topic ? client::Slash::keep : client::Slash::escape;
  const std::string target = "/v1/" + kind_name(declared.kind) + "s/" + client::percent_encode(declared.name, slash);
  return client::json_request("PUT", target, boost::json::serialize(body));
}

}  // namespace weir::cli
