// The settings of a topic and how they are changed. Values only: no thread rule.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "raft/types.hpp"
#include "values/topic_settings.hpp"
#include "wire/event.hpp"
#include "wire/kafka.hpp"
#include "wire/level.hpp"

namespace weir::wire {

struct Setting {
  /// Numbers are in the log: never re-used.
  enum class Kind : std::uint8_t {
    keep = 0,   ///< only in a change: the setting stays as it is
    unset = 1,  ///< the broker's default
    off = 2,
    value = 3,
    forever = 4,   ///< only for dedup_ms
    retained = 5,  ///< likewise, from Level::retained_ids on: as long as the event, whatever the default is
  };
  Kind kind = Kind::unset;
  std::uint64_t value = 0;  ///< not 0 for Kind::value, otherwise 0
  friend bool operator==(const Setting&, const Setting&) = default;
  [[nodiscard]] static Setting of(std::uint64_t number) { return {number == 0 ? Kind::off : Kind::value, number}; }
};

/// By values::TopicSetting::slot. A switch that is on has the value 1.
using SettingSlots = std::array<Setting, values::kSlottedSettings.size()>;

struct TopicSettings {
  Setting age_ms;    ///< by log time
  Setting bytes;     ///< of bodies
  Setting count;     ///< events
  Setting dedup_ms;  ///< how long an id is remembered; unset = as long as its event, unless that is compacted
  /// Whether events go once a later one has their key; empty = not set.
  std::optional<bool> compact = {};
  /// Whether an id counts that a Kafka client has copied from a fetched record; empty = not set. From
  /// Level::copied_ids on.
  std::optional<bool> keeps_copied_ids = {};
  /// The topic is removed once it has had no event for so long; 0 = never, empty = not set. From Level::expiry on.
  std::optional<std::uint64_t> expire_ms = {};
  friend bool operator==(const TopicSettings&, const TopicSettings&) = default;
  /// Whether they are the same, if a `dedup_ms` that is unset counts as `retained`. Earlier levels have stored it so.
  [[nodiscard]] bool are_like(TopicSettings other) const;
  [[nodiscard]] SettingSlots all() const;
  [[nodiscard]] static TopicSettings of(const SettingSlots& all);
  /// The first four, which every format has as a Setting.
  [[nodiscard]] std::array<Setting, 4> in_order() const { return {age_ms, bytes, count, dedup_ms}; }
  [[nodiscard]] static TopicSettings from(const std::array<Setting, 4>& settings) {
    return {.age_ms = settings[0], .bytes = settings[1], .count = settings[2], .dedup_ms = settings[3]};
  }
};

inline constexpr Setting kKept{.kind = Setting::Kind::keep};
/// With TopicAction::change, these leave all settings as they are.
inline constexpr TopicSettings kAllKept{.age_ms = kKept, .bytes = kKept, .count = kKept, .dedup_ms = kKept};

/// The lines of a request, or the elements of a JSON array. Numbers are in the log: never re-used.
enum class LineForm : std::uint8_t {
  events = 1,  ///< in weir's own form
  data = 2,    ///< the payloads themselves
};

/// More places than this cannot be needed to tell two events apart.
inline constexpr std::size_t kIdPlacesMax = 8;
/// As many headers as an event can have.
inline constexpr std::size_t kKeptNamesMax = 64;
/// The limit for all places of a topic together, and for all names of headers.
inline constexpr std::size_t kSenderBytesMax = 1024;

/// Settings for senders that are on or off, as bits. From Level::webhooks on. Numbers are in the log: never re-used.
enum class SenderFlag : std::uint8_t {
  reuse_is_duplicate = 1,  ///< `id_reuse=duplicate`
  status_200 = 2,          ///< `status=200`
  verbatim_body = 4,       ///< `body=verbatim`
  ignore_query = 8,        ///< `query=ignore`
  escaped_ids = 16,        ///< `id_join=escaped`, from Level::escaped_ids on
};
inline constexpr std::uint8_t kSenderFlags = [] {
  unsigned flags = 0;
  for (const auto& row : values::kTopicSettings) { flags |= row.type == values::TopicSetting::flag ? row.slot : 0U; }
  return static_cast<std::uint8_t>(flags);
}();

/// How requests are read that bring events to a topic, for senders that cannot say it themselves
/// (docs/api/senders.md). From Level::sender_settings on.
struct SenderSettings {
  LineForm lines = LineForm::events;
  std::vector<std::string> id_from = {};  ///< where the id of an event stands, as in a URL: `header:NAME`, `json:/PATH`
  std::vector<std::string> keep = {};     ///< names of request headers that are stored with events, in lower case
  std::uint8_t flags = 0;                 ///< of SenderFlag
  friend bool operator==(const SenderSettings&, const SenderSettings&) = default;

