#include "broker/core/history/packer/key_scan.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/state/tables/groups/dead_letter.hpp"
#include "values/checksum.hpp"
#include "values/little_endian.hpp"
#include "values/partition_name.hpp"
#include "values/stored_header.hpp"
#include "wire/event.hpp"

namespace weir::broker {
namespace {

// --- What they take in memory, besides the texts.
constexpr std::size_t kScannedSeriesBytes = 112;
constexpr std::size_t kScannedDeletionBytes = 96;

/// Ends the name of a series: twice its partition, and one more for an empty key.
using SeriesNumber = std::uint16_t;

[[nodiscard]] std::string_view without_series(std::string_view name) {
  return name.substr(0, name.size() - sizeof(SeriesNumber));
}

[[nodiscard]] bool has_stored_header(const storage::packs::Event& event, std::string_view name) {
  if (event.headers.empty()) { return false; }
  const auto headers = storage::packs::decode_headers(event.headers);
  return headers && std::ranges::any_of(*headers, [name](const auto& header) { return header.first == name; });
}

[[nodiscard]] KeyScan::Kind scanned_kind(const storage::packs::Event& event) {
  using Kind = KeyScan::Kind;
  if (!wire::is_tombstone(event.content_type, event.body)) { return Kind::value; }
  return has_stored_header(event, values::kCreatedHeader) ? Kind::record_tombstone : Kind::own_tombstone;
}

}  // namespace

std::string_view KeyScan::Event::topic() const {
  const std::string_view name = series->first;
  return name.substr(0, name.find('\0'));
}

std::string KeyScan::Event::partition() const {
  std::string_view number = std::string_view(series->first).substr(without_series(series->first).size());
  return values::partition_name(topic(), little_endian::take<SeriesNumber>(number) / 2U);
}

std::optional<KeyScan::Event> KeyScan::meet(const storage::packs::Event& event, const KafkaConfigs& configs) {
  const auto [topic, partition] = values::split_partition(event.topic);
  name_.assign(topic).append(1, '\0').append(event.key);
  if (shares_ > 1 && xxh3(name_) % shares_ != share_) { return std::nullopt; }
  const bool has_empty_key = event.key.empty() && has_stored_header(event, values::kEmptyKeyHeader);
  little_endian::append(name_, static_cast<SeriesNumber>((2U * partition) + (has_empty_key ? 1U : 0U)));
  const auto [series, is_new] = series_.try_emplace(name_);
  bytes_ += is_new ? kScannedSeriesBytes + name_.size() : 0;
  const bool is_letter = event.headers.contains(kLetterGroup) && has_stored_header(event, kLetterGroup);
  return Event{.position = event.position,
               .time_ms = event.time_ms,
               .weight = weight_of(event),
               .kind = is_letter ? Kind::value : scanned_kind(event),
               .is_letter = is_letter,
               .configs = &configs,
               .series = &*series};
}

KeyScan::Fate KeyScan::take(const Event& event, std::size_t pack) {
  Fate fate{.replaced_ms = event.is_letter ? std::nullopt : std::exchange(event.series->second, event.time_ms)};
  const std::string_view key = without_series(event.series->first);
  const auto known = deletions_.empty() ? deletions_.end() : deletions_.find(key);
  if (known != deletions_.end()) { take_older(event, known->second, fate); }
  if (event.kind == Kind::value || (event.kind == Kind::record_tombstone && fate.replaced_ms)) { return fate; }
  bytes_ += known == deletions_.end() ? kScannedDeletionBytes : 0;
  Deletion& deletion = deletions_[key];
  if (fate.replaced_ms) {
    deletion.has_replaced_own = true;
  } else {
    deletion.last.push_back({.event = event, .pack = pack});
    bytes_ += sizeof(Tombstone);
  }
  return fate;
}

/// A tombstone that ends its series keeps its own time, whatever follows in others: that partition's consumers need it.
void KeyScan::take_older(const Event& event, Deletion& deletion, Fate& fate) {
  const auto is_own = [](const Tombstone& tombstone) { return tombstone.event.kind == Kind::own_tombstone; };
  const bool is_value = event.kind == Kind::value;
  bool goes = fate.replaced_ms.has_value();
  if (is_value && !goes) {
    const bool has_last_own = std::ranges::any_of(deletion.last, is_own);
    goes = has_last_own || deletion.has_replaced_own;
    fate.is_urgent = goes && !has_last_own;
    deletion.has_reached_over = deletion.has_reached_over || goes;
  }
  fate.is_deleted = goes && (!deletion.last.empty() || deletion.has_reached_over);
  if (!is_value) { return; }
  for (Tombstone& tombstone : deletion.last) {
    tombstone.hides_value = true;
    tombstone.deletes_value = tombstone.deletes_value || goes;
    tombstone.leaves_value = tombstone.leaves_value || !goes;
  }
}

void KeyScan::visit_tombstones(const std::function<void(const Tombstone&)>& visit) const {
  for (const auto& [key, deletion] : deletions_) { std::ranges::for_each(deletion.last, std::cref(visit)); }
}

}  // namespace weir::broker
