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
  /// For a caller that has asked the rules, and knows key_of_id().
  void add_kept(const storage::packs::Id& id, storage::IdKey key);
  void hold(raft::Bytes bytes) { held_.push_back(std::move(bytes)); }
  /// Returns a copy that is held here.
  [[nodiscard]] std::string_view hold(std::string_view text) { return arena_.copy_text(text); }

  /// Adds all rows of a pack. After `evicted` it has added none.
  [[nodiscard]] PackResult<void> add_pack(const BuiltPack& pack);

  [[nodiscard]] bool is_empty() const { return facts_.events == 0 && facts_.ids == 0; }

  struct Encoded {
    PackFacts facts;
    raft::Bytes bytes;
    std::vector<storage::IdKey> keys;  ///< of its topics and ids, for the runs
  };
  /// Call once, and last: it frees the rows.
  [[nodiscard]] std::expected<Encoded, storage::Error> encode(const PackRow& row, int zstd_level);

 private:
  struct OfTopic {
    std::string_view name;
    Offset first_retained;
    Position created_after;
    std::vector<const storage::packs::Event*> events{};
    std::vector<const storage::packs::Id*> ids{};  ///< of all partitions, at the first; keys of batches have no name

    [[nodiscard]] bool has(Offset offset) const;
  };
  using Written = storage::packs::PackWriter::Done;

  [[nodiscard]] OfTopic& topic_named(std::string_view name);
  /// The event with copies of its texts, which are held here.
  [[nodiscard]] storage::packs::Event held_copy(storage::packs::Event event);
  /// An id weighs nothing while its event is there.
  void count_if_loose(const storage::packs::Id& id);
  [[nodiscard]] Written write_rows(storage::packs::PackWriter& writer);
  [[nodiscard]] Written write_ids(storage::packs::PackWriter& writer, std::vector<const storage::packs::Id*>& ids);

  const PackRules& rules_;
  Arena arena_;  ///< has the rows
  std::vector<raft::Bytes> held_;
  std::unordered_map<std::string_view, OfTopic> topics_;
  OfTopic* last_topic_ = nullptr;
  std::vector<storage::IdKey> keys_;
  PackFacts facts_;
};

}  // namespace weir::broker
