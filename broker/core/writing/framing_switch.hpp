// Decides whether a node compresses its clients' batches into frames (docs/design/publishing.md#frames). That makes
// packing cheap, and packs larger. So it begins when packing is behind, and lasts until the load falls: if it ended
// with the backlog, the backlog would return. Values only: no thread rule.
#pragma once

#include <algorithm>
#include <cstdint>

namespace weir::broker {

class FramingSwitch {
 public:
  /// An eighth of what one packer takes. Below that, even a slow machine packs plain entries in time.
  static constexpr std::uint64_t kBusyBytesPerS = std::uint64_t{8} << 20U;
  /// The load is measured over this time, which an election or a slow fsync does not fill.
  static constexpr std::uint64_t kWindowUs = 3'000'000;

  struct Load {
    bool is_behind = false;          ///< packing, on any member
    std::uint64_t stored_bytes = 0;  ///< of all bodies so far; a snapshot may lower it
  };

  void observe(Load load, std::uint64_t now_us) {
    if (!load.is_behind && now_us - began_us_ < kWindowUs) { return; }
    const std::uint64_t bytes = load.stored_bytes - std::min(load.stored_bytes, began_bytes_);
    is_on_ = load.is_behind || (is_on_ && bytes >= (now_us - began_us_) / 1000 * (kBusyBytesPerS / 1000));
    began_us_ = now_us;
    began_bytes_ = load.stored_bytes;
  }
  [[nodiscard]] bool is_on() const { return is_on_; }

 private:
  bool is_on_ = false;
  std::uint64_t began_us_ = 0;  ///< the current window
  std::uint64_t began_bytes_ = 0;
};

}  // namespace weir::broker
