// Compares the copies that the log has recorded with the bucket's listing. Each member does so by itself: it is what an
// eviction in an outage relies on (docs/design/packs.md#eviction).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "broker/core/history/objects/bucket_link.hpp"
#include "broker/core/tasks/backoff.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

/// The copies that one listing has shown.
struct ListedCopies {
  raft::Index to;                   ///< it has looked for those that were recorded up to this entry
  std::set<std::uint64_t> missing;  ///< the numbers of their packs

  [[nodiscard]] bool has(const StoredPack& stored) const {
    return stored.stored_at <= to && !missing.contains(stored.copy.pack);
  }
};

class CopyCensus : public Task {
 public:
  CopyCensus(const LocalState& state, BucketLink& link, Disk& disk, const Clock& clock)
      : state_(state), link_(link), disk_(disk), clock_(clock) {}

  /// Requires a bucket.
  void tick() override;
  void reset() override { is_listing_ = false; }
  /// None before the first listing, and none since the server has said that the bucket does not exist.
  [[nodiscard]] ListedCopies listed() const { return is_void() ? ListedCopies{} : listed_; }

 private:
  /// The moment at which a listing began.
  struct Begun {
    std::uint64_t at_us = 0;
    std::uint64_t losses = 0;  ///< BucketHealth::losses
    std::uint64_t table = 0;   ///< PackTable::digest
  };

  [[nodiscard]] bool is_void() const { return !last_ || last_->losses != link_.health().losses(); }
  [[nodiscard]] bool is_due() const;
  void counted(const Begun& begun, ListedCopies listed);

  const LocalState& state_;
  BucketLink& link_;
  Disk& disk_;
  const Clock& clock_;
  bool is_listing_ = false;
  std::optional<Begun> last_;
  ListedCopies listed_;
  Backoff pause_;
};

}  // namespace weir::broker
