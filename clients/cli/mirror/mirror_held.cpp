#include "clients/cli/mirror/mirror_held.hpp"

#include <array>
#include <charconv>
#include <optional>
#include <span>
#include <utility>

#include "clients/cli/mirror/mirror_target.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"
#include "clients/cpp/topics.hpp"
#include "values/checksum.hpp"
#include "values/json_slices.hpp"

namespace weir::cli {
namespace {

/// The JSON of an event may be too large for a payload. Beyond this size, its own payload is an event by itself, which
/// comes first and has kPayloadSuffix in its key.
constexpr std::size_t kHeldWholeBytesMax = std::size_t{64} << 10U;
constexpr std::string_view kPayloadSuffix = "/payload";
/// The last member of a waiting event.
constexpr std::string_view kPayloadMember = R"(,"data_base64":)";

std::string key_text(const HeldKey& key) {
  return std::to_string(key.due_ms) + '-' + std::to_string(key.number) + '-' + std::to_string(key.fingerprint);
}

std::optional<HeldKey> parse_held_key(std::string_view text) {
  HeldKey key;
  std::string_view rest = text;
  for (std::uint64_t* const part : {&key.due_ms, &key.number, &key.fingerprint}) {
    const char* const end = std::from_chars(rest.data(), rest.data() + rest.size(), *part).ptr;
    rest.remove_prefix(static_cast<std::size_t>(end - rest.data()));
    rest.remove_prefix(rest.empty() ? 0 : 1);
  }
  return key_text(key) == text ? std::optional(key) : std::nullopt;
}

std::string held_element(const std::string& topic, const std::string& key, std::string_view member,
                         std::string_view value) {
  std::string json = R"({"topic":)" + client::json_quoted(topic) + R"(,"key":")" + key + R"(",")";
  json.append(member).append("\":").append(value).append("}");
  return json;
}

}  // namespace

std::uint64_t fingerprint_of(std::string_view event) {
  static constexpr std::array<std::string_view, 3> kIdentity = {"topic", "source", "id"};
  static constexpr std::array<std::string_view, 5> kContent = {"topic", "key", "key_base64", "content_type",
                                                               "data_base64"};
  const auto names = has_event_id(event) ? std::span<const std::string_view>(kIdentity) : kContent;
  const auto members = values::json_members(event);
  std::uint64_t hash = 0;
  for (std::size_t i = 0; members && i < names.size(); ++i) {
    for (const auto& [name, value] : *members) {
      if (name == names[i]) { hash = xxh3(value, hash + i); }
    }
  }
  return hash;
}

bool has_event_id(std::string_view event) {
  return client::json_member(event, "id").value_or("null") != "null";
}

/// No default of the target may remove what is held.
client::Result<void> HeldTopic::create(client::Client& target) const {
  const auto made = client::put_topic(
      target, name_, {.age = "off", .bytes = "off", .count = "off", .dedup = "off", .compact = "true"});
  if (!made) { return std::unexpected(made.error()); }
  return exempt_from_expiry(target, name_);
}

std::string HeldTopic::holding(const HeldKey& key, std::string_view event) const {
  const std::string text = key_text(key);
  if (event.size() <= kHeldWholeBytesMax) { return held_element(name_, text, "data", event); }
  const std::size_t cut = event.rfind(kPayloadMember);
  std::string_view payload = event.substr(cut + kPayloadMember.size());
  payload.remove_suffix(1);
  return held_element(name_, text + std::string(kPayloadSuffix), "data_base64", payload) + ',' +
         held_element(name_, text, "data", std::string(event.substr(0, cut)) + '}');
}

std::string HeldTopic::dropping(const HeldKey& key, std::size_t size) const {
  const std::string text = key_text(key);
  std::string elements = held_element(name_, text, "tombstone", "true");
  if (size > kHeldWholeBytesMax) {
    elements += ',' + held_element(name_, text + std::string(kPayloadSuffix), "tombstone", "true");
  }
  return elements;
}

client::Result<HeldTopic::Sizes> HeldTopic::load(client::Client& target) const {
  Sizes sizes;
  const auto all = read(target, [&sizes](const HeldKey& key, const std::string& event) {
    if (event.empty()) {
      sizes.erase(key);
    } else {
      sizes[key] = event.size();
    }
  });
  if (!all) { return std::unexpected(all.error()); }
  return sizes;
}

/// Not `from=state`, for which a million keys may not fit into the broker's memory.
client::Result<void> HeldTopic::read(client::Client& target,
                                     const std::function<void(const HeldKey&, std::string)>& visit) const {
  std::string from = "earliest";
  std::string payload_key;
  std::string payload;
  while (true) {
    std::string url = client::events_target(name_) + "?limit=10000&max_bytes=4194304&missing=empty";
    client::add_parameter(url, "from", from);
    const auto page = target.get(url, "application/json");
    if (!page) { return std::unexpected(page.error()); }
    const auto events = values::json_items(client::json_member(page->body, "events").value_or(""));
    if (!events) { return client::failure(client::errc::bad_answer, "a page of " + name_ + " has no events"); }
    for (const std::string_view stored : *events) {
      const std::string text = client::json_string(client::json_member(stored, "key").value_or("")).value_or("");
      if (text.ends_with(kPayloadSuffix)) {
        payload_key = text.substr(0, text.size() - kPayloadSuffix.size());
        payload = client::json_member(stored, "data_base64").value_or("");
        continue;
      }
      const auto key = parse_held_key(text);
      if (!key) { return client::failure(client::errc::refused, name_ + " has an event that no standby has written"); }
      std::string event(client::json_member(stored, "data").value_or(""));
      if (!event.empty() && payload_key == text) {
        event.insert(event.size() - 1, std::string(kPayloadMember) + payload);
      }
      visit(*key, std::move(event));
    }
    if (client::json_member(page->body, "up_to_date") == "true") { return {}; }
    from = "after:" + std::string(page->header("Weir-Cursor"));
  }
}

}  // namespace weir::cli
