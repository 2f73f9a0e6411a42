#include "broker/core/reading/key_table.hpp"

#include <utility>

#include "values/checksum.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

// --- What they take in memory, besides the texts.
constexpr std::size_t kKeyTableBytes = 1024;
constexpr std::size_t kKeyShardBytes = 208;
constexpr std::size_t kLatestKeyBytes = 88;
constexpr std::size_t kVersionBytes = 56;
/// Replaced events are remembered while they are at most this many, or a quarter of all.
constexpr std::size_t kReplacedKeptMin = 64;
constexpr std::size_t kReplacedKeptShare = 4;
/// next() passes over at most this many of them.
constexpr std::size_t kPassedMax = 4096;

[[nodiscard]] std::string name_of_key(std::string_view topic, std::string_view key) {
  return std::string(values::whole_topic(topic)).append(1, '\0').append(key);
}

[[nodiscard]] std::uint8_t shard_of(std::string_view name) {
  return static_cast<std::uint8_t>(xxh3(name));
}

}  // namespace

void KeyTable::add(const wire::PublishView& entry, std::uint32_t ordinal, Position position) {
  end_ = position;
  std::string name = name_of_key(entry.topic(ordinal), entry.key(ordinal));
  const std::size_t bytes = kLatestKeyBytes + name.size();
  Shard& shard = latest_[shard_of(name)];
  const auto [known, is_new] = shard.try_emplace(std::move(name));
  if (is_new) {
    key_bytes_ += bytes;
  } else {
    replace(known->second, position);
  }
  if (entry.is_tombstone(ordinal)) {
    key_bytes_ -= bytes;
    shard.erase(known);
  } else {
    known->second = versions_.emplace_hint(versions_.end(), position, Position{kNumberLimit});
  }
}

void KeyTable::replace(Versions::iterator version, Position by) {
  version->second = by;
  replaced_.push_back(version);
  for (; replaced_.size() > std::max(kReplacedKeptMin, versions_.size() / kReplacedKeptShare); replaced_.pop_front()) {
    forgotten_to_ = replaced_.front()->second;
    versions_.erase(replaced_.front());
  }
}

std::size_t KeyTable::bytes() const {
  return kKeyTableBytes + (latest_.size() * kKeyShardBytes) + key_bytes_ + (versions_.size() * kVersionBytes);
}

std::optional<Position> KeyTable::latest(std::string_view topic, std::string_view key) const {
  const std::string name = name_of_key(topic, key);
  const auto shard = latest_.find(shard_of(name));
  if (shard == latest_.end()) { return std::nullopt; }
  const auto known = shard->second.find(name);
  return known == shard->second.end() ? std::nullopt : std::optional(known->second->first);
}

std::optional<Position> KeyTable::next(Position after, Position as_of) const {
  auto version = versions_.upper_bound(after);
  for (std::size_t passed = 0; version != versions_.end() && version->first <= as_of; ++version) {
    if (version->second > as_of || ++passed == kPassedMax) { return version->first; }
  }
  return std::nullopt;
}

bool KeyTable::has(Position position, Position as_of) const {
  const auto version = versions_.find(position);
  return version != versions_.end() && version->second > as_of;
}

}  // namespace weir::broker
