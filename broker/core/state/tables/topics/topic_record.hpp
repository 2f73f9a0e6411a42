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

}  // namespace weir::broker
