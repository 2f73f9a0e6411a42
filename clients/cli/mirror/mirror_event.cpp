#include "clients/cli/mirror/mirror_event.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/text.hpp"
#include "values/json_slices.hpp"
#include "values/mirror_headers.hpp"

namespace weir::cli {
namespace {

/// Every other member is copied byte for byte, also one that a later release adds. The content type alone makes a
/// tombstone. With `ttl`, the target would add a tombstone to the source's.
constexpr std::array<std::string_view, 9> kMembersNotCopied = {"partition", "offset",    "position", "cursor", "time",
                                                               "headers",   "tombstone", "ttl",      "batch"};

using JsonMembers = std::vector<std::pair<std::string_view, std::string_view>>;

std::string object_of(const JsonMembers& members) {
  std::string json = "{";
  for (const auto& [name, value] : members) {
    json.append(json.size() == 1 ? "\"" : ",\"").append(name).append("\":").append(value);
  }
  json += '}';
  return json;
}

std::string_view value_of(const JsonMembers& members, std::string_view name) {
  const auto found = std::ranges::find(members, name, &JsonMembers::value_type::first);
  return found == members.end() ? std::string_view() : found->second;
}

}  // namespace

std::string_view epoch_of_cursor(std::string_view cursor) {
  return cursor.substr(0, cursor.find('.'));
}

std::optional<std::string> mirrored_event(const client::ReceivedEvent& event, std::string_view target_epoch,
                                          std::optional<std::uint32_t> partition) {
  JsonMembers members = values::json_members(event.json).value_or(JsonMembers{});
  JsonMembers headers = values::json_members(value_of(members, "headers")).value_or(JsonMembers{});

  std::string route = client::json_string(value_of(headers, values::kMirrorRouteHeader)).value_or("");
  if (("," + route + ",").contains("," + std::string(target_epoch) + ",")) { return std::nullopt; }
  route.append(route.empty() ? "" : ",").append(epoch_of_cursor(event.cursor));
  const std::string route_json = client::json_quoted(route);

  std::erase_if(headers, [](const auto& header) { return header.first == values::kMirrorRouteHeader; });
  const bool has_time = !event.created.empty() || !value_of(headers, values::kMirrorCreatedHeader).empty();
  if (!has_time) { headers.emplace_back(values::kMirrorCreatedHeader, value_of(members, "time")); }
  headers.emplace_back(values::kMirrorRouteHeader, route_json);
  const std::string headers_json = object_of(headers);

  std::erase_if(members, [](const auto& member) { return std::ranges::count(kMembersNotCopied, member.first) > 0; });
  members.emplace_back("headers", headers_json);
  const std::string partition_json = std::to_string(partition.value_or(0));
  if (partition) { members.emplace_back("to_partition", partition_json); }
  return object_of(members);
}

std::string without_closing(std::string_view copy) {
  JsonMembers members = values::json_members(copy).value_or(JsonMembers{});
  std::erase_if(members, [](const auto& member) { return member.first == "last"; });
  return object_of(members);
}

}  // namespace weir::cli
