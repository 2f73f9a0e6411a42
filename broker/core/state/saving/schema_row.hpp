// Rows of wire/state.fbs in a saved state. Only sources include this. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>
#include <vector>

#include "broker/core/state/saving/state_image.hpp"
#include "wire/state_generated.h"
#include "wire/topic.hpp"

namespace weir::broker {

namespace schema = wire::fbs::state;

class RowWriter {
 public:
  RowWriter() : builder_(kUsualBytes) {}

  [[nodiscard]] flatbuffers::FlatBufferBuilder& builder() { return builder_; }
  /// Call this before the row is begun.
  [[nodiscard]] auto text(std::string_view text) { return builder_.CreateString(text.data(), text.size()); }

  template <class Row>
  void finish(flatbuffers::Offset<Row> row, ImageWriter& image) {
    builder_.FinishSizePrefixed(row);
    image.text({reinterpret_cast<const char*>(builder_.GetBufferPointer()), builder_.GetSize()});
  }

 private:
  static constexpr std::size_t kUsualBytes = 512;

  flatbuffers::FlatBufferBuilder builder_;
};

class RowReader {
 public:
  /// Null if no such row follows; the image is then broken. Valid until the next call.
  template <class Row>
  [[nodiscard]] const Row* read(ImageReader& image) {
    const std::uint32_t size = image.count(1);
    const std::string_view bytes = image.text(size);
    // In the image, a row is not aligned.
    aligned_.resize(2 + (size / sizeof(std::uint64_t)));
    auto* const copy = reinterpret_cast<std::uint8_t*>(aligned_.data());
    std::memcpy(copy, &size, sizeof size);
    bytes.copy(reinterpret_cast<char*>(copy + sizeof size), bytes.size());
    flatbuffers::Verifier verifier(copy, sizeof size + size);
    if (size != 0 && verifier.VerifySizePrefixedBuffer<Row>(nullptr)) {
      return flatbuffers::GetSizePrefixedRoot<Row>(copy);
    }
    image.fail();
    return nullptr;
  }

 private:
  std::vector<std::uint64_t> aligned_;
};

[[nodiscard]] inline std::string_view text_in_row(const flatbuffers::String* text) {
  return {text->c_str(), text->size()};
}

[[nodiscard]] inline schema::Setting setting_for_row(const wire::Setting& setting) {
  return {setting.value, static_cast<std::uint8_t>(setting.kind)};
}

[[nodiscard]] inline wire::Setting setting_in_row(const schema::Setting* setting) {
  return setting == nullptr ? wire::Setting{}
                            : wire::Setting{.kind = wire::Setting::Kind{setting->kind()}, .value = setting->value()};
}

}  // namespace weir::broker
