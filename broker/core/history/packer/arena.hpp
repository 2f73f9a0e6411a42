// Holds copies of many small values, which stay in place and are all freed together. One thread at a time.
#pragma once

#include <cstddef>
#include <memory>
#include <new>
#include <span>
#include <string_view>
#include <type_traits>
#include <vector>

namespace weir::broker {

class Arena {
 public:
  template <class Value>
    requires std::is_trivially_destructible_v<Value>
  [[nodiscard]] const Value* copy_value(const Value& value) {
    static_assert(alignof(Value) <= kAlignment);
    return new (take(sizeof(Value))) Value(value);
  }
  [[nodiscard]] std::string_view copy_text(std::string_view text) {
    if (text.empty()) { return {}; }
    char* const copy = take(text.size());
    text.copy(copy, text.size());
    return {copy, text.size()};
  }

 private:
  /// Chunks of one size fit into whatever the last pack has freed, unlike the ever larger ones of a
  /// std::pmr::monotonic_buffer_resource.
  static constexpr std::size_t kChunkBytes = std::size_t{256} << 10U;
  /// A larger value gets a chunk of its own, so that little of each chunk is left unused.
  static constexpr std::size_t kSharedBytesMax = kChunkBytes / 16;
  static constexpr std::size_t kAlignment = alignof(void*);

  [[nodiscard]] char* take(std::size_t bytes) {
    if (bytes > kSharedBytesMax) { return new_chunk(bytes); }
    const std::size_t padded = (bytes + kAlignment - 1) / kAlignment * kAlignment;
    if (padded > free_.size()) { free_ = {new_chunk(kChunkBytes), kChunkBytes}; }
    char* const taken = free_.data();
    free_ = free_.subspan(padded);
    return taken;
  }
  [[nodiscard]] char* new_chunk(std::size_t bytes) {
    return chunks_.emplace_back(std::make_unique_for_overwrite<char[]>(bytes)).get();
  }

  std::vector<std::unique_ptr<char[]>> chunks_;
  std::span<char> free_;
};

}  // namespace weir::broker
