#include "wire/framed_bodies.hpp"

#include <memory>

#include "raft/check.hpp"

namespace weir::wire {

FramedBodies::FramedBodies(const BodyColumn& column, DecompressFrame decompress_frame)
    : column_(column),
      decompress_frame_(decompress_frame),
      framed_before_(std::size_t{column.frame_count()} + 1),
      plain_(column.frame_count()) {
  for (std::uint32_t number = 0; number < column.frame_count(); ++number) {
    framed_before_[number + 1] = framed_before_[number] + column.frame(number).plain_bytes;
  }
}

FramedBodies::~FramedBodies() {
  for (const std::atomic<char*>& each : plain_) { delete[] each.load(); }
}

std::string_view FramedBodies::bodies(std::uint32_t first, std::uint32_t count) const {
  const std::uint32_t begin = column_.begin(first);
  const std::uint32_t size = column_.begin(first + count) - begin;
  if (size == 0) { return {}; }
  const std::uint32_t number = column_.frame_from(first);
  if (number == column_.frame_count() || column_.frame_first_event[number] >= first + count) {
    return column_.unframed.substr(begin - framed_before_[number], size);
  }
  const std::uint32_t frame_first = column_.frame_first_event[number];
  WEIR_CHECK(frame_first <= first && first + count <= column_.frame_end_event[number], first, count);
  // The node that made the frame has decompressed it, and checksums have covered it since.
  const bool is_valid_frame = decompress(number);
  WEIR_CHECK(is_valid_frame, number);
  return {plain_[number].load() + (begin - column_.begin(frame_first)), size};
}

/// The entry says how large the result is. The size that the frame itself claims allocates nothing.
bool FramedBodies::decompress(std::uint32_t frame) const {
  if (is_decompressed(frame)) { return true; }
  const BodyFrame stored = column_.frame(frame);
  auto plain = std::make_unique_for_overwrite<char[]>(stored.plain_bytes);
  if (!decompress_frame_(stored.bytes, {plain.get(), stored.plain_bytes})) { return false; }
  char* const mine = plain.release();
  // Another thread may have been faster.
  if (char* none = nullptr; !plain_[frame].compare_exchange_strong(none, mine)) { delete[] mine; }
  return true;
}

}  // namespace weir::wire