  [[nodiscard]] bool has(SenderFlag flag) const { return (flags & static_cast<std::uint8_t>(flag)) != 0; }
};

/// What a change names of them. The rest becomes the default or, with TopicAction::change, stays as it is.
struct SenderChange {
  std::optional<LineForm> lines = {};
  std::optional<std::vector<std::string>> id_from = {};
  std::optional<std::vector<std::string>> keep = {};
  std::uint8_t flags_on = 0;  ///< of SenderFlag
  std::uint8_t flags_off = 0;
  friend bool operator==(const SenderChange&, const SenderChange&) = default;

  [[nodiscard]] SenderSettings applied_to(SenderSettings settings) const;
};

/// Numbers are in the log: never re-used.
enum class TopicAction : std::uint8_t {
  put = 1,        ///< sets all settings; creates the topic if needed
  create = 2,     ///< creates the topic; if it exists, it must have exactly these settings
  change = 3,     ///< sets those that are not Kind::keep
  remove = 4,     ///< deletes its events, ids and settings; offsets continue
  erase_key = 5,  ///< from Level::erased_keys on: deletes a key of a closed topic, without an event
  copy = 6,       ///< from Level::standby_copies on: like put, and passes quotas
  /// From Level::removed_events on: hides single events, until an erasure takes them out of their packs.
  remove_events = 7,
};

/// Applying so many takes about a millisecond.
inline constexpr std::size_t kEventsPerRemovalMax = 1000;

/// What a node has found for TopicAction::remove_events (docs/design/state.md#removing-events).
struct EventRemoval {
  /// Numbers are in the log: never re-used.
  enum class Kind : std::uint8_t {
    original = 0,
    letter = 1,   ///< a dead letter, or a replayed one
    delayed = 2,  ///< the position is that of its envelope
  };
  struct Event {
    Position position;
    Offset offset;
    std::uint16_t partition = 0;
    // --- only with `has_details`
    std::uint32_t topic = 0;  ///< the TopicId of its whole topic
    Kind kind = Kind::original;
    bool is_replaced = false;        ///< it is not the latest event of its key, as a compacted topic requires
    std::uint64_t timer_due_ms = 0;  ///< finds the timer of its time to live; 0 = it has none
    Position heir = {};              ///< the earlier event of its key that takes the timer over; 0 = the timer ends
    std::uint16_t heir_partition = 0;
    friend bool operator==(const Event&, const Event&) = default;
  };
  std::vector<Event> events = {};  ///< ascending by position
  // --- Without `has_details`, these stand for Event::is_replaced and Event::timer_due_ms of all events.
  bool checks_keys = false;
  std::uint64_t timer_due_ms = 0;
  // --- from Level::selected_removals on
  /// The events may be of any topics, and there may be none. TopicChange::topic only says which right was needed.
  bool has_details = false;
  std::optional<raft::Index> last_removal = {};  ///< it is refused if a later entry has removed events
  friend bool operator==(const EventRemoval&, const EventRemoval&) = default;
};

/// Limits for all topics that match a pattern together; 0 = none. From Level::quotas on.
struct Quota {
  std::uint64_t bytes = 0;  ///< of the bodies that are retained or delayed
  std::uint64_t topics = 0;
  /// A `*` level of the pattern, counted from 1. The limits then hold for each of its values.
  std::uint8_t tenant_level = 0;
  friend bool operator==(const Quota&, const Quota&) = default;

