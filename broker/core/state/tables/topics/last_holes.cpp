#include "broker/core/state/tables/topics/last_holes.hpp"

#include "broker/core/state/saving/schema_row.hpp"

namespace weir::broker {

void LastHole::add(Offset removed) {
  if (removed > end || removed.next() == first) { first = removed; }
  if (removed >= end) { end = removed.next(); }
}

void LastHole::compared(ImageWriter& image, TopicId partition) const {
  for (const std::uint64_t each : {partition.value, first.value, end.value}) { image.number(each); }
}

void LastHole::save(ImageWriter& image, TopicId partition) const {
  RowWriter writer;
  writer.finish(
      schema::CreateLastHole(writer.builder(), static_cast<std::uint32_t>(partition.value), first.value, end.value),
      image);
}

TopicId LastHole::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::LastHole>(image);
  if (row == nullptr) { return {}; }
  *this = {.first = Offset{row->first()}, .end = Offset{row->end()}};
  return TopicId{row->topic()};
}

}  // namespace weir::broker
