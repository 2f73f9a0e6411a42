#include "broker/core/state/tables/pack_table.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace weir::broker {
namespace {

template <class Row>
[[nodiscard]] std::string saved_form(const Row& row) {
  ImageWriter image;
  row.save(image);
  return std::string(image.content());
}

}  // namespace

void PackRow::save(ImageWriter& image) const {
  for (const std::uint64_t each :
       {number, first_index.value, last_index.value, after.value, last_position.value, last_time_ms}) {
    image.number(each);
  }
}

PackRow PackRow::restore(ImageReader& image) {
  return {.number = image.u64(),
          .first_index = raft::Index{image.u64()},
          .last_index = raft::Index{image.u64()},
          .after = Position{image.u64()},
          .last_position = Position{image.u64()},
          .last_time_ms = image.u64()};
}

void StoredPack::save(ImageWriter& image) const {
  for (const std::uint64_t each :
       {stored_at.value, copy.pack, copy.begun.value, copy.bytes, copy.body_bytes, copy.rest_checksum}) {
    image.number(each);
  }
  for (const std::uint64_t each : copy.facts) { image.number(each); }
  image.sized_text(copy.key);
}

StoredPack StoredPack::restore(ImageReader& image) {
  const raft::Index stored_at{image.u64()};
  wire::PackCopy copy{.pack = image.u64(),
                      .begun = raft::Index{image.u64()},
                      .bytes = image.u64(),
                      .body_bytes = image.u64(),
                      .rest_checksum = image.u64()};
  for (std::uint64_t& each : copy.facts) { each = image.u64(); }
  copy.key = image.text(image.u16());
  return {.copy = std::move(copy), .stored_at = stored_at};
}

const PackRow* PackTable::first_at(std::uint64_t time_ms) const {
  const std::size_t place = rows_.partition_point([time_ms](const PackRow& row) { return row.last_time_ms < time_ms; });
  return place == rows_.size() ? nullptr : &rows_[place];
}

std::size_t PackTable::count_before(raft::Index index) const {
  return rows_.partition_point([index](const PackRow& row) { return row.last_index < index; });
}

std::uint64_t PackTable::digest() const {
  return totals_.digest() + stored_totals_.digest() + packed_to_.value + replaced_to_.value + cleaned_to_.value;
}

void PackTable::cut(PackRow row) {
  packed_to_ = row.last_index;
  last_position_ = std::max(last_position_, row.last_position);
  last_time_ms_ = std::max(last_time_ms_, row.last_time_ms);
  row.last_time_ms = last_time_ms_;
  if (row.first_index <= row.last_index) { insert(row); }
}

std::optional<PackRow> PackTable::merge(std::uint64_t number, raft::Index first, raft::Index last) {
  auto merged = take_out(first, last);
  if (merged) {
    merged->number = number;
    insert(*merged);
  }
  return merged;
}

void PackTable::compact(Position cleaned_to) {
  replaced_to_ = last_position_;
  cleaned_to_ = std::max(cleaned_to_, std::min(cleaned_to, last_position_));
}

std::optional<PackRow> PackTable::drop(raft::Index first, raft::Index last) {
  return take_out(first, last);
}

void PackTable::store(raft::Index first, const StoredPack& stored) {
  const PackRow* const row = rows_.find(first.value);
  const StoredPack* const before = stored_.find(stored.copy.pack);
  if (row == nullptr || row->number != stored.copy.pack) { return; }
  if (before != nullptr && stored.copy.begun < before->stored_at) { return; }
  forget_copy(stored.copy.pack);
  insert(stored);
}

void PackTable::insert(const StoredPack& stored) {
  stored_totals_.add(saved_form(stored));
  stored_.put(stored.copy.pack, stored);
}

void PackTable::forget_copy(std::uint64_t number) {
  if (const StoredPack* const stored = stored_.find(number)) {
    stored_totals_.take_out(saved_form(*stored));
    stored_.erase(number);
  }
}

void PackTable::insert(const PackRow& row) {
  totals_.add(saved_form(row));
  rows_.put(row.first_index.value, row);
}

std::optional<PackRow> PackTable::take_out(raft::Index first, raft::Index last) {
  const std::size_t front = count_before(first);
  const std::size_t back = count_before(last);
  if (front > back || back == rows_.size() || rows_[front].first_index != first || rows_[back].last_index != last) {
    return std::nullopt;
  }
  PackRow whole = rows_[back];
  whole.first_index = first;
  whole.after = rows_[front].after;
  for (std::size_t left = back - front + 1; left > 0; --left) {
    totals_.take_out(saved_form(rows_[front]));
    forget_copy(rows_[front].number);
    rows_.erase(rows_[front].first_index.value);
  }
  return whole;
}

void PackTable::note_removal(raft::Index index, std::uint64_t time_ms) {
  last_removal_ = index;
  if (unerased_since_ms_ == 0) { unerased_since_ms_ = time_ms; }
}

void PackTable::erase(raft::Index last, raft::Index index, std::uint64_t later_removals_ms) {
  if (last <= erase_to_) { return; }
  erase_to_ = last;
  erase_entry_ = index;
  unerased_since_ms_ = last_removal_ > last ? later_removals_ms : 0;
}

RowSaving PackTable::begin_saving() const {
  ImageWriter head;
  save_head(head);
  RowSaving saving;
  saving.add(head);
  saving.add_rows(rows_, rows_.size() * PackRow::kSavedBytes);
  saving.add_counted_rows(stored_, stored_totals_.bytes());
  return saving;
}

void PackTable::save_head(ImageWriter& image) const {
  for (const std::uint64_t each :
       {packed_to_.value, last_position_.value, last_time_ms_, erase_to_.value, erase_entry_.value, last_removal_.value,
        unerased_since_ms_, replaced_to_.value, cleaned_to_.value}) {
    image.number(each);
  }
  image.number(static_cast<std::uint32_t>(rows_.size()));
}

bool PackTable::restore(ImageReader& image) {
  packed_to_ = raft::Index{image.u64()};
  last_position_ = Position{image.u64()};
  last_time_ms_ = image.u64();
  erase_to_ = raft::Index{image.u64()};
  erase_entry_ = raft::Index{image.u64()};
  last_removal_ = raft::Index{image.u64()};
  unerased_since_ms_ = image.u64();
  replaced_to_ = Position{image.u64()};
  cleaned_to_ = Position{image.u64()};
  raft::Index reached;
  for (std::uint32_t left = image.count(PackRow::kSavedBytes); left > 0; --left) {
    const PackRow row = PackRow::restore(image);
    if (row.first_index <= reached || row.last_index < row.first_index) { return false; }
    reached = row.last_index;
    insert(row);
  }
  for (std::uint32_t left = image.count(sizeof(std::uint64_t)); left > 0; --left) {
    insert(StoredPack::restore(image));
  }
  return reached <= packed_to_ && stored_.size() <= rows_.size();
}

}  // namespace weir::broker
