#include "wire/framer.hpp"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "raft/check.hpp"
#include "values/compression/zstd_frames.hpp"
#include "values/little_endian.hpp"
#include "wire/entry_limits.hpp"
#include "wire/publish_columns.hpp"

namespace weir::wire {
namespace {

bool decompress_exactly(std::string_view frame, std::span<char> out) {
  return values::decompress_zstd(frame, out) == out.size();  // an error code is no valid size
}

}  // namespace

std::expected<PublishView, Error> PublishView::verify_framed(raft::Bytes data) {
  return verify_with(std::move(data), &decompress_exactly);
}

void Framer::Closer::operator()(ZSTD_CCtx* context) const noexcept {
  ZSTD_freeCCtx(context);
}

PublishView Framer::framed(const PublishView& request) {
  WEIR_CHECK(!request.has_frames());
  const BodyColumn& bodies = request.columns().body;
  if (bodies.plain_bytes() < frame_bytes_min_) { return request; }
  Progress progress;
  while (progress.next < request.event_count()) {
    const std::uint32_t first = progress.next;
    const std::uint32_t end = std::min(end_of_span(request, progress), first + kBodyFrameEventsMax);
    const std::size_t bytes = bodies.begin(end) - bodies.begin(first);
    // The topics that begin with `$` hold envelopes, which apply has to open.
    if (bytes >= frame_bytes_min_ && !request.topic(first).starts_with('$')) {
      add_frame(request, first, end, progress);
    }
    progress.next = end;
  }
  return finish(request, progress).value_or(request);
}

std::uint32_t Framer::end_of_span(const PublishView& request, Progress& progress) {
  const PublishColumns& columns = request.columns();
  const std::uint32_t first = progress.next;
  std::uint32_t& end = progress.topic_end;
  while (end < columns.event_count() && columns.topic.number(end) == columns.topic.number(first)) { ++end; }
  const std::size_t begin = columns.body.begin(first);
  if (columns.body.begin(end) - begin <= kBodyFrameBytesMax) { return end; }
  // What is left behind this span must be enough for another frame.
  const auto fitting = std::ranges::upper_bound(columns.body.ends, begin + kBodyFrameBytesMax - kBodyFrameBytesMin);
  return std::max(first + 1, static_cast<std::uint32_t>(fitting - columns.body.ends.begin()));
}

/// All members will keep only the frame. So unless it gives the bodies back, they stay as they are.
void Framer::add_frame(const PublishView& request, std::uint32_t first, std::uint32_t end, Progress& progress) {
  if (context_ == nullptr) {
    context_.reset(ZSTD_createCCtx());
    if (context_ != nullptr && ZSTD_isError(values::use_light_zstd(context_.get())) != 0) { context_.reset(); }
    if (context_ == nullptr) { return; }
  }
  const std::string_view plain = request.bodies(first, end - first);
  const std::size_t bound = ZSTD_compressBound(plain.size());
  scratch_.resize(std::max(scratch_.size(), bound + plain.size()));
  const std::size_t size = ZSTD_compress2(context_.get(), scratch_.data(), bound, plain.data(), plain.size());
  if (ZSTD_isError(size) != 0) { return; }
  const std::string_view frame(scratch_.data(), size);
  const std::span<char> again(scratch_.data() + bound, plain.size());
  if (!decompress_exactly(frame, again) || std::string_view(again.data(), again.size()) != plain) { return; }
  progress.first_events.push_back(first);
  progress.end_events.push_back(end);
  progress.frames += frame;
  progress.frame_ends.push_back(static_cast<std::uint32_t>(progress.frames.size()));
  add_digests(request, first, end, progress);
}

/// Only an id, or the key of a batch, makes anybody ask for a digest.
void Framer::add_digests(const PublishView& request, std::uint32_t first, std::uint32_t end, Progress& progress) {
  const PublishColumns& columns = request.columns();
  const bool has_key = columns.request_id.present();
  if (!has_key && !columns.id.present()) { return; }
  std::string& digests = progress.digests;
  progress.digest_ends.resize(first, static_cast<std::uint32_t>(digests.size()));
  for (std::uint32_t ordinal = first; ordinal < end; ++ordinal) {
    if (has_key || !columns.id.at(ordinal).empty()) {
      const Hash128 digest = normal_content_digest(request, ordinal);
      little_endian::append(digests, digest.high);
      little_endian::append(digests, digest.low);
    }
    progress.digest_ends.push_back(static_cast<std::uint32_t>(digests.size()));
  }
}

std::optional<PublishView> Framer::finish(const PublishView& request, Progress& progress) {
  if (progress.first_events.empty()) { return std::nullopt; }
  std::string unframed;
  std::uint32_t passed = 0;
  for (std::size_t number = 0; number < progress.first_events.size(); ++number) {
    unframed += request.bodies(passed, progress.first_events[number] - passed);
    passed = progress.end_events[number];
  }
  unframed += request.bodies(passed, request.event_count() - passed);
  PublishColumns columns = request.columns();
  columns.body.unframed = unframed;
  columns.body.frame_first_event = progress.first_events;
  columns.body.frame_end_event = progress.end_events;
  columns.body.frames = {progress.frame_ends, progress.frames};
  if (!progress.digests.empty()) {
    progress.digest_ends.resize(request.event_count(), static_cast<std::uint32_t>(progress.digests.size()));
    columns.digest = {progress.digest_ends, progress.digests};
  }
  const PublishColumns* const only = &columns;
  auto framed = PublishView::verify_framed(write_publish({&only, 1}, request.time_ms()));
  if (!framed || std::max(framed->bytes().size(), framed->plain_bytes()) > kEntryBytesMax) { return std::nullopt; }
  return *std::move(framed);
}

}  // namespace weir::wire
