#include "broker/core/state/entries/decoded_entry.hpp"

#include <algorithm>
#include <utility>

#include "wire/entry_checksum.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

using Content = decltype(DecodedEntry::content);

/// The memory that an entry takes besides its data: views, counts, and its places in the list and the map. It matters
/// because there are many small entries.
constexpr std::size_t kEntryOverheadBytes = 512;

[[nodiscard]] std::size_t weight_of(const DecodedEntry& entry) {
  return entry.memory_bytes() + kEntryOverheadBytes;
}

template <class Decoded>
[[nodiscard]] std::expected<Content, std::string> to_content(std::expected<Decoded, wire::Error> decoded) {
  if (!decoded) { return std::unexpected(std::move(decoded.error().text)); }
  return Content{std::move(*decoded)};
}

[[nodiscard]] std::expected<Content, std::string> decode_content(const raft::Entry& entry) {
  switch (entry.command) {
    case raft::Command::noop:
    case raft::Command::hollow:
      return Content{};
    case raft::Command::publish:
    case raft::Command::batch:
      return to_content(wire::PublishView::verify_framed(entry.data));
    case raft::Command::dedup:
      return to_content(wire::decode_dedup(entry.data));
    case raft::Command::topic:
      return to_content(wire::decode_topic(entry.data));
    case raft::Command::group:
      return to_content(wire::decode_group(entry.data));
    case raft::Command::config:
      return to_content(wire::decode_config(entry.data));
    case raft::Command::retain:
      return to_content(wire::decode_retain(entry.data));
    case raft::Command::digest:
      return to_content(wire::decode_digest(entry.data));
    case raft::Command::level:
      return to_content(wire::decode_level(entry.data));
    case raft::Command::token:
      return to_content(wire::decode_token(entry.data));
    case raft::Command::pack:
      return to_content(wire::decode_pack(entry.data));
    case raft::Command::kafka:
      return to_content(wire::decode_kafka(entry.data));
    default:
      // Rolling upgrades: if this node skipped a command that others carry out, replicas would differ.
      return std::unexpected("command " + std::to_string(static_cast<unsigned>(entry.command)) +
                             " is of a later version; upgrade this node");
  }
}

[[nodiscard]] std::unexpected<std::string> not_decoded(const raft::Entry& entry, const std::string& why) {
  return std::unexpected("log entry " + std::to_string(entry.index.value) + ": " + why);
}

}  // namespace

std::uint64_t DecodedEntry::time_ms() const {
  if (const auto* events = publish()) { return events->time_ms(); }
  if (const auto* claims = dedup()) { return claims->time_ms; }
  if (const auto* floors = retain()) { return floors->time_ms; }
  if (const auto* changes = topic()) { return changes->time_ms; }
  if (const auto* changes = group()) { return changes->time_ms; }
  if (const auto* reports = digest()) { return reports->time_ms; }
  if (const auto* raised = level()) { return raised->time_ms; }
  if (const auto* changes = token()) { return changes->time_ms; }
  if (const auto* packing = pack()) { return packing->time_ms; }
  if (const auto* changes = kafka()) { return changes->time_ms; }
  return 0;
}

std::size_t DecodedEntry::memory_bytes() const {
  const auto* events = publish();
  return data_bytes + (events == nullptr ? 0 : events->columns().body.frames.blob.size());
}

std::size_t cost_of(const DecodedEntry& entry) {
  std::size_t topics = 0;
  if (const auto* events = entry.publish()) { topics = events->topics().size(); }
  if (const auto* changed = entry.topic()) { topics = changed->changes.size(); }
  return entry.data_bytes + (topics * kTopicCostBytes);
}

std::expected<DecodedEntryPtr, std::string> decode(const raft::Entry& entry) {
  if (!wire::checksum_holds(entry)) { return not_decoded(entry, "its checksum does not hold"); }
  return decode_verified(entry);
}

std::expected<DecodedEntryPtr, std::string> decode_verified(const raft::Entry& entry) {
  auto content = decode_content(entry);
  if (!content) { return not_decoded(entry, content.error()); }
  const auto* events = std::get_if<wire::PublishView>(&*content);
  const std::size_t bytes = events == nullptr ? entry.data.size() : events->plain_bytes();
  return std::make_shared<const DecodedEntry>(DecodedEntry{.index = entry.index,
                                                           .term = entry.term,
                                                           .command = entry.command,
                                                           .checksum = entry.checksum,
                                                           .data_bytes = bytes,
                                                           .content = std::move(*content)});
}

bool any_hollow(const std::vector<raft::Entry>& entries) {
  return std::ranges::any_of(entries, [](const raft::Entry& entry) { return entry.command == raft::Command::hollow; });
}

void EntryCache::put(const DecodedEntryPtr& entry) {
  if (const auto place = places_.find(entry->index); place != places_.end()) {
    bytes_ -= weight_of(**place->second);
    order_.erase(place->second);
    places_.erase(place);
  }
  order_.push_front(entry);
  places_.emplace(entry->index, order_.begin());
  bytes_ += weight_of(*entry);
  while (bytes_ > bytes_max_ && order_.size() > 1) {
    bytes_ -= weight_of(*order_.back());
    places_.erase(order_.back()->index);
    order_.pop_back();
  }
}

DecodedEntryPtr EntryCache::find(raft::Index index) {
  const auto place = places_.find(index);
  if (place == places_.end()) { return nullptr; }
  order_.splice(order_.begin(), order_, place->second);
  return *place->second;
}

storage::Error not_understood(std::string why) {
  return {.code = storage::Errc::version, .text = std::move(why)};
}

storage::Error unexpectedly_hollow(raft::Index index) {
  return {.code = storage::Errc::damaged,
          .text = "entry " + std::to_string(index.value) + " is hollow, although something of it is retained"};
}

storage::Error missing_entry(raft::Index index) {
  return {.code = storage::Errc::gone, .text = "entry " + std::to_string(index.value) + " is missing in the log"};
}

}  // namespace weir::broker
