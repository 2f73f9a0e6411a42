// Collects what a pack retains, sorts it and encodes it. All of it is in memory: PackLimits::pack_bytes bounds that.
// Nothing is allocated for a single row. One thread, never the core strand.
#pragma once

#include <cstdint>
#include <expected>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/core/history/packer/arena.hpp"
#include "broker/core/history/shelf/pack_rules.hpp"
#include "broker/core/history/shelf/pack_work.hpp"
#include "storage/packs/pack_writer.hpp"

namespace weir::broker {

class PackContent {
 public:
  explicit PackContent(const PackRules& rules) : rules_(rules) {}

  [[nodiscard]] const PackRules& rules() const { return rules_; }

  // --- Rows come in log order for each topic and each id. Those that are not retained are left out. Their texts must
  // point into what is held here.
  void add(const storage::packs::Event& event);
  void add(const storage::packs::Id& id);
  void hold(raft::Bytes bytes) { held_.push_back(std::move(bytes)); }
  /// Returns a copy that is held here.
  [[nodiscard]] std::string_view hold(std::string_view text) { return arena_.copy_text(text); }

  /// Adds all rows of a pack. After `evicted` it has added none.
  [[nodiscard]] PackResult<void> add_pack(const BuiltPack& pack);

  [[nodiscard]] bool is_empty() const { return facts_.events == 0 && facts_.ids == 0; }
  /// Of its topics and ids, for the runs.
  [[nodiscard]] std::vector<storage::IdKey> keys() const;

  struct Encoded {
    PackFacts facts;
    raft::Bytes bytes;
  };
  /// Call once, and last.
  [[nodiscard]] std::expected<Encoded, storage::Error> encode(const PackRow& row, int zstd_level);

 private:
  struct OfTopic {
    std::string_view name;
    Offset first_retained;
    Position created_after;
    std::vector<const storage::packs::Event*> events;

    [[nodiscard]] bool has(Offset offset) const;
  };
  using Written = storage::packs::PackWriter::Done;

  [[nodiscard]] OfTopic& topic_named(std::string_view name);
  /// The event with copies of its texts, which are held here.
  [[nodiscard]] storage::packs::Event held_copy(storage::packs::Event event);
  /// An id weighs nothing while its event is there.
  void count_loose_ids();
  [[nodiscard]] Written write_events(storage::packs::PackWriter& writer) const;
  [[nodiscard]] Written write_ids(storage::packs::PackWriter& writer);

  const PackRules& rules_;
  Arena arena_;  ///< has the rows
  std::vector<raft::Bytes> held_;
  std::unordered_map<std::string_view, OfTopic> topics_;
  OfTopic* last_topic_ = nullptr;
  std::vector<const storage::packs::Id*> ids_;
  PackFacts facts_;
};

}  // namespace weir::broker
