#include "broker/core/state/tables/topics/letter_topics.hpp"

#include "broker/core/state/saving/schema_row.hpp"

namespace weir::broker {

void LetterTopic::compared(ImageWriter& image, const std::string& topic) {
  image.sized_text(topic);
}

void LetterTopic::save(ImageWriter& image, const std::string& topic) {
  RowWriter writer;
  const auto name = writer.text(topic);
  writer.finish(schema::CreateLetterTopic(writer.builder(), name), image);
}

std::string LetterTopic::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::LetterTopic>(image);
  return row == nullptr ? std::string() : std::string(text_in_row(row->topic()));
}

}  // namespace weir::broker
