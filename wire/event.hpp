// The fields of an event, as all formats have them. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "raft/types.hpp"

namespace weir::wire {

struct Header {
  std::string_view name;
  std::string_view value;
  friend bool operator==(const Header&, const Header&) = default;
};

/// One event. Every field is a view into bytes that are owned elsewhere. Fields left out of an initializer are empty.
struct EventView {
  std::string_view topic{};
  std::string_view id{};            ///< 1-256 bytes of UTF-8; empty = no id, no deduplication
  std::string_view source{};        ///< part of the id's identity; empty unless given
  std::string_view key{};           ///< empty = none
  std::string_view content_type{};  ///< empty = application/octet-stream
  std::vector<Header> headers{};    ///< kept headers (docs/api/publishing.md), names in lower case
  std::string_view body{};
  /// If its id is stored with other content, it is a duplicate and not refused. From Level::webhooks on.
  bool may_differ = false;
};

/// A tombstone says that its key is deleted. It is an event of this content type without a body, so every format and
/// every client of any release keeps it what it is.
inline constexpr std::string_view kTombstoneType = "application/vnd.weir.tombstone";

[[nodiscard]] inline bool is_tombstone(std::string_view content_type, std::string_view body) {
  return body.empty() && content_type == kTombstoneType;
}

/// 128-bit XXH3. Equal hashes are only a hint: the stored event decides (docs/design/publishing.md#recognising-an-id).
struct Hash128 {
  std::uint64_t high = 0;
  std::uint64_t low = 0;
  friend auto operator<=>(const Hash128&, const Hash128&) = default;
};

/// Identifies an event id: the hash of its length-prefixed topic, source and id.
[[nodiscard]] Hash128 id_hash(std::string_view topic, std::string_view source, std::string_view id);
/// Stands for a key where the key itself must not outlive an erasure.
[[nodiscard]] inline Hash128 key_hash(std::string_view key) {
  return id_hash({}, {}, key);
}
/// Defines "the same content" for 422 id-reuse: the hash of the length-prefixed key, content type and body.
[[nodiscard]] Hash128 content_digest(const EventView& event);
/// The same from Level::normal_content on. It ignores the letter case of the media type, `charset=utf-8` and, in JSON,
/// line breaks and the blanks around it, because reading an event and publishing it again drops these. For an event
/// without any of them it equals content_digest().
[[nodiscard]] Hash128 normal_content_digest(const EventView& event);

}  // namespace weir::wire
