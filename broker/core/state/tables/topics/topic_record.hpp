// One topic as bytes, in the saved state (state_image.hpp). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/tables/topics/topic_rows.hpp"

namespace weir::broker {

class RowReader;

struct TopicRecord {
  std::optional<TopicId> id;  ///< empty before version 10, where topics are numbered in their order
  Offset next_offset;
  Topic topic;
};

void save_topic(const TopicRecord& record, ImageWriter& image);
/// The name points into `reader`. Empty = what was saved makes no sense.
[[nodiscard]] std::optional<TopicRecord> restore_topic(ImageReader& image, RowReader& reader);

// --- versions 1 to 10 (topic_record_v10.cpp)
void save_topic_v10(const TopicRecord& record, ImageWriter& image, std::uint16_t version);
/// The name points into the image.
[[nodiscard]] TopicRecord restore_topic_v10(ImageReader& image);
void save_rule_v10(std::uint64_t entry, const TopicRule& rule, ImageWriter& image, std::uint16_t version);
/// Reads what follows the entry.
[[nodiscard]] TopicRule restore_rule_v10(ImageReader& image);

}  // namespace weir::broker
