// Collects what a pack retains, sorts it and encodes it. All of it is in memory: PackLimits::pack_bytes bounds that.
// Nothing is allocated for a single row. One thread, never the core strand.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <span>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/core/history/packer/arena.hpp"
#include "broker/core/history/packer/logged_span.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"
#include "broker/core/history/shelf/pack_rules.hpp"
#include "broker/core/history/shelf/pack_work.hpp"
#include "storage/packs/pack_bytes.hpp"
#include "storage/packs/pack_writer.hpp"

namespace weir::broker {

class PackContent {
 public:
  explicit PackContent(const PackRules& rules, storage::packs::PackVersion version = storage::packs::PackVersion::rows)
      : rules_(rules), version_(version) {}

  [[nodiscard]] const PackRules& rules() const { return rules_; }

  // --- Rows come in log order for each topic and each id. Those that are not retained are left out. Their texts must
  // point into what is held here. The id of an event comes after that event. Only version 2 takes hashed ids.
  void add(const storage::packs::Event& event);
  void add(const storage::packs::Id& id, IdForm form = IdForm::text);
  /// For a caller that has asked the rules, and knows key_of_id().
  void add_kept(const storage::packs::Id& id, storage::IdKey key, IdForm form = IdForm::text);
  void hold(raft::Bytes bytes) { held_.push_back(std::move(bytes)); }
  /// Returns a copy that is held here.
  [[nodiscard]] std::string_view hold(std::string_view text) { return arena_.copy_text(text); }

  [[nodiscard]] const LoggedEntry* hold(LoggedEntry entry) { return &entries_.emplace_back(std::move(entry)); }

  /// For version 2, in place of single events. The caller has asked the rules. `keys` are those of its ids, if any.
  void add_kept(std::string_view topic, const LoggedSpan& span, std::span<const storage::IdKey> keys);
  /// The first offset of this topic that stays among the events of the entry that begins at this position.
  [[nodiscard]] Offset first_retained(std::string_view topic, Position position);

  /// Adds all rows of a pack. After `evicted` it has added none.
  [[nodiscard]] PackResult<void> add_pack(const BuiltPack& pack);

  [[nodiscard]] bool is_empty() const { return facts_.events == 0 && facts_.ids == 0; }

  struct Encoded {
    PackFacts facts;
    storage::packs::PackBytes bytes;
    std::vector<storage::KeyedPlace> keys;  ///< of its topics and ids, for the runs
  };
  /// Call once, and last.
  [[nodiscard]] std::expected<Encoded, storage::Error> encode(const PackRow& row, int zstd_level);

 private:
  struct OfTopic {
    std::string_view name;
    Offset first_retained;
    Position created_after;
    std::vector<const storage::packs::Event*> events{};
    std::vector<const storage::packs::Id*> ids{};  ///< of all partitions, at the first; keys of batches have no name
    // In version 2, `ids` has none of events:
    std::vector<LoggedSpan> spans{};
    std::vector<const storage::packs::Id*> event_ids{};  ///< of `events`, as far as the last that has one; may be null
    std::vector<const storage::packs::Id*> loose_ids{};

    /// The place in `events` of the event that has this id; their number if it is gone.
    [[nodiscard]] std::size_t event_of(const storage::packs::Id& id) const;
  };
  using Written = storage::packs::PackWriter::Done;

  [[nodiscard]] OfTopic& topic_named(std::string_view name);
  /// The event with copies of its texts, which are held here.
  [[nodiscard]] storage::packs::Event held_copy(storage::packs::Event event);
  /// Likewise, with the name that version 2 gives it.
  [[nodiscard]] const storage::packs::Id* hashed_copy(storage::packs::Id id, storage::IdKey key, IdForm form);
  void add_event_id(const storage::packs::Id& id, storage::IdKey key, IdForm form);
  /// An id weighs nothing while its event is there.
  void count_if_loose(const storage::packs::Id& id);
  [[nodiscard]] Written write_rows(storage::packs::PackWriter& writer, raft::Index last_index);
  /// The topic's events and their ids, in version 2.
  [[nodiscard]] Written write_spans(storage::packs::PackWriter& writer, OfTopic& topic);
  [[nodiscard]] Written write_ids(storage::packs::PackWriter& writer, std::vector<const storage::packs::Id*>& ids);

  const PackRules& rules_;
  storage::packs::PackVersion version_;
  Arena arena_;  ///< has the rows
  std::deque<LoggedEntry> entries_;
  SpanColumns span_columns_;
  std::vector<raft::Bytes> held_;
  std::unordered_map<std::string_view, OfTopic> topics_;
  OfTopic* last_topic_ = nullptr;
  std::vector<storage::KeyedPlace> keys_;
  PackFacts facts_;
};

}  // namespace weir::broker