  [[nodiscard]] bool is_set() const { return bytes != 0 || topics != 0; }
};

/// What an ETag or `expect` says of a topic.
struct ExpectedEnd {
  Offset next;
  std::optional<raft::Index> incarnation = {};  ///< empty = any
  friend bool operator==(const ExpectedEnd&, const ExpectedEnd&) = default;
};

/// The settings that a PUT resets without naming them. It is refused if that would keep events or ids for less long.
struct OmittedSettings {
  std::uint8_t slots = 0;  ///< a bit for each values::TopicSetting::slot
  // --- the broker's retention, which apply does not know; 0 = no limit
  std::uint64_t broker_age_ms = 0;
  std::uint64_t broker_bytes = 0;
  std::uint64_t broker_count = 0;
  friend bool operator==(const OmittedSettings&, const OmittedSettings&) = default;

  [[nodiscard]] bool has(const values::TopicSetting& row) const { return (slots & (1U << row.slot)) != 0; }
};

struct TopicChange {
  std::string topic;  ///< or a pattern with `*` or `**`, whose defaults are meant
  TopicAction action = TopicAction::put;
  TopicSettings settings;
  SenderChange senders = {};
  bool unsets_compact = false;   ///< like the two below: an empty setting is otherwise not named
  std::uint16_t partitions = 0;  ///< 0 = as many as it has, with any action
  /// From Level::topic_configs on. They replace those of the topic; empty = those stay, with any action.
  std::optional<std::vector<NamedBytes>> kafka_configs = {};
  bool unsets_copied_ids = false;
  bool unsets_expire = false;
  /// Only for a pattern. It replaces the one that it has; empty = that stays, unless the defaults are removed.
  std::optional<Quota> quota = {};
  Hash128 key = {};  ///< of TopicAction::erase_key: key_hash()
  EventRemoval removal = {};
  std::optional<ExpectedEnd> expected = {};  ///< of If-Match; from Level::topic_conditions on, like the next
  bool must_exist = false;                   ///< `If-Match: *`, for an action that would create the topic
  OmittedSettings omitted = {};              ///< of TopicAction::put, from Level::guarded_omissions on
  friend bool operator==(const TopicChange&, const TopicChange&) = default;

  [[nodiscard]] bool is_of_pattern() const { return topic.contains('*'); }
  /// The settings that it names; the others are kKept.
  [[nodiscard]] SettingSlots named() const;
  void name(const SettingSlots& all);
  /// What has these settings before has those afterwards.
  [[nodiscard]] TopicSettings applied_to(const TopicSettings& before) const;
  /// The level from which on all members understand the change.
  [[nodiscard]] Level level() const;
};

/// Numbers are on the wire: never re-used.
enum class TopicWhat : std::uint8_t { created = 1, changed = 2, unchanged = 3, removed = 4 };

/// A topic after a change.
struct TopicChanged {
  TopicWhat what = TopicWhat::created;
  TopicSettings settings;
  Offset first_offset;
  Offset next_offset;
  std::uint64_t bytes = 0;         ///< total size of retained bodies
  std::uint64_t last_time_ms = 0;  ///< 0 = no event yet
  SenderSettings senders = {};
  std::uint16_t partitions = 1;  ///< the offsets are those of the first
  bool is_closed = false;
  std::uint32_t removed_count = 0;  ///< of TopicAction::remove_events: the events that were not gone before
  std::uint32_t copy_count = 0;     ///< likewise, of the other kinds than EventRemoval::Kind::original
  friend bool operator==(const TopicChanged&, const TopicChanged&) = default;
};

}  // namespace weir::wire
