// Collects single events, and makes one write of them: a bundle (docs/design/publishing.md#merging-single-events).
// Used on one net thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/service/write/lane_write.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// The size of all its texts.
[[nodiscard]] std::size_t unencoded_bytes(const wire::EventView& event);

class EventBundler {
 public:
  /// A larger event costs more by its bytes than by its request.
  static constexpr std::size_t kEventBytesMax = std::size_t{4} << 10U;
  /// About one frame, which then compresses as well as any.
  static constexpr std::size_t kBytesMax = std::size_t{128} << 10U;

  /// Whether the event may share a bundle.
  [[nodiscard]] static bool suits(const wire::EventView& event, const WriteOptions& options);

  explicit EventBundler(std::uint32_t timeout_ms) : timeout_ms_(timeout_ms) {}

  /// Whether there is room for an event with these options. The events of a bundle have the same timeout.
  [[nodiscard]] bool takes(const WriteOptions& options) const;
  /// Copies the event. Requires suits() and takes().
  void add(const wire::EventView& event, LaneWrite::Done done);
  /// A lone event becomes an ordinary request. Requires an event.
  [[nodiscard]] LaneWrite finish() &&;

  [[nodiscard]] std::size_t count() const { return dones_.size(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  std::uint32_t timeout_ms_;
  wire::PublishBuilder events_;
  std::vector<LaneWrite::Done> dones_;
  std::size_t bytes_ = 0;
};

}  // namespace weir::broker
