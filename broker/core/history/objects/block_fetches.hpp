// Lets work on packs read evicted events without ever waiting in its lane: a step that misses blocks fails, they are
// fetched, and the step runs again (docs/design/packs.md#evicted-reads). Work that needs the same blocks shares a
// download. Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/core/history/objects/bad_objects.hpp"
#include "broker/core/history/objects/block_cache.hpp"
#include "broker/core/history/shelf/pack_work.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class BlockFetches : public Task {
 public:
  BlockFetches(std::size_t cache_bytes, BucketHealth& health, BadObjects& bad_objects, Disk& disk)
      : health_(health), bad_objects_(bad_objects), disk_(disk), cache_(cache_bytes) {}

  /// As in_lane. Requires that a step which has failed with `evicted` can be repeated. That error becomes
  /// `bucket_down` or `bad_object` if the blocks cannot be fetched.
  template <class Value, class Step, class Done>
  void run(Lane lane, Step step, Done done) {
    go_on<Value>(lane, std::make_shared<Job<Step, Done>>(std::move(step), std::move(done)));
  }
  /// Fetches blocks that a reader will soon need, if there is room and nobody waits for it.
  void fetch_ahead(const WantedBlocks& wanted);
  void tick() override { poll(); }

  [[nodiscard]] std::size_t cache_bytes() const { return cache_.bytes(); }
  [[nodiscard]] std::uint64_t fetched_bytes() const { return fetched_bytes_; }

 private:
  using Pins = std::vector<BlockPin>;
  /// The lane and the core take turns with it.
  template <class Step, class Done>
  struct Job {
    Job(Step own_step, Done own_done) : step(std::move(own_step)), done(std::move(own_done)) {}
    Step step;
    Done done;
    Pins pins;  ///< for the next step
  };
  struct Demand {
    std::shared_ptr<const WantedBlocks> wanted;
    Pins pins;
    std::move_only_function<void(BucketResult<Pins>)> done;  ///< empty once it was called
    std::size_t awaited = 0;
  };
  /// What the cache has of some blocks.
  struct Found {
    Pins pins;
    std::size_t bytes = 0;
    std::vector<storage::packs::BlockHandle> missing;
    std::size_t missing_bytes = 0;
  };

  template <class Value, class AnyJob>
  void go_on(Lane lane, const std::shared_ptr<AnyJob>& job);
  void demand(Demand demand);
  /// Begins the fetches for which there is room now.
  void poll();
  [[nodiscard]] Found find(const WantedBlocks& wanted) const;
  /// Why no request should be made for these blocks.
  [[nodiscard]] std::optional<storage::Error> hindrance(const WantedBlocks& wanted) const;
  static void await(Demand demand);
  [[nodiscard]] Pins download(const WantedBlocks& wanted, const std::vector<storage::packs::BlockHandle>& blocks);
  void download_run(const WantedBlocks& wanted, Pins run);

  BucketHealth& health_;
  BadObjects& bad_objects_;
  Disk& disk_;
  BlockCache cache_;
  std::deque<Demand> queue_;  ///< wait for room; each reader and each chore has at most one
  std::uint64_t fetched_bytes_ = 0;
};

template <class Value, class AnyJob>
void BlockFetches::go_on(Lane lane, const std::shared_ptr<AnyJob>& job) {
  const auto step = [job](const storage::LogStore& store) {
    std::optional<PackResult<Value>> result = job->step(store);
    if (!result || *result || result->error().wanted == nullptr) { job->pins.clear(); }
    return result;
  };
  in_lane(disk_, lane, step, [this, token = scope().token(), lane, job](PackResult<Value> result) {
    if (token.is_cancelled()) { return job->done(std::move(result)); }
    poll();
    if (result || result.error().wanted == nullptr) { return job->done(std::move(result)); }
    demand({.wanted = result.error().wanted,
            .pins = std::move(job->pins),
            .done = [this, lane, job](BucketResult<Pins> pins) {
              if (!pins) { return job->done(failed_in(nullptr, std::move(pins.error()))); }
              job->pins = *std::move(pins);
              go_on<Value>(lane, job);
            }});
  });
}

}  // namespace weir::broker
