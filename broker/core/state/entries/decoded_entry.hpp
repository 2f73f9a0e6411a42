// A decoded log entry, which apply and readers share, and a bounded cache of recent entries.
// DecodedEntry is immutable: any thread. EntryCache runs on the core strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <list>
#include <memory>
#include <string>
#include <unordered_map>
#include <variant>
#include <vector>

#include "raft/entry.hpp"
#include "storage/error.hpp"
#include "wire/config_entry.hpp"
#include "wire/dedup_entry.hpp"
#include "wire/digest_entry.hpp"
#include "wire/group_entry.hpp"
#include "wire/kafka_entry.hpp"
#include "wire/level_entry.hpp"
#include "wire/pack_entry.hpp"
#include "wire/publish_entry.hpp"
#include "wire/retain_entry.hpp"
#include "wire/token_entry.hpp"
#include "wire/topic_entry.hpp"

namespace weir::broker {

struct DecodedEntry {
  raft::Index index;
  raft::Term term;
  raft::Command command = raft::Command::noop;
  std::uint64_t checksum = 0;
  std::size_t data_bytes = 0;  ///< with bodies in place of their frames
  std::variant<std::monostate, wire::PublishView, wire::DedupEntry, wire::ConfigEntry, wire::RetainEntry,
               wire::DigestEntry, wire::TopicEntry, wire::GroupEntry, wire::LevelEntry, wire::TokenEntry,
               wire::PackEntry, wire::KafkaEntry>
      content;

  /// Also for a BATCH entry: its events are read in the same way.
  [[nodiscard]] const wire::PublishView* publish() const { return std::get_if<wire::PublishView>(&content); }
  [[nodiscard]] const wire::DedupEntry* dedup() const { return std::get_if<wire::DedupEntry>(&content); }
  [[nodiscard]] const wire::RetainEntry* retain() const { return std::get_if<wire::RetainEntry>(&content); }
  [[nodiscard]] const wire::DigestEntry* digest() const { return std::get_if<wire::DigestEntry>(&content); }
  [[nodiscard]] const wire::TopicEntry* topic() const { return std::get_if<wire::TopicEntry>(&content); }
  [[nodiscard]] const wire::GroupEntry* group() const { return std::get_if<wire::GroupEntry>(&content); }
  [[nodiscard]] const wire::LevelEntry* level() const { return std::get_if<wire::LevelEntry>(&content); }
  [[nodiscard]] const wire::TokenEntry* token() const { return std::get_if<wire::TokenEntry>(&content); }
  [[nodiscard]] const wire::PackEntry* pack() const { return std::get_if<wire::PackEntry>(&content); }
  [[nodiscard]] const wire::KafkaEntry* kafka() const { return std::get_if<wire::KafkaEntry>(&content); }
  /// The time in the entry; 0 if it has none.
  [[nodiscard]] std::uint64_t time_ms() const;
  /// The size of its data in the log.
  [[nodiscard]] std::size_t stored_bytes() const {
    return publish() == nullptr ? data_bytes : publish()->bytes().size();
  }
  /// What its data takes once all of its frames are decompressed.
  [[nodiscard]] std::size_t memory_bytes() const;
};
using DecodedEntryPtr = std::shared_ptr<const DecodedEntry>;

/// Applying an event to a topic that is new, or was not used for long, takes as long as this much data in one topic.
inline constexpr std::size_t kTopicCostBytes = 2048;

/// How long it takes to apply the entry, as the size of an entry with one topic that takes as long.
[[nodiscard]] std::size_t cost_of(const DecodedEntry& entry);

/// Checks the entry's checksum and its format. The error says what is wrong. A command of a later version is an error
/// too.
[[nodiscard]] std::expected<DecodedEntryPtr, std::string> decode(const raft::Entry& entry);
/// Checks only the format. For an entry that was applied before, and that the store has just read and verified.
[[nodiscard]] std::expected<DecodedEntryPtr, std::string> decode_verified(const raft::Entry& entry);

/// True if any of the entries was rewritten. Such entries must not be sent to anybody.
[[nodiscard]] bool any_hollow(const std::vector<raft::Entry>& entries);

/// The error for an entry that cannot be decoded although its checksum holds. The reason is this node's version, not
/// its disk (FAULTS 38).
[[nodiscard]] storage::Error not_understood(std::string why);
/// The error for an entry that should have been kept when its file was rewritten.
[[nodiscard]] storage::Error unexpectedly_hollow(raft::Index index);
/// The error for an entry that the log should have.
[[nodiscard]] storage::Error missing_entry(raft::Index index);

/// Drops the least recently used entries when all together exceed bytes_max. The newest always stays.
class EntryCache {
 public:
  explicit EntryCache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  void put(const DecodedEntryPtr& entry);
  /// Null if the entry is not in the cache.
  [[nodiscard]] DecodedEntryPtr find(raft::Index index);
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;             ///< weight of `order_`
  std::list<DecodedEntryPtr> order_;  ///< most recently used first
  std::unordered_map<raft::Index, std::list<DecodedEntryPtr>::iterator> places_;
};

}  // namespace weir::broker
