// Where the deletes of keys have gone in topics with partitions. A limit of size can remove a tombstone from one
// partition while another keeps an older value, and this table keeps that value out of the state
// (docs/design/state.md#retention-of-keys). Runs on the core strand. Deterministic.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "broker/core/state/saving/saved_table.hpp"
#include "broker/core/state/tables/topics/event_index.hpp"
#include "values/number.hpp"
#include "wire/event.hpp"

namespace weir::broker {

/// The deletes of one topic.
struct TopicDeletes {
  /// In place of a count of partitions, which is at least 2, for tombstones that may have gone to any partition.
  static constexpr std::uint16_t kKeyless = 0;
  static constexpr std::uint16_t kPlaced = 1;  ///< by their client
  struct Last {
    Position any;
    Position uncompacted;  ///< while the topic was not compacted
  };

  /// By the count of partitions that the topic had then.
  std::map<std::uint16_t, Last> last;

  void save(ImageWriter& image, const std::string& topic) const {
    image.sized_text(topic);
    image.number(static_cast<std::uint32_t>(last.size()));
    for (const auto& [partitions, positions] : last) {
      image.number(partitions);
      image.number(positions.any.value);
      image.number(positions.uncompacted.value);
    }
  }
  std::string restore(ImageReader& image) {
    std::string topic(image.text(image.u16()));
    for (std::uint32_t left = image.count(sizeof(std::uint16_t) + sizeof(Last)); left > 0; --left) {
      const std::uint16_t partitions = image.u16();
      last[partitions] = {.any = Position{image.u64()}, .uncompacted = Position{image.u64()}};
    }
    return topic;
  }
};

/// By the name of a whole topic. A row goes with its topic.
using KeyDeletes = SavedTable<std::string, TopicDeletes>;

/// About 10 MiB. Further deletes are only in KeyDeletes, which cannot tell their keys from others.
inline constexpr std::size_t kDeletedKeysMax = 100'000;

/// The last tombstone of one key, in a topic with partitions that was not compacted.
struct DeletedKey {
  /// A whole topic, and the hash of the key. The key itself must not outlive an erasure.
  using Key = std::pair<TopicId, wire::Hash128>;

  Position position;
  std::uint16_t partition = 0;

  void compared(ImageWriter& image, const Key& key) const;
  void save(ImageWriter& image, const Key& key) const;
  Key restore(ImageReader& image);
};
using DeletedKeys = SavedTable<DeletedKey::Key, DeletedKey>;

/// About 8 MiB.
inline constexpr std::size_t kErasedKeysMax = 100'000;

/// A key that was deleted from a closed topic, which takes no tombstone (docs/design/state.md#closed-topics).
struct ErasedKey {
  using Key = DeletedKey::Key;

  static void compared(ImageWriter& image, const Key& key);
  static void save(ImageWriter& image, const Key& key);
  static Key restore(ImageReader& image);
};
using ErasedKeys = SavedTable<ErasedKey::Key, ErasedKey>;

}  // namespace weir::broker
