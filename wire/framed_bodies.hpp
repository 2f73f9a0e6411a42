// The bodies of an entry that has frames. Each frame is decompressed when one of its bodies is first read, and then
// kept. Private to wire/*.cpp. Any number of threads may read at once. The entry's bytes outlive it.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>
#include <vector>

#include "wire/publish_columns.hpp"

namespace weir::wire {

class FramedBodies {
 public:
  /// Requires a column that breaks no rule.
  FramedBodies(const BodyColumn& column, DecompressFrame decompress_frame);
  ~FramedBodies();
  FramedBodies(const FramedBodies&) = delete;
  FramedBodies& operator=(const FramedBodies&) = delete;

  /// These three are those of PublishView.
  [[nodiscard]] std::string_view bodies(std::uint32_t first, std::uint32_t count) const;
  [[nodiscard]] bool decompress(std::uint32_t frame) const;
  [[nodiscard]] bool is_decompressed(std::uint32_t frame) const { return plain_[frame].load() != nullptr; }

 private:
  BodyColumn column_;
  DecompressFrame decompress_frame_;
  std::vector<std::uint32_t> framed_before_;       ///< by frame, and one more: the plain size of all earlier frames
  mutable std::vector<std::atomic<char*>> plain_;  ///< by frame; owned, and set once
};

}  // namespace weir::wire
