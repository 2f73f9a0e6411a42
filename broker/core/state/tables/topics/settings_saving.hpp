// Settings as bytes, in the saved state (state_image.hpp). Members compare digests of them. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/core/state/saving/state_image.hpp"
#include "wire/topic.hpp"

namespace weir::broker {

/// For `compact`, and settings like it: 0 not set, 1 off, 2 on.
[[nodiscard]] std::uint8_t compact_number(std::optional<bool> compact);
[[nodiscard]] std::optional<bool> compact_of(unsigned number);
/// The compact_number() of each such setting, in two bits.
[[nodiscard]] unsigned switch_bits(const wire::TopicSettings& settings);

void save_settings(ImageWriter& image, const wire::TopicSettings& settings);
void save_settings(ImageWriter& image, const wire::SenderSettings& settings);

// --- Empty = what was saved makes no sense.
[[nodiscard]] std::optional<wire::TopicSettings> restore_topic_settings(ImageReader& image);
[[nodiscard]] std::optional<wire::SenderSettings> restore_sender_settings(ImageReader& image);

}  // namespace weir::broker
