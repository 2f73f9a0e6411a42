#include "broker/core/state/tables/topics/retractions.hpp"

#include "broker/core/names/topic.hpp"
#include "broker/core/state/saving/schema_row.hpp"
#include "values/checksum.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// They take 300 KiB. Members must agree on it.
constexpr std::uint32_t kRetractionBuckets = 4096;

}  // namespace

void RetractionRow::compared(ImageWriter& image, std::uint64_t number) const {
  for (const std::uint64_t each : {number, mark.at.value, index.value, time_ms}) { image.number(each); }
  image.number(static_cast<std::uint16_t>(kind));
  image.sized_text(topic);
  for (const std::uint64_t offset : offsets) { image.number(offset); }
  for (const std::uint64_t position : positions) { image.number(position); }
}

void RetractionRow::save(ImageWriter& image, std::uint64_t number) const {
  RowWriter writer;
  const auto name = writer.text(topic);
  const auto saved_offsets = writer.builder().CreateVector(offsets);
  const auto saved_positions = writer.builder().CreateVector(positions);
  writer.finish(schema::CreateRetraction(writer.builder(), number, mark.at.value, index.value, time_ms,
                                         static_cast<std::uint8_t>(kind), name, saved_offsets, saved_positions),
                image);
}

std::uint64_t RetractionRow::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::Retraction>(image);
  if (row == nullptr) { return 0; }
  kind = Kind{row->kind()};
  topic = text_in_row(row->topic());
  offsets.assign(row->offsets()->begin(), row->offsets()->end());
  positions.assign(row->positions()->begin(), row->positions()->end());
  mark = {.number = row->number(), .at = Position{row->at()}};
  index = raft::Index{row->index()};
  time_ms = row->time_ms();
  return mark.number;
}

void DroppedRetraction::compared(ImageWriter& image, std::uint32_t bucket) const {
  image.number(bucket);
  image.number(mark.number);
  image.number(mark.at.value);
}

void DroppedRetraction::save(ImageWriter& image, std::uint32_t bucket) const {
  RowWriter writer;
  writer.finish(schema::CreateDroppedRetraction(writer.builder(), bucket, mark.number, mark.at.value), image);
}

std::uint32_t DroppedRetraction::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::DroppedRetraction>(image);
  if (row == nullptr) { return 0; }
  mark = {.number = row->number(), .at = Position{row->at()}};
  return row->bucket();
}

std::uint32_t retraction_bucket(std::string_view pattern) {
  const std::string_view level = values::whole_topic(pattern).substr(0, pattern.find('/'));
  if (Pattern::is_any(level) || Pattern::is_rest(level)) { return kBucketOfAllTopics; }
  return 1 + static_cast<std::uint32_t>(xxh3(level, 0) % kRetractionBuckets);
}

RetractionMark last_dropped(const DroppedRetractions& dropped, std::uint32_t bucket) {
  const DroppedRetraction* const row = dropped.find(bucket);
  return row == nullptr ? RetractionMark{} : row->mark;
}

RetractionMark last_retraction(const Retractions& kept, const DroppedRetractions& dropped) {
  return kept.rows().empty() ? last_dropped(dropped) : kept.rows().rbegin()->second.mark;
}

}  // namespace weir::broker
