// How far this node has followed the table of packs: its shelf, and the packs that it has yet to build.
// Members do not compare it.
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <memory>
#include <optional>

#include "broker/core/history/shelf/shelf.hpp"
#include "broker/core/state/tables/built_history.hpp"
#include "wire/position_set.hpp"

namespace weir::broker {

class LocalPacks final : public BuiltHistory {
 public:
  /// Another object whenever something in it changes. Never null.
  [[nodiscard]] const ShelfPtr& shelf() const { return shelf_; }
  /// Ascending by number.
  [[nodiscard]] const std::deque<PackJob>& jobs() const { return jobs_; }
  /// Null if the pack was built, or has been merged or dropped since.
  [[nodiscard]] const PackJob* job(std::uint64_t number) const;
  /// Whether its content is at hand: the shelf grows without gaps. A merge need not wait for its cuts.
  [[nodiscard]] bool can_build(const PackJob& job) const;
  /// Whether compaction has removed this event, but this node still has it.
  [[nodiscard]] bool is_compacted(Position position) const;
  [[nodiscard]] bool has_compacted() const { return !compacted_.empty(); }

  // --- for the replicated state
  [[nodiscard]] raft::Index last_index() const override { return shelf_->last_index; }
  [[nodiscard]] Position last_position() const override { return shelf_->last_position; }
  [[nodiscard]] const storage::IdRuns& id_runs() const override { return shelf_->runs; }
  [[nodiscard]] bool has_claims(std::uint64_t from_ms, std::uint64_t before_ms) const override {
    return shelf_->packs.has_claims(from_ms, before_ms);
  }
  /// Earlier merges within its stretch are no longer needed. Cuts stay, as they say where the shelf ends.
  void order(PackJob job) override;
  void drop(raft::Index first, raft::Index last, const PackTable& table) override;
  void follow(const PackTable& table) override { publish(*shelf_, table); }
  [[nodiscard]] OpenJobs open_jobs() const override {
    return jobs_.empty() ? OpenJobs{} : OpenJobs{.first = jobs_.front().row.number, .last = jobs_.back().row.number};
  }

  // --- changes that this node makes at its own pace
  /// Requires a job that can be built. `built` is empty if nothing was retained.
  void finish(std::uint64_t number, const std::optional<BuiltPack>& built, storage::IdRuns runs,
              const PackTable& table);
  void take_runs(storage::IdRuns runs);
  /// Another copy of a pack on the shelf.
  void take_file(const storage::PackFilePtr& file) { shelf_ = with_file(*shelf_, file); }

  // --- checkpoints
  [[nodiscard]] RowSaving begin_saving() const override;
  [[nodiscard]] bool restore(ImageReader& image, const PackTable& table) override;
  /// Finds the files of the restored shelf. The error is `damaged` if one is missing.
  [[nodiscard]] std::expected<void, storage::Error> find_files(const storage::PackStore& store);

 private:
  void publish(Shelf shelf, const PackTable& table);
  void find_compacted();
  void save_jobs(ImageWriter& image) const;

  ShelfPtr shelf_ = std::make_shared<const Shelf>();
  std::deque<PackJob> jobs_;
  /// PackJob::compacted of the jobs that have some, by the last position of their stretch.
  std::map<Position, std::shared_ptr<const wire::PositionSet>> compacted_;
};

}  // namespace weir::broker
