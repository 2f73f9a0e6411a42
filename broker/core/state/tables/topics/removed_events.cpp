#include "broker/core/state/tables/topics/removed_events.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/state/saving/schema_row.hpp"
#include "raft/check.hpp"
#include "values/checksum.hpp"
#include "values/little_endian.hpp"
#include "values/number.hpp"

namespace weir::broker {
namespace {

/// Copying so much takes about as long as encoding a row of another table.
constexpr std::size_t kCopiedBytesPerLook = 512;

}  // namespace

wire::PositionSet RemovedEvents::within(Position after, Position last) const {
  std::vector<Position> positions;
  for (auto row = rows_.upper_bound(after); row != rows_.end() && row->first <= last; ++row) {
    positions.push_back(row->first);
  }
  return wire::PositionSet(std::move(positions));
}

void RemovedEvents::toggle(Position position, Row row) {
  const std::array numbers{position.value, row.offset.value, row.topic.value};
  std::array<char, sizeof numbers> bytes;
  for (std::size_t i = 0; i < numbers.size(); ++i) { little_endian::store(&bytes[i * sizeof numbers[i]], numbers[i]); }
  digest_ ^= xxh3(std::string_view(bytes.data(), bytes.size()));
  is_saved_ = false;
}

void RemovedEvents::add(Position position, Row row) {
  rows_.emplace_hint(rows_.end(), position, row);
  by_topic_[row.topic].put(position);
  toggle(position, row);
}

void RemovedEvents::note_replaced_to(Position position) {
  replaced_to_ = position;
  is_saved_ = false;
}

void RemovedEvents::note_entry(raft::Index index) {
  last_entry_ = index;
  is_saved_ = false;
}

void RemovedEvents::note_loss() {
  if (std::exchange(last_before_loss_, last_entry_) != last_entry_) { is_saved_ = false; }
}

void RemovedEvents::erase(Position position) {
  const auto row = rows_.find(position);
  WEIR_CHECK(row != rows_.end(), position);
  const auto own = by_topic_.find(row->second.topic);
  own->second.erase(position);
  if (deleted_.contains(own->first)) { --deleted_count_; }
  if (own->second.empty()) {
    deleted_.erase(own->first);
    by_topic_.erase(own);
  }
  toggle(position, row->second);
  rows_.erase(row);
}

void RemovedEvents::drop_before(TopicId topic, Offset floor) {
  if (by_topic_.contains(topic)) { floors_.emplace_back(topic, floor); }
}

void RemovedEvents::drop_all(TopicId topic) {
  const auto own = by_topic_.find(topic);
  if (own == by_topic_.end() || !deleted_.insert(topic).second) { return; }
  deleted_count_ += own->second.size();
  floors_.emplace_back(topic, Offset{kNumberLimit});
}

void RemovedEvents::drop_within(Position after, Position last) {
  if (!rows_.empty()) { stretches_.push_back({.after = after, .last = last, .among = std::nullopt}); }
}

/// A compaction names far more positions than there are rows, so the steps go along the rows.
void RemovedEvents::drop_among(const wire::PositionSet& positions) {
  if (positions.empty() || rows_.empty()) { return; }
  constexpr std::uint64_t kWordBits = 64;
  const std::uint64_t first = std::max<std::uint64_t>(positions.words().front().number * kWordBits, 1);
  const std::uint64_t end = (positions.words().back().number + 1) * kWordBits;
  stretches_.push_back({.after = Position{first - 1}, .last = Position{end - 1}, .among = positions});
}

bool RemovedEvents::resume_dropping(std::size_t budget) {
  for (; !floors_.empty() && budget > 0; --budget) { step_below_floor(); }
  for (; !stretches_.empty() && budget > 0; --budget) { step_in_stretch(); }
  return floors_.empty() && stretches_.empty();
}

void RemovedEvents::step_below_floor() {
  const auto [topic, floor] = floors_.back();
  const auto own = by_topic_.find(topic);
  if (own != by_topic_.end() && rows_.at(*own->second.begin()).offset < floor) {
    erase(*own->second.begin());
  } else {
    floors_.pop_back();
  }
}

void RemovedEvents::step_in_stretch() {
  Stretch& stretch = stretches_.back();
  const auto row = rows_.upper_bound(stretch.after);
  if (row == rows_.end() || row->first > stretch.last) {
    stretches_.pop_back();
    return;
  }
  stretch.after = row->first;
  if (!stretch.among || stretch.among->contains(stretch.after)) { erase(stretch.after); }
}

// --- checkpoints

void RemovedEvents::save(ImageWriter& image) const {
  std::vector<std::uint64_t> positions(rows_.size());
  std::vector<std::uint64_t> offsets(rows_.size());
  std::vector<std::uint32_t> topics(rows_.size());
  for (std::size_t i = 0; const auto& [position, row] : rows_) {
    positions[i] = position.value;
    offsets[i] = row.offset.value;
    topics[i++] = static_cast<std::uint32_t>(row.topic.value);
  }
  RowWriter writer;
  writer.finish(schema::CreateRemovedEventsDirect(writer.builder(), &positions, &offsets, &topics, replaced_to_.value,
                                                  last_entry_.value, last_before_loss_.value),
                image);
}

void RemovedEvents::begin_saving() {
  written_bytes_ = 0;
  if (std::exchange(is_saved_, true)) { return; }
  ImageWriter image;
  save(image);
  saved_ = std::string(image.content());
}

bool RemovedEvents::go_on_saving(std::size_t& looks, ImageWriter& image) {
  for (; written_bytes_ < saved_.size() && looks > 0; --looks, written_bytes_ += kCopiedBytesPerLook) {
    image.text(std::string_view(saved_).substr(written_bytes_, kCopiedBytesPerLook));
  }
  return written_bytes_ >= saved_.size();
}

bool RemovedEvents::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::RemovedEvents>(image);
  if (row == nullptr) { return false; }
  const flatbuffers::uoffset_t count = row->positions()->size();
  if (row->offsets()->size() != count || row->topics()->size() != count) { return false; }
  for (flatbuffers::uoffset_t i = 0; i < count; ++i) {
    const Position position{row->positions()->Get(i)};
    if (!rows_.empty() && position <= rows_.rbegin()->first) { return false; }
    add(position, {.topic = TopicId{row->topics()->Get(i)}, .offset = Offset{row->offsets()->Get(i)}});
  }
  replaced_to_ = Position{row->replaced_to()};
  last_entry_ = raft::Index{row->last_entry()};
  last_before_loss_ = raft::Index{row->last_before_loss()};
  return true;
}

}  // namespace weir::broker
