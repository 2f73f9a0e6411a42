// All that the replicated state knows of the packs which its own node has built. Members build at their own pace, so
// nothing that apply decides may depend on the answers: they only say where to look, and what may leave the memory.
// Runs on the core strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "broker/core/state/entries/time_leaps.hpp"
#include "broker/core/state/saving/row_saving.hpp"
#include "broker/core/state/tables/pack_table.hpp"
#include "storage/ids/id_run.hpp"
#include "wire/position_set.hpp"

namespace weir::broker {

/// The limits for all topics as of one entry. With the topics' rules, they decide what a pack holds.
struct Horizon {
  std::uint64_t time_ms = 0;
  raft::Index claims_before;
  std::uint64_t claims_before_ms = 0;
  std::vector<TimeLeap> leaps = {};
  std::uint64_t aged_before_ms = 0;  ///< Topics::aged_before_ms
};

/// What has ordered a pack: a cut of the log, or a merge of packs.
enum class PackSource : std::uint8_t { log = 1, packs = 2 };

struct PackJob {
  PackRow row;
  PackSource source = PackSource::log;
  Horizon horizon;  ///< as of the entry that ordered it
  /// The events that compaction removes, also by the merges that this one replaces. Never null.
  std::shared_ptr<const wire::PositionSet> compacted = std::make_shared<const wire::PositionSet>();
};

class BuiltHistory {
 public:
  virtual ~BuiltHistory() = default;

  // --- look-ups come in
  /// Up to here, events and ids are looked for in packs, and the log is not needed.
  [[nodiscard]] virtual raft::Index last_index() const = 0;
  [[nodiscard]] virtual Position last_position() const = 0;
  /// Say which packs may hold an id.
  [[nodiscard]] virtual const storage::IdRuns& id_runs() const = 0;
  /// Whether a pack may have a claim of a log time in [from_ms, before_ms).
  [[nodiscard]] virtual bool has_claims(std::uint64_t from_ms, std::uint64_t before_ms) const = 0;

  // --- orders go out, each after the change of `table`
  virtual void order(PackJob job) = 0;
  virtual void drop(raft::Index first, raft::Index last, const PackTable& table) = 0;
  /// After a cut, whether or not it has needed a pack.
  virtual void follow(const PackTable& table) = 0;
  /// The numbers of the oldest and the newest pack that are not built yet; 0 if all are.
  struct OpenJobs {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
  };
  [[nodiscard]] virtual OpenJobs open_jobs() const = 0;

  // --- It is saved with the state, because it says which files a start from that state needs.
  [[nodiscard]] virtual RowSaving begin_saving() const = 0;
  /// Requires an empty object. False = what was saved makes no sense.
  [[nodiscard]] virtual bool restore(ImageReader& image, const PackTable& table) = 0;
};

}  // namespace weir::broker
