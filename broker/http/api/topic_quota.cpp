#include "broker/http/api/topic_quota.hpp"

#include <cstdint>
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/runtime/decimal.hpp"
#include "values/quantity.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

/// A pebibyte: with a bucket, topics can hold more than any disk.
constexpr std::uint64_t kQuotaBytesMax = std::uint64_t{1} << 50U;

constexpr InputList kOfQuota = {in::json("bytes", {}, {}), in::json("topics", {}, {}), in::json("tenant", {}, {})};

bool is_unlimited(std::string_view value) {
  return json_kind(value) == JsonKind::null || values::is_off(json_as_text(value));
}

std::expected<std::uint64_t, std::string> parse_quota_number(const JsonMember& member) {
  if (is_unlimited(member.value)) { return std::uint64_t{0}; }
  const std::string text = json_as_text(member.value);
  if (member.name == "bytes") { return values::parse_size(text, kQuotaBytesMax); }
  return values::parse_count(text, 1, member.name == "tenant" ? kTopicLevelsMax : kNumberEnd - 1);
}

}  // namespace

std::expected<wire::Quota, Failure> parse_quota(std::string_view value) {
  wire::Quota quota;
  if (is_unlimited(value)) { return quota; }
  if (json_kind(value) != JsonKind::object) {
    return invalid_value("quota", R"(an object such as {"bytes":"1GiB","topics":1000}, or null)");
  }
  const std::vector<JsonMember> members = json_members(value);
  if (Decision read = Inputs().read_members(kOfQuota, members, kInBody, Unknown::refused, "quota."); !read) {
    return std::unexpected(std::move(read.error()));
  }
  for (const JsonMember& member : members) {
    const auto number = parse_quota_number(member);
    if (!number) { return invalid_value("quota." + member.name, number.error()); }
    if (member.name == "tenant") {
      quota.tenant_level = static_cast<std::uint8_t>(*number);
    } else {
      (member.name == "bytes" ? quota.bytes : quota.topics) = *number;
    }
  }
  if (!quota.is_set()) { return refuse("a quota needs bytes or topics"); }
  return quota;
}

std::string quota_json(const wire::Quota& quota) {
  std::string json;
  JsonObject object(json);
  if (quota.bytes != 0) { object.number("bytes", quota.bytes); }
  if (quota.topics != 0) { object.number("topics", quota.topics); }
  if (quota.tenant_level != 0) { object.number("tenant", quota.tenant_level); }
  object.end();
  return json;
}

std::string usage_json(std::string_view pattern, const UsagePage& page) {
  std::string json;
  JsonObject object(json);
  JsonArray elements = object.text("pattern", pattern).raw("quota", quota_json(page.quota)).array("usage");
  for (const auto& [tenant, usage] : page.rows) {
    JsonObject row(elements.next());
    row.text_or_null("tenant", tenant).number("bytes", usage.bytes).number("topics", usage.topics);
    if (const auto own = page.own_quotas.find(tenant); own != page.own_quotas.end()) {
      row.raw("quota", quota_json(own->second));
    }
    row.end();
  }
  elements.end();
  if (!page.next.empty()) { object.text("next", page.next); }
  object.end();
  return json;
}

}  // namespace weir::broker::http
