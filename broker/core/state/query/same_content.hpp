// When an id is repeated, its content must be the same. What "the same" means depends on the feature level.
// Values only: no thread rule.
#pragma once

#include <string>
#include <string_view>

#include "wire/event.hpp"
#include "wire/level.hpp"

namespace weir::broker {

/// The digest to remember of an event that is stored at this level.
[[nodiscard]] wire::Hash128 remembered_content(const wire::EventView& event, wire::Level level);

/// Stands for an event at every level.
struct ContentDigests {
  wire::Hash128 exact;
  wire::Hash128 normal;

  [[nodiscard]] static ContentDigests of(const wire::EventView& event) {
    return {.exact = wire::content_digest(event), .normal = wire::normal_content_digest(event)};
  }
};

/// Of key, content type and body.
[[nodiscard]] bool has_same_bytes(const wire::EventView& one, const wire::EventView& other);
/// From Level::packs on, the result is exactly that of a comparison with the remembered digest.
[[nodiscard]] bool is_same_content(const wire::EventView& stored, const wire::EventView& event, wire::Level level);
[[nodiscard]] bool is_same_content(const ContentDigests& stored, const wire::EventView& event, wire::Level level);
/// Compares with a remembered digest. One from the first level only stands for the spelling that was stored.
[[nodiscard]] bool is_same_content(const wire::Hash128& remembered, const wire::EventView& event, wire::Level level);

/// For a refusal: "another key and content type". Requires events that differ.
[[nodiscard]] std::string difference(const wire::EventView& stored, const wire::EventView& event);
/// The same where only a digest is left.
inline constexpr std::string_view kSomeDifference = "another payload, key or content type";

}  // namespace weir::broker
