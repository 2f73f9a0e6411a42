// Compresses the bodies of a publish request into frames, which network, log and packs then carry unchanged
// (docs/design/publishing.md#frames). From Level::framed_events on. An object belongs to one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "wire/publish_entry.hpp"

struct ZSTD_CCtx_s;

namespace weir::wire {

/// Consecutive events of one topic become a frame if their bodies have this size. Less would compress badly.
inline constexpr std::size_t kBodyFrameBytesMin = std::size_t{8} << 10U;
/// A reader of one event decompresses no more than this, unless that event is larger.
inline constexpr std::size_t kBodyFrameBytesMax = std::size_t{128} << 10U;
/// A pack takes a frame into one block, with all other columns of its events.
inline constexpr std::uint32_t kBodyFrameEventsMax = 4096;

class Framer {
 public:
  /// Requires 0 < `frame_bytes_min` <= kBodyFrameBytesMin.
  explicit Framer(std::size_t frame_bytes_min = kBodyFrameBytesMin) : frame_bytes_min_(frame_bytes_min) {}

  /// The request with frames and digests, or as it is if that gains nothing or would be too large. Requires a request
  /// without frames.
  [[nodiscard]] PublishView framed(const PublishView& request);

 private:
  struct Closer {
    void operator()(ZSTD_CCtx_s* context) const noexcept;
  };
  /// The new columns of a request, up to the event `next`.
  struct Progress {
    std::uint32_t next = 0;
    std::uint32_t topic_end = 0;  ///< the first event from `next` on that has another topic, once that is known
    std::vector<std::uint32_t> first_events = {};
    std::vector<std::uint32_t> end_events = {};
    std::vector<std::uint32_t> frame_ends = {};
    std::string frames = {};
    std::vector<std::uint32_t> digest_ends = {};
    std::string digests = {};
  };

  [[nodiscard]] static std::uint32_t end_of_span(const PublishView& request, Progress& progress);
  void add_frame(const PublishView& request, std::uint32_t first, std::uint32_t end, Progress& progress);
  static void add_digests(const PublishView& request, std::uint32_t first, std::uint32_t end, Progress& progress);
  [[nodiscard]] static std::optional<PublishView> finish(const PublishView& request, Progress& progress);

  std::size_t frame_bytes_min_;
  std::unique_ptr<ZSTD_CCtx_s, Closer> context_;  ///< made for the first frame
  std::vector<char> scratch_;                     ///< for a frame, and for its bodies again
};

}  // namespace weir::wire
