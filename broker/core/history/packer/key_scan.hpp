// The rules by which a later event of a key removes an earlier one (docs/design/state.md#partitions). It is shown
// events from the newest to the oldest, and remembers their keys. One thread at a time.
//
// A *series* is the events of one key in one partition. Those with an empty key and those without a key are two series
// of the same key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "broker/core/state/tables/kafka/kafka_configs.hpp"
#include "broker/core/state/tables/topics/event_index.hpp"
#include "storage/packs/rows.hpp"

namespace weir::broker {

class KeyScan {
  /// By topic, key and series: the log time of the oldest event that was taken.
  using SeriesTimes = std::unordered_map<std::string, std::optional<std::uint64_t>>;

 public:
  enum class Kind : std::uint8_t {
    value = 1,
    record_tombstone = 2,  ///< a Kafka record: it deletes its own series
    own_tombstone = 3,     ///< any other: it deletes the values of all series
  };
  /// An event without its texts, which last only while their block is at hand.
  struct Event {
    Position position;
    std::uint64_t time_ms = 0;
    std::uint64_t weight = 0;
    Kind kind = Kind::value;
    bool is_letter = false;  ///< a dead letter: a value that neither replaces nor is replaced
    const KafkaConfigs* configs = nullptr;
    SeriesTimes::value_type* series = nullptr;
    TopicId partition_id = {};  ///< this and the next are for the survey
    std::uint64_t usage = 0;    ///< UsageRecount::size_of

    [[nodiscard]] std::string_view topic() const;
    [[nodiscard]] std::string partition() const;
  };
  struct Fate {
    std::optional<std::uint64_t> replaced_ms = {};  ///< the log time of the next event of its series
    bool is_deleted = false;                        ///< a cleaning round removes it, replaced or not
    bool is_urgent = false;  ///< only replaced tombstones delete it, and those may go at any time
  };
  /// The last event of its series.
  struct Tombstone {
    Event event;
    std::size_t pack = 0;
    bool hides_value = false;    ///< an older value of its key is there, in any series
    bool deletes_value = false;  ///< one of those is to go
    bool leaves_value = false;   ///< one of those stays
  };

  /// It takes only the keys whose hash leaves `share` when it is divided by `shares`.
  explicit KeyScan(std::size_t share = 0, std::size_t shares = 1) : share_(share), shares_(shares) {}
  /// A copy would point into the original.
  KeyScan(KeyScan&&) = default;
  KeyScan& operator=(KeyScan&&) = default;

  /// In any order. Empty if the key belongs to another share. `configs` outlives this object.
  [[nodiscard]] std::optional<Event> meet(const storage::packs::Event& event, const KafkaConfigs& configs);
  /// Requires that all later events were taken.
  [[nodiscard]] Fate take(const Event& event, std::size_t pack);
  /// What it says of older values holds once all events were taken.
  void visit_tombstones(const std::function<void(const Tombstone&)>& visit) const;
  /// About how much memory it takes.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  /// The tombstones of one key that were taken.
  struct Deletion {
    std::vector<Tombstone> last = {};
    bool has_replaced_own = false;
    bool has_reached_over = false;  ///< one has deleted the last value of another series
  };

  static void take_older(const Event& event, Deletion& deletion, Fate& fate);

  std::size_t share_;
  std::size_t shares_;
  SeriesTimes series_;
  std::unordered_map<std::string_view, Deletion> deletions_;  ///< by topic and key; points into series_
  std::size_t bytes_ = 0;
  std::string name_;  ///< reused for each event
};

}  // namespace weir::broker
