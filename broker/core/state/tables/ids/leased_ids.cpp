#include "broker/core/state/tables/ids/leased_ids.hpp"

#include <algorithm>
#include <array>

#include "broker/core/state/tables/ids/known_ids.hpp"
#include "values/checksum.hpp"

namespace weir::broker {
namespace {

/// The least that a lease takes in the saved state: its numbers and the sizes of its texts.
constexpr std::size_t kSavedLeaseBytesMin = 3 * 8 + 4 * 2;

}  // namespace

const IdLease* LeasedIds::find(storage::IdHash hash, std::string_view topic, const EventId& id) const {
  const auto known = topics_.find(topic);
  if (known == topics_.end()) { return nullptr; }
  const Rows& rows = known->second.rows;
  const auto row = rows.find(KeyView{.hash = hash, .source = id.source, .id = id.id});
  return row == rows.end() ? nullptr : &row->second.lease;
}

bool LeasedIds::has_running(std::string_view topic, std::uint64_t now_ms) const {
  const auto known = topics_.find(topic);
  const auto is_running = [now_ms](const auto& row) { return row.second.lease.expires_ms >= now_ms; };
  return known != topics_.end() && std::ranges::any_of(known->second.rows, is_running);
}

bool LeasedIds::make_room(const wire::IdClaim& claim, std::uint64_t now_ms) {
  while (bytes_ + bytes_of(claim) > bytes_max_) {
    const auto ended = first_ended(now_ms);
    if (ended == ends_.end()) { return false; }
    erase(ended->second);
  }
  return true;
}

void LeasedIds::put(storage::IdHash hash, const wire::IdClaim& claim, IdLease lease) {
  remove(hash, claim);
  const End end{lease.expires_ms, ++last_number_};
  Topics::value_type& topic = *topics_.try_emplace(claim.topic).first;
  Leases& leases = topic.second;
  const auto row = leases.rows
                       .emplace(Key{.hash = hash, .source = claim.source, .id = claim.id},
                                Row{.lease = std::move(lease), .end = end})
                       .first;
  const Place place{.topic = &topic, .row = row};
  saving_.before_adding(end);
  ends_.emplace(end, place);
  ends_from_ = std::min(ends_from_, end);
  const std::size_t bytes = bytes_of(place);
  const std::uint64_t digest = digest_of(place);
  leases.bytes += bytes;
  leases.digest ^= digest;
  ++size_;
  bytes_ += bytes;
  digest_ ^= digest;
  while (bytes_ + forgotten_bytes_ > bytes_max_ && !forgotten_.empty()) { free_forgotten(1); }
}

void LeasedIds::remove(storage::IdHash hash, const wire::IdClaim& claim) {
  const auto known = topics_.find(claim.topic);
  if (known == topics_.end()) { return; }
  Rows& rows = known->second.rows;
  const auto row = rows.find(KeyView{.hash = hash, .source = claim.source, .id = claim.id});
  if (row != rows.end()) { erase({.topic = &*known, .row = row}); }
}

void LeasedIds::forget(std::string_view topic) {
  const auto known = topics_.find(topic);
  if (known == topics_.end()) { return; }
  Leases& leases = known->second;
  size_ -= leases.rows.size();
  bytes_ -= leases.bytes;
  digest_ ^= leases.digest;
  forgotten_bytes_ += leases.bytes;
  leases.forgotten_after = savings_;
  forgotten_.insert(topics_.extract(known));
}

void LeasedIds::drop_ended(std::uint64_t now_ms, std::size_t count_max) {
  for (; count_max > 0; --count_max) {
    const auto ended = first_ended(now_ms);
    if (ended == ends_.end()) { return; }
    erase(ended->second);
  }
}

LeasedIds::Ends::iterator LeasedIds::first_ended(std::uint64_t now_ms) {
  const End now{now_ms, 0};
  auto first = ends_.lower_bound(ends_from_);
  while (first != ends_.end() && first->first < now && first->second.topic->second.forgotten_after) { ++first; }
  const bool has_ended = first != ends_.end() && first->first < now;
  ends_from_ = has_ended ? first->first : std::max(ends_from_, now);
  return has_ended ? first : ends_.end();
}

void LeasedIds::erase(Place place) {
  auto& [name, leases] = *place.topic;
  const std::size_t bytes = bytes_of(place);
  const std::uint64_t digest = digest_of(place);
  leases.bytes -= bytes;
  leases.digest ^= digest;
  --size_;
  bytes_ -= bytes;
  digest_ ^= digest;
  free(place);
  if (leases.rows.empty()) { topics_.erase(topics_.find(name)); }
}

void LeasedIds::free_forgotten(std::size_t count_max) {
  for (std::size_t left = count_max; left != 0 && !forgotten_.empty(); --left) {
    const auto topic = forgotten_.begin();
    const Place place{.topic = &*topic, .row = topic->second.rows.begin()};
    forgotten_bytes_ -= bytes_of(place);
    free(place);
    if (topic->second.rows.empty()) { forgotten_.erase(topic); }
  }
}

void LeasedIds::free(Place place) {
  const End end = place.row->second.end;
  if (is_saved(place.topic->second)) {
    saving_.before_change(end, [&place](ImageWriter& image) { save_row(image, place); });
  }
  saving_.removed(end);
  place.topic->second.rows.erase(place.row);
  ends_.erase(end);
}

std::size_t LeasedIds::bytes_of(const Place& place) {
  const auto& [key, value] = *place.row;
  return kLeaseBytes + place.topic->first.size() + key.source.size() + key.id.size() + value.lease.owner.size();
}

/// Members compare the result, so what is hashed must never change.
std::uint64_t LeasedIds::digest_of(const Place& place) {
  const std::string& topic = place.topic->first;
  const auto& [key, value] = *place.row;
  std::string numbers;
  for (const std::uint64_t number :
       {value.lease.log_index.value, value.lease.claimed_ms, value.lease.expires_ms, std::uint64_t{topic.size()},
        std::uint64_t{key.source.size()}, std::uint64_t{key.id.size()}}) {
    little_endian::append(numbers, number);
  }
  const std::array<std::string_view, 5> parts{numbers, topic, key.source, key.id, value.lease.owner};
  return xxh3(parts);
}

// --- checkpoints

void LeasedIds::save(ImageWriter& image) const {
  image.number(static_cast<std::uint32_t>(size_));
  for (const auto& [end, place] : ends_) {
    if (!place.topic->second.forgotten_after) { save_row(image, place); }
  }
}

void LeasedIds::begin_saving() {
  ++savings_;
  saving_.begin(size_);
}

/// Leases that were forgotten since the beginning are saved from where they still are.
bool LeasedIds::go_on_saving(std::size_t& looks, ImageWriter& image) {
  return saving_.go_on(ends_, looks, image, [this](ImageWriter& to, const Ends::value_type& end) {
    if (is_saved(end.second.topic->second)) { save_row(to, end.second); }
    return std::size_t{1};
  });
}

void LeasedIds::save_row(ImageWriter& image, const Place& place) {
  const auto& [key, value] = *place.row;
  image.number(value.lease.log_index.value);
  image.number(value.lease.claimed_ms);
  image.number(value.lease.expires_ms);
  image.sized_text(place.topic->first);
  image.sized_text(key.source);
  image.sized_text(key.id);
  image.sized_text(value.lease.owner);
}

bool LeasedIds::restore(ImageReader& image) {
  for (std::uint32_t left = image.count(kSavedLeaseBytesMin); left > 0; --left) {
    if (image.at_end()) { return false; }
    IdLease lease;
    lease.log_index = raft::Index{image.u64()};
    lease.claimed_ms = image.u64();
    lease.expires_ms = image.u64();
    wire::IdClaim claim;
    for (std::string* const text : {&claim.topic, &claim.source, &claim.id, &claim.owner}) {
      *text = image.text(image.u16());
    }
    lease.owner = claim.owner;
    const storage::IdHash hash = hash_of(claim.topic, {.source = claim.source, .id = claim.id});
    const std::size_t count = size();
    put(hash, claim, std::move(lease));
    if (size() == count) { return false; }
  }
  return bytes_ <= bytes_max_;
}

}  // namespace weir::broker
