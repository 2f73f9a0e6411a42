// Reads a topic and its earlier rules from versions 5 to 10 of the saved state (state_image.hpp). Releases have stored
// those, so this never changes. Pure: no thread rule.
#pragma once

#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/tables/topics/topic_record.hpp"

namespace weir::broker {

/// The name points into the image.
[[nodiscard]] TopicRecord restore_topic_v10(ImageReader& image);
/// Reads what follows the entry.
[[nodiscard]] TopicRule restore_rule_v10(ImageReader& image);

}  // namespace weir::broker
