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
  std::size_t size = 2;
  for (const auto& [name, value] : members) { size += name.size() + value.size() + 4; }
  std::string json = "{";
  json.reserve(size);
  for (const auto& [name, value] : members) {
    if (json.size() > 1) { json += ','; }
    json += '"';
    json.append(name).append("\":").append(value);
  }
  json += '}';
  return json;
}

std::string_view value_of(const JsonMembers& members, std::string_view name) {
  const auto found = std::ranges::find(members, name, &JsonMembers::value_type::first);
  return found == members.end() ? std::string_view() : found->second;
}

void drop_member(JsonMembers& members, std::string_view name) {
  std::erase_if(members, [name](const auto& member) { return member.first == name; });
}

void set_member(JsonMembers& members, std::string_view name, std::string_view json) {
  drop_member(members, name);
  members.emplace_back(name, json);
}

void keep_copied_members(JsonMembers& members) {
  std::erase_if(members, [](const auto& member) { return std::ranges::count(kMembersNotCopied, member.first) > 0; });
}

}  // namespace

std::string_view epoch_of_cursor(std::string_view cursor) {
  return cursor.substr(0, cursor.find('.'));
}

std::string origin_text(std::string_view epoch, std::uint64_t position) {
  return std::string(epoch) + '.' + std::to_string(position);
}

std::string header_of(std::string_view event, std::string_view name) {
  const auto value = client::json_member(client::json_member(event, "headers").value_or("{}"), name);
  return client::json_string(value.value_or("")).value_or("");
}

std::optional<std::string> mirrored_event(const client::ReceivedEvent& event, std::string_view target_epoch,
                                          CopyKind kind, std::optional<std::uint32_t> partition) {
  JsonMembers members = values::json_members(event.json).value_or(JsonMembers{});
  JsonMembers headers = values::json_members(value_of(members, "headers")).value_or(JsonMembers{});

  std::string route = client::json_string(value_of(headers, values::kMirrorRouteHeader)).value_or("");
  if (!route.empty() && ("," + route + ",").contains("," + std::string(target_epoch) + ",")) { return std::nullopt; }
  route.append(route.empty() ? "" : ",").append(epoch_of_cursor(event.cursor));
  const std::string route_json = client::json_quoted(route);

  const bool has_time = !event.created.empty() || !value_of(headers, values::kMirrorCreatedHeader).empty();
  if (!has_time) { headers.emplace_back(values::kMirrorCreatedHeader, value_of(members, "time")); }
  set_member(headers, values::kMirrorRouteHeader, route_json);
  std::string origin_json;
  const std::string ttl_json = event.ttl ? '"' + std::to_string(event.ttl->count()) + "ms\"" : "";
  if (kind == CopyKind::standby) {
    origin_json = client::json_quoted(
        origin_text(epoch_of_cursor(event.cursor), client::cursor_position(event.cursor).value_or(0)));
    set_member(headers, values::kMirrorOriginHeader, origin_json);
    if (event.ttl) { set_member(headers, values::kMirrorTtlHeader, ttl_json); }
  }
  const std::string headers_json = object_of(headers);

  keep_copied_members(members);
  members.emplace_back("headers", headers_json);
  const std::string partition_json = std::to_string(partition.value_or(0));
  if (partition) { members.emplace_back("to_partition", partition_json); }
  return object_of(members);
}

std::string without_closing(std::string_view copy) {
  JsonMembers members = values::json_members(copy).value_or(JsonMembers{});
  drop_member(members, "last");
  return object_of(members);
}

std::optional<std::string> with_ttl_renewed(const client::ReceivedEvent& copy) {
  JsonMembers members = values::json_members(copy.json).value_or(JsonMembers{});
  JsonMembers headers = values::json_members(value_of(members, "headers")).value_or(JsonMembers{});
  const std::string_view ttl = value_of(headers, values::kMirrorTtlHeader);
  if (ttl.empty() || copy.tombstone) { return std::nullopt; }
  drop_member(headers, values::kMirrorTtlHeader);
  drop_member(headers, values::kMirrorOriginHeader);
  const std::string headers_json = object_of(headers);
  keep_copied_members(members);
  drop_member(members, "id");
  members.emplace_back("headers", headers_json);
  members.emplace_back("ttl", ttl);
  return object_of(members);
}

}  // namespace weir::cli
