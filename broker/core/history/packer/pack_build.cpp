#include "broker/core/history/packer/pack_build.hpp"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "broker/core/history/objects/pack_objects.hpp"
#include "broker/core/history/packer/pack_room.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] bool may_be_written(const PackDraft& draft, std::uint64_t bytes, const Shelf& shelf,
                                  const storage::LogStore& log) {
  const PackInputs inputs{.pack_bytes = draft.input_pack_bytes,
                          .logged_bytes = draft.logged_bytes,
                          .packed_to = shelf.last_index,
                          .last_index = draft.row.last_index};
  return draft.relief != Relief::none || has_room_for_pack(log, inputs, bytes);
}

/// A new file that is wrong is no damage of anything that this node has.
[[nodiscard]] std::unexpected<PackError> new_file_failed(storage::Error error) {
  if (error.code == storage::Errc::damaged) { error.code = storage::Errc::io; }
  return failed_in(nullptr, std::move(error));
}

[[nodiscard]] PackResult<PackDraft> with_checked_file(PackDraft draft, storage::packs::PackBytes bytes) {
  auto file = storage::packs::CheckedPack::of(draft.row.number, std::move(bytes), storage::packs::CopiedFrames::trust);
  if (!file) { return new_file_failed(std::move(file.error())); }
  draft.file = *std::move(file);
  return draft;
}

[[nodiscard]] PackResult<storage::IdRuns> runs_with(const BuiltPack& pack, std::span<const storage::KeyedPlace> keys,
                                                    const Shelf& shelf, storage::PackStore& store) {
  // The keys of what was on the shelf are in the runs already.
  if (pack.row.last_index <= shelf.last_index) { return shelf.runs; }
  std::vector<BuiltPack> packs(shelf.packs.begin(), shelf.packs.end());
  std::erase_if(packs, [&pack](const BuiltPack& each) { return each.row.first_index >= pack.row.first_index; });
  packs.push_back(pack);
  const KnownKeys known{.pack = keys.empty() ? nullptr : &pack, .keys = keys};
  auto runs = index_packs(store, packs, shelf.last_index, storage::OldKeys::keep, known);
  // Runs are derived, so their damage is not that of the node.
  if (!runs && runs.error().file == nullptr) { runs.error().error.code = storage::Errc::io; }
  return runs;
}

}  // namespace

storage::packs::PackVersion pack_version_at(const StateView& state, raft::Index index) {
  const auto since = state.level_since(wire::Level::span_packs);
  return since && *since <= index ? storage::packs::PackVersion::spans : storage::packs::PackVersion::rows;
}

PackDrafting::PackDrafting(const PackRow& row, const Shelf& shelf, RuleCopy rules, Relief relief, PackFormat format)
    : draft_{.row = row, .relief = relief}, copy_(std::move(rules)), format_(format) {
  for (std::size_t place = shelf.packs.first_with(&PackRow::first_index, row.first_index);
       place < shelf.packs.size() && shelf.packs[place].row.last_index <= row.last_index; ++place) {
    inputs_.push_back(shelf.packs[place]);
  }
  if (row.last_index <= shelf.last_index) { return; }
  in_log_ = row;
  if (row.first_index <= shelf.last_index) {
    in_log_->first_index = shelf.last_index.next();
    in_log_->after = shelf.last_position;
  }
}

std::optional<PackResult<PackDraft>> PackDrafting::operator()(const storage::LogStore& log) {
  if (copy_) {
    rules_ = std::make_unique<const PackRules>(*std::exchange(copy_, std::nullopt));
    content_ = std::make_unique<PackContent>(*rules_, format_.version);
  }
  if (next_input_ == inputs_.size()) { return finish(log); }
  const BuiltPack& input = inputs_[next_input_];
  if (auto added = content_->add_pack(input); !added) { return std::unexpected(std::move(added.error())); }
  draft_.input_pack_bytes += input.file->size();
  ++next_input_;
  return std::nullopt;
}

PackResult<PackDraft> PackDrafting::finish(const storage::LogStore& log) {
  // They are large, so they are freed here and not on the core strand.
  const auto rules = std::move(rules_);
  auto content = std::move(content_);
  if (in_log_) {
    const auto added = add_stretch(log, *in_log_, format_.grouping, *content);
    if (!added) { return failed_in(nullptr, added.error()); }
    draft_.logged_bytes = *added;
  }
  if (content->is_empty()) { return std::move(draft_); }
  auto encoded = content->encode(draft_.row, format_.zstd_level);
  content.reset();
  if (!encoded) { return failed_in(nullptr, std::move(encoded.error())); }
  draft_.facts = encoded->facts;
  draft_.keys = std::move(encoded->keys);
  return with_checked_file(std::move(draft_), std::move(encoded->bytes));
}

std::optional<PackResult<DraftOrCopy>> DraftingUnlessCopied::operator()(const storage::LogStore& log) {
  using Result = PackResult<DraftOrCopy>;
  if (!std::exchange(has_begun_, true) && log.is_filling_up()) { return Result(TakeCopy{}); }
  auto made = drafting_(log);
  if (!made) { return std::nullopt; }
  if (made->has_value()) { return Result(std::move(made->value())); }
  if (made->error().error.code == storage::Errc::evicted) { return Result(TakeCopy{}); }
  return Result(std::unexpect, std::move(made->error()));
}

PackResult<PackDraft> draft_from_copy(storage::ObjectStore& bucket, const PackRow& row, const wire::PackCopy& copy) {
  auto file = fetch_evicted_file(bucket, copy);
  if (!file) { return failed_in(nullptr, std::move(file.error())); }
  return with_checked_file({.row = row, .relief = Relief::copy, .facts = PackFacts::of(copy)},
                           storage::packs::PackBytes(raft::Bytes::own(*std::move(file))));
}

PackResult<FinishedJob> write_draft(const PackDraft& draft, const Shelf& shelf, const storage::LogStore& log,
                                    storage::PackStore& store) {
  if (!draft.file) { return FinishedJob{.pack = std::nullopt, .runs = shelf.runs}; }
  if (!may_be_written(draft, draft.file->bytes().size(), shelf, log)) {
    return failed_in(nullptr, {storage::Errc::disk_full, "the disk has no room for it"});
  }
  auto file = store.put_checked(*draft.file);
  if (!file) { return new_file_failed(std::move(file.error())); }
  BuiltPack pack{.row = draft.row, .facts = draft.facts, .file = *std::move(file)};
  auto runs = runs_with(pack, draft.keys, shelf, store);
  if (!runs) { return std::unexpected(std::move(runs.error())); }
  return FinishedJob{.pack = std::move(pack), .runs = *std::move(runs)};
}

}  // namespace weir::broker
