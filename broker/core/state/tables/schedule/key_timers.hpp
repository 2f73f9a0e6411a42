// The keys whose latest event has a time to live (docs/design/state.md#times-to-live).
// Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/state/saving/saved_table.hpp"
#include "values/number.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

class Topics;

/// All nodes decide by this, so it cannot be a setting of a node. It holds 500,000 keys of 64 bytes.
inline constexpr std::uint64_t kKeyTimerBytesMax = std::uint64_t{128} << 20U;
/// Clients have this limit for all keys but those of Kafka's records.
inline constexpr std::size_t kTimedKeyBytesMax = 1024;

class KeyTimers {
 public:
  /// A whole topic, and a key.
  using Key = std::pair<TopicId, std::string>;
  struct Timer {
    Position position;  ///< of the event
    std::uint64_t stored_ms = 0;
    std::uint64_t ttl_ms = 0;
    std::optional<std::uint16_t> partition = {};  ///< of the event; known from Level::lifecycle on

    [[nodiscard]] std::uint64_t due_ms() const { return stored_ms + ttl_ms; }
    void compared(ImageWriter& image, const Key& key) const;
    void save(ImageWriter& image, const Key& key) const;
    Key restore(ImageReader& image);
  };
  using Row = std::pair<const Key, Timer>;
  /// By due time and position.
  using Queue = std::map<std::pair<std::uint64_t, Position>, const Row*>;

  explicit KeyTimers(std::uint64_t bytes_max = kKeyTimerBytesMax) : bytes_max_(bytes_max) {}

  /// What a key counts towards the limit, which is about what it costs.
  [[nodiscard]] static std::uint64_t bytes_of(std::string_view key) { return kRowBytes + key.size(); }
  [[nodiscard]] const Queue& queue() const { return queue_; }
  [[nodiscard]] bool empty() const { return queue_.empty(); }
  [[nodiscard]] bool has_any_of(TopicId topic) const;
  /// Null if it has none.
  [[nodiscard]] const Timer* find(TopicId topic, std::string_view key) const { return table_.find(Key(topic, key)); }
  /// Why so much more does not fit; nothing if it does.
  [[nodiscard]] std::optional<wire::Refused> refuse(std::uint64_t bytes) const;

  void put(const Key& key, const Timer& timer);
  void erase(const Key& key);
  /// The event at this place of the queue was removed. Its timer, if it has one, passes to `heir` or ends.
  void hand_over(const Queue::key_type& place, Position heir, std::uint16_t heir_partition);
  /// The topic's timers are to go before the entry is applied. drop_cancelled() does that.
  void cancel(TopicId topic) { cancelled_.push_back(topic); }
  /// False: `looks` did not suffice.
  [[nodiscard]] bool drop_cancelled(std::size_t looks);

  /// The timers of removed events are to go before the entry is applied. drop_erased() does that.
  void begin_erasure() { erasure_from_ = Key(); }
  /// False: `budget` did not suffice.
  [[nodiscard]] bool drop_erased(const Topics& topics, std::size_t budget);

  // --- as in SavedTable
  [[nodiscard]] std::uint64_t digest() const { return table_.digest(); }
  void save(ImageWriter& image) const { table_.save(image); }
  void begin_saving() { table_.begin_saving(); }
  [[nodiscard]] bool go_on_saving(std::size_t& looks, ImageWriter& image) { return table_.go_on_saving(looks, image); }
  [[nodiscard]] std::size_t saved_bytes() const { return table_.saved_bytes(); }
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  /// A node of each of the two maps, and the allocator's rounding of the key.
  static constexpr std::uint64_t kRowBytes = 192;

  void enqueue(const Row& row);

  std::uint64_t bytes_max_;
  std::uint64_t bytes_ = 0;
  SavedTable<Key, Timer> table_;
  Queue queue_;
  std::vector<TopicId> cancelled_;
  std::optional<Key> erasure_from_;
};

}  // namespace weir::broker
