#include "broker/core/reading/envelope_cache.hpp"

#include <string>
#include <utility>
#include <vector>

namespace weir::broker {
namespace {

/// A node of the map, and the allocator's rounding.
constexpr std::size_t kCopyOverheadBytes = 96;
/// The sizes in a copy, the envelope's own headers, and a usual topic, key and content type.
constexpr std::size_t kUsualTextBytes = 160;
/// Envelopes that lie this close in the log are read together, with those between them.
constexpr std::uint64_t kNearOffsets = 64;
/// Keeping so many takes one or two milliseconds.
constexpr std::uint64_t kEnvelopesPerRead = 4096;
/// Buckets, which hold one copy on average at most.
constexpr std::size_t kStaleLooks = 64;

[[nodiscard]] std::size_t copy_bytes(const EventCopy& envelope) {
  return kCopyOverheadBytes + envelope.bytes();
}

}  // namespace

EnvelopeCache::EnvelopeCache(const Uses& uses, const Scope& scope, std::string_view topic)
    : node_(uses), scope_(scope), selector_{.patterns = {Pattern::internal(std::string(topic))}} {}

std::size_t EnvelopeCache::bytes_of(const ScheduledEvent& event) {
  return kCopyOverheadBytes + kUsualTextBytes + event.name.size() + event.payload_bytes;
}

const EventCopy* EnvelopeCache::find(Position position) const {
  const auto known = envelopes_.find(position);
  return known == envelopes_.end() ? nullptr : &known->second;
}

void EnvelopeCache::fetch(Places places, std::size_t bytes_max, Done done) {
  read(std::make_shared<Fetch>(Fetch{.places = std::move(places), .bytes_max = bytes_max, .done = std::move(done)}));
}

void EnvelopeCache::read(const FetchPtr& fetch) {
  Places& places = fetch->places;
  while (!places.empty() && envelopes_.contains(places.begin()->first)) { places.erase(places.begin()); }
  if (places.empty() || fetch->bytes >= fetch->bytes_max) { return fetch->done(fetch->bytes); }
  if (places.begin()->first > node_.state.shelf()->last_position) { return read_log(fetch); }
  node_.pace.ask(scope_.guard([this, fetch] { read_pack(fetch); }));
}

void EnvelopeCache::continue_later(const FetchPtr& fetch) {
  node_.turns.later(scope_.guard([this, fetch] { read(fetch); }));
}

void EnvelopeCache::read_pack(const FetchPtr& fetch) {
  const Shelf& shelf = *node_.state.shelf();
  // A snapshot that was installed during the wait may have fewer packs.
  if (fetch->places.begin()->first > shelf.last_position) { return read_log(fetch); }
  const std::size_t pack = shelf.first_after(fetch->places.begin()->first.prev());
  const Position end = pack < shelf.packs.size() ? shelf.packs[pack].row.last_position : shelf.last_position;
  std::vector<Position> positions;
  for (const auto& [position, offset] : fetch->places) {
    if (position > end || positions.size() == kEnvelopesPerRead) { break; }
    positions.push_back(position);
  }
  node_.packs.pick(selector_.patterns.front().text(), std::move(positions),
                   scope_.guard([this, fetch, end](std::expected<PickedEvents, ReadError> picked) {
                     if (picked) {
                       node_.pace.unpacked(picked->fetched_bytes);
                       for (auto& [position, copy] : picked->events) { keep(*fetch, position, std::move(copy)); }
                     }
                     // A pack that cannot be read does not keep the others from being read.
                     fetch->pass(picked ? picked->passed : end);
                     continue_later(fetch);
                   }));
}

void EnvelopeCache::read_log(const FetchPtr& fetch) {
  const auto [start, first] = *fetch->places.begin();
  Offset last = first;
  for (const auto& [position, offset] : fetch->places) {
    if (offset - last > kNearOffsets || offset - first >= kEnvelopesPerRead) { break; }
    last = offset;
  }
  ReadState from;
  from.after = start.prev();
  from.known_losses = wire::kAllLosses;
  node_.log.read(selector_, from, {.events_max = last - first + 1},
                 scope_.guard([this, fetch](const std::expected<ReadBatch, ReadError>& batch) {
                   batch ? keep_wanted(*fetch, *batch) : fetch->places.clear();
                   continue_later(fetch);
                 }));
}

/// If the batch lacks the first one, that was delivered or cancelled, and is gone.
void EnvelopeCache::keep_wanted(Fetch& fetch, const ReadBatch& batch) {
  Position passed = fetch.places.begin()->first;
  auto wanted = fetch.places.begin();
  for (const ReadEvent& event : batch.events) {
    for (; wanted != fetch.places.end() && wanted->first <= event.position; ++wanted) {
      passed = wanted->first;
      if (passed == event.position) { keep(fetch, passed, EventCopy(event.view())); }
    }
  }
  fetch.pass(passed);
}

void EnvelopeCache::keep(Fetch& fetch, Position position, EventCopy copy) {
  if (envelopes_.contains(position)) { return; }
  const std::size_t bytes = copy_bytes(copy);
  envelopes_.emplace(position, std::move(copy));
  bytes_ += bytes;
  fetch.bytes += bytes;
}

void EnvelopeCache::erase(Position position) {
  if (const auto erased = envelopes_.extract(position); !erased.empty()) { bytes_ -= copy_bytes(erased.mapped()); }
}

void EnvelopeCache::drop_stale() {
  for (std::size_t looks = kStaleLooks; looks > 0 && !envelopes_.empty(); --looks) {
    next_bucket_ = (next_bucket_ + 1) % envelopes_.bucket_count();
    for (auto each = envelopes_.begin(next_bucket_); each != envelopes_.end(next_bucket_);) {
      const Position position = (each++)->first;
      if (node_.state.schedule().find(position) == nullptr) { erase(position); }
    }
  }
}

void EnvelopeCache::clear() {
  envelopes_ = decltype(envelopes_)();  // frees the buckets too
  bytes_ = 0;
}

}  // namespace weir::broker
