#include "broker/core/state/tables/topics/key_deletes.hpp"

#include "broker/core/state/saving/schema_row.hpp"

namespace weir::broker {

void DeletedKey::compared(ImageWriter& image, const Key& key) const {
  for (const std::uint64_t each : {key.first.value, key.second.high, key.second.low, position.value}) {
    image.number(each);
  }
  image.number(partition);
}

void DeletedKey::save(ImageWriter& image, const Key& key) const {
  RowWriter writer;
  const schema::Hash hash(key.second.high, key.second.low);
  writer.finish(schema::CreateDeletedKey(writer.builder(), static_cast<std::uint32_t>(key.first.value), &hash,
                                         position.value, partition),
                image);
}

DeletedKey::Key DeletedKey::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::DeletedKey>(image);
  if (row == nullptr) { return {}; }
  *this = {.position = Position{row->position()}, .partition = row->partition()};
  return {TopicId{row->topic()}, wire::Hash128{.high = row->key()->high(), .low = row->key()->low()}};
}

void ErasedKey::compared(ImageWriter& image, const Key& key) {
  for (const std::uint64_t each : {key.first.value, key.second.high, key.second.low}) { image.number(each); }
}

void ErasedKey::save(ImageWriter& image, const Key& key) {
  RowWriter writer;
  const schema::Hash hash(key.second.high, key.second.low);
  writer.finish(schema::CreateErasedKey(writer.builder(), static_cast<std::uint32_t>(key.first.value), &hash), image);
}

ErasedKey::Key ErasedKey::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::ErasedKey>(image);
  if (row == nullptr) { return {}; }
  return {TopicId{row->topic()}, wire::Hash128{.high = row->key()->high(), .low = row->key()->low()}};
}

}  // namespace weir::broker
