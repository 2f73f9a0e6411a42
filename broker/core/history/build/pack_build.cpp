#include "broker/core/history/build/pack_build.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/core/history/build/log_stretch.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] PackResult<FinishedJob> with_runs(const PackRow& row, std::optional<BuiltPack> pack, const Shelf& shelf,
                                                storage::PackStore& store) {
  FinishedJob finished{.number = row.number, .pack = std::move(pack), .runs = shelf.runs};
  // The keys of what was on the shelf are in the runs already.
  if (finished.pack && row.last_index > shelf.last_index) {
    std::vector<BuiltPack> packs(shelf.packs.begin(), shelf.packs.end());
    std::erase_if(packs, [&row](const BuiltPack& each) { return each.row.first_index >= row.first_index; });
    packs.push_back(*finished.pack);
    auto runs = index_packs(store, packs, shelf.last_index, storage::OldKeys::keep);
    if (!runs) {
      // Runs are derived, so their damage is not that of the node.
      if (runs.error().file == nullptr) { runs.error().error.code = storage::Errc::io; }
      return std::unexpected(std::move(runs.error()));
    }
    finished.runs = *std::move(runs);
  }
  return finished;
}

}  // namespace

std::optional<PackResult<FinishedJob>> PackBuild::operator()(const storage::LogStore& log) {
  if (copy_) {
    if (relief_ == Relief::copy && log.is_filling_up()) {
      return failed_in(nullptr, {storage::Errc::evicted, "the pack would be evicted at once"});
    }
    rules_ = std::make_unique<const PackRules>(*std::exchange(copy_, std::nullopt));
    content_ = std::make_unique<PackContent>(*rules_);
    inputs_ = {.packed_to = shelf_->last_index, .last_index = row_.last_index};
    next_input_ = shelf_->packs.first_with(&PackRow::first_index, row_.first_index);
  }
  if (next_input_ == shelf_->packs.size() || shelf_->packs[next_input_].row.last_index > row_.last_index) {
    auto finished = finish(log);
    // So that the core strand need not free them.
    content_.reset();
    rules_.reset();
    return finished;
  }
  const BuiltPack& input = shelf_->packs[next_input_];
  if (auto added = content_->add_pack(input); !added) { return std::unexpected(std::move(added.error())); }
  inputs_.pack_bytes += input.file->size();
  ++next_input_;
  return std::nullopt;
}

PackResult<FinishedJob> PackBuild::finish(const storage::LogStore& log) {
  if (row_.last_index > shelf_->last_index) {
    PackRow rest = row_;
    rest.first_index = shelf_->last_index.next();
    rest.after = shelf_->last_position;
    const auto added = add_stretch(log, rest, *content_);
    if (!added) { return failed_in(nullptr, added.error()); }
    inputs_.logged_bytes = *added;
  }
  auto written = content_->write(row_, *store_, [this, &log](std::uint64_t bytes) {
    return relief_ != Relief::none || has_room_for_pack(log, inputs_, bytes);
  });
  if (!written) { return std::unexpected(std::move(written.error())); }
  return with_runs(row_, *std::move(written), *shelf_, *store_);
}

PackResult<FinishedJob> adopt_pack(const PackRow& row, const PackFacts& facts, std::string_view file,
                                   const Shelf& shelf, storage::PackStore& store) {
  auto put = store.put(row.number, file);
  if (!put) { return failed_in(nullptr, std::move(put.error())); }
  return with_runs(row, BuiltPack{.row = row, .facts = facts, .file = *std::move(put)}, shelf, store);
}

}  // namespace weir::broker
