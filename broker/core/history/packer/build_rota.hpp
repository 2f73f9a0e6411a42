// Spreads the builds of packs over the time that they have. All members learn of a cut at the same moment. If all then
// built flat out, every majority would be slow at once, and so would every publish. So while publishers are busy and
// packing keeps up, the members take turns. They need no messages for that, as a build takes each about as long.
// Runs on the core strand.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace weir::broker {

class BuildRota {
 public:
  /// This member's place among `count`.
  struct Turn {
    std::size_t place = 0;
    std::size_t count = 1;
  };

  /// Call while a job waits and none is being built. Without a turn, there is no reason or no time to wait.
  [[nodiscard]] bool may_begin(std::optional<Turn> turn, std::uint64_t now_us) {
    if (turn && !due_us_) { due_us_ = now_us + turn->place * build_us_; }
    return !turn || now_us >= *due_us_;
  }
  void built(std::optional<Turn> turn, std::uint64_t took_us, std::uint64_t now_us) {
    build_us_ = std::min(took_us, kBuildUsMax);
    due_us_ = now_us + (turn ? (turn->count - 1) * build_us_ : 0);
  }
  /// No job waits, so the next one begins a new round.
  void idle(std::uint64_t now_us) {
    if (due_us_ && now_us >= *due_us_) { due_us_.reset(); }
  }

 private:
  /// A build that took longer has waited for something else.
  static constexpr std::uint64_t kBuildUsMax = 3'000'000;

  std::uint64_t build_us_ = 1'000'000;  ///< of the last build; at first, that of a full pack on a slow processor
  std::optional<std::uint64_t> due_us_;
};

}  // namespace weir::broker
