#include "tests/sim/workload/framing.hpp"

#include <cstdint>
#include <string>
#include <variant>

#include "broker/core/history/shelf/local_state.hpp"
#include "tests/sim/sim_node.hpp"
#include "wire/framer.hpp"
#include "wire/publish_columns.hpp"

namespace weir::sim {
namespace {

[[nodiscard]] wire::PublishView with_frames(const wire::PublishView& request, std::size_t frame_bytes_min) {
  return wire::Framer(frame_bytes_min).framed(request);
}

[[nodiscard]] wire::PublishView written_from(const wire::PublishColumns& columns) {
  const wire::PublishColumns* const only = &columns;
  return wire::PublishView::verify_framed(wire::write_publish({&only, 1}, 0)).value();
}

[[nodiscard]] std::string with_flipped_bits(std::string_view bytes) {
  std::string flipped(bytes);
  for (char& each : flipped) { each = static_cast<char>(each ^ 1); }
  return flipped;
}

/// Valid frames of the right sizes, with other bodies in them.
[[nodiscard]] wire::PublishView with_wrong_frames(const wire::PublishView& plain, std::size_t frame_bytes_min) {
  wire::PublishColumns other = plain.columns();
  const std::string bodies = with_flipped_bits(other.body.unframed);
  other.body.unframed = bodies;
  const wire::PublishView wrong = with_frames(written_from(other), frame_bytes_min);
  const wire::PublishView right = with_frames(plain, frame_bytes_min);
  wire::PublishColumns mixed = right.columns();
  mixed.body.frames = wrong.columns().body.frames;
  return written_from(mixed);
}

[[nodiscard]] wire::PublishView with_wrong_digests(const wire::PublishView& framed) {
  wire::PublishColumns columns = framed.columns();
  const std::string digests = with_flipped_bits(columns.digest.blob);
  columns.digest.blob = digests;
  return written_from(columns);
}

}  // namespace

broker::WriteRequest perhaps_framed(const World& world, SimNode& node, broker::WriteRequest request) {
  const auto* const events = std::get_if<wire::PublishView>(&request);
  if (events == nullptr || !world.features.has(Feature::frames) ||
      node.node().state().level() < wire::Level::framed_events) {
    return request;
  }
  Dice dice(world.timeline.now_us());
  if (dice.chance(1, 3)) { return request; }
  const std::size_t frame_bytes_min = dice.between(1, 60);
  if (world.settings.mistake == Mistake::frame_unchecked) { return with_wrong_frames(*events, frame_bytes_min); }
  const wire::PublishView framed = with_frames(*events, frame_bytes_min);
  return world.settings.mistake == Mistake::digest_miscomputed ? with_wrong_digests(framed) : framed;
}

}  // namespace weir::sim
