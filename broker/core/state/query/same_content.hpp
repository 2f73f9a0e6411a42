// When an id is repeated, its content must be the same. What "the same" means depends on the feature level.
// Values only: no thread rule.
//
// A digest that an entry carries is used in place of its body. A pack has only that digest, and members must decide
// alike whatever they have packed. The body is decompressed only where the digest differs from the stored one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "wire/event.hpp"
#include "wire/level.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// An event of an entry, or of a request.
struct EventRef {
  const wire::PublishView* events = nullptr;  ///< null = none
  std::uint32_t ordinal = 0;

  /// Only its key, content type and body.
  [[nodiscard]] wire::EventView content() const;
};

/// The digest to remember of an event that is stored at this level.
[[nodiscard]] wire::Hash128 remembered_content(EventRef event, wire::Level level);

/// Stands for an event in comparisons at one level.
struct ContentDigests {
  wire::Hash128 exact;  ///< only below Level::packs
  wire::Hash128 normal;

  [[nodiscard]] static ContentDigests of(EventRef event, wire::Level level);
};

/// Of key, content type and body.
[[nodiscard]] bool has_same_bytes(const wire::EventView& one, const wire::EventView& other);
/// Whether they have the same bytes, and neither carries a digest. Then each can stand for the other.
[[nodiscard]] bool are_twins(EventRef one, EventRef other);
/// From Level::packs on, the result is exactly that of a comparison with the remembered digest.
[[nodiscard]] bool is_same_content(EventRef stored, EventRef event, wire::Level level);
[[nodiscard]] bool is_same_content(const ContentDigests& stored, EventRef event, wire::Level level);
/// Compares with a remembered digest. One from the first level only stands for the spelling that was stored.
[[nodiscard]] bool is_same_content(const wire::Hash128& remembered, EventRef event, wire::Level level);

/// For a refusal: "another key and content type". Requires events that differ.
[[nodiscard]] std::string difference(const wire::EventView& stored, const wire::EventView& event);
/// The same where only a digest is left.
inline constexpr std::string_view kSomeDifference = "another payload, key or content type";

}  // namespace weir::broker
