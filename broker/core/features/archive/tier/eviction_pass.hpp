// Looks at all packs of a shelf: counts what is where, and makes the files for the next few evictions.
// One thread at a time, in a lane that may wait for the bucket.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/core/features/archive/tier/copy_census.hpp"
#include "broker/core/history/objects/object_keys.hpp"
#include "broker/core/history/shelf/pack_work.hpp"
#include "broker/core/tasks/lane.hpp"

namespace weir::broker {

/// What a pass has read in a pack's file, so that the next one need not open it.
struct SeenPack {
  std::weak_ptr<const storage::PackFile> file;
  std::string evicted_to;  ///< empty = it is whole
  std::uint64_t body_bytes = 0;
  Offset envelopes_end;     ///< behind its last envelope of a delayed event
  Position staged_to = {};  ///< of its last envelope of a transaction
};
using SeenPacks = std::map<std::uint64_t, SeenPack>;

struct PackTotals {
  std::uint64_t stored = 0;
  std::uint64_t waiting = 0;
  std::uint64_t waiting_bytes = 0;
  std::uint64_t evicted = 0;
  std::uint64_t evicted_bytes = 0;
};

class EvictionPass {
 public:
  struct Rules {
    ObjectKeys keys;
    StoredPacks stored;
    bool may_evict = false;
    bool is_bucket_down = false;
    ListedCopies listed;          ///< only these are relied on while it is down
    std::uint64_t before_ms = 0;  ///< packs that end before this log time are old enough
    /// Packs with envelopes from here on stay, so that delayed events do not depend on the bucket.
    std::optional<Offset> envelopes_from;
    std::optional<Position> staged_from;  ///< likewise for transactions
    std::set<std::uint64_t> damaged;      ///< files that are made anew from the bucket
    std::set<std::uint64_t> suspected;    ///< objects that may be bad
  };
  struct NewFile {
    std::uint64_t number = 0;
    std::string bytes;
    std::string evicts_to = {};  ///< the key of the object, if the old file has events that can be read
  };
  struct Result {
    SeenPacks seen;
    PackTotals totals = {};
    bool is_filling_up = false;
    std::vector<NewFile> files = {};
    std::vector<wire::CopyMessage> bad = {};
    std::optional<storage::Error> outage = {};
  };

  /// `bucket` may be null if the rules say that it is down.
  EvictionPass(std::shared_ptr<storage::ObjectStore> bucket, ShelfPtr shelf, Rules rules, SeenPacks seen)
      : bucket_(std::move(bucket)), shelf_(std::move(shelf)), rules_(std::move(rules)), before_(std::move(seen)) {}

  /// Empty: there are more packs.
  [[nodiscard]] std::optional<PackResult<Result>> operator()(const storage::LogStore& log);

 private:
  void look_at(const BuiltPack& pack);
  /// Null if the file cannot be read.
  [[nodiscard]] const SeenPack* see(const BuiltPack& pack);
  [[nodiscard]] bool should_evict(const BuiltPack& pack, const SeenPack& seen) const;
  [[nodiscard]] BucketResult<std::string> evicted_file(const BuiltPack& pack, const StoredPack& stored) const;
  void replace(const BuiltPack& pack, const StoredPack& stored, std::string evicts_to);
  void fetch_back(const BuiltPack& pack, const std::string& bad_key);
  void note_outage(storage::Error error);

  std::shared_ptr<storage::ObjectStore> bucket_;
  ShelfPtr shelf_;
  Rules rules_;
  SeenPacks before_;
  std::size_t looked_at_ = 0;
  std::uint64_t new_bytes_ = 0;
  std::uint64_t freed_bytes_ = 0;
  Result result_;
};

}  // namespace weir::broker
