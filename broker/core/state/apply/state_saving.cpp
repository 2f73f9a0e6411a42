// The state machine as bytes, for checkpoints: its small tables (state_image.hpp) and what entries added
// (state_delta.hpp).
#include <utility>

#include "broker/core/state/apply/state_machine.hpp"
#include "broker/core/state/tables/ids/concealed_id.hpp"
#include "raft/check.hpp"

namespace weir::broker {
namespace {

/// What stands around the tables, at the most.
constexpr std::size_t kRestBytes = 4096;

[[nodiscard]] std::unexpected<std::string> unusable_state(const std::string& why) {
  return std::unexpected("the saved state cannot be used: " + why);
}

}  // namespace

std::string StateMachine::save() const {
  ImageWriter image;
  save_head(image);
  save_tables(tables_, *built_, image);
  return image.finish(kStateMagic, saved_version(tables_));
}

void StateMachine::begin_saving(std::string before) {
  WEIR_CHECK(!is_applying());
  saving_ = Saving{.image = ImageWriter(std::move(before)), .tables = TablesSaving(tables_, *built_)};
  // Reserves everything at once: an image that grew would be copied.
  saving_->image.reserve(saving_->tables.bytes() + kRestBytes);
  save_head(saving_->image);
}

std::optional<std::string> StateMachine::go_on_saving(std::size_t looks) {
  if (!saving_->tables.go_on(tables_, looks, saving_->image)) {
    saving_->image.update_checksum(kStateMagic, saved_version(tables_));
    return std::nullopt;
  }
  Saving saving = *std::exchange(saving_, std::nullopt);
  return saving.image.finish(kStateMagic, saved_version(tables_));
}

void StateMachine::save_head(ImageWriter& image) const {
  image.number(applied_index_.value);
  image.number(time_ms_);
  image.number(last_position().value);
  image.number(first_index_.value);
  image.number(tables_.ids.claims_before().value);
}

std::expected<void, std::string> StateMachine::restore(std::string_view state) {
  auto image = ImageReader::open(state, kStateMagic);
  if (!image) { return unusable_state(image.error()); }
  applied_index_ = raft::Index{image->u64()};
  time_ms_ = image->u64();
  const Position last_position{image->u64()};
  first_index_ = raft::Index{image->u64()};
  tables_.ids.forget_claims_before(raft::Index{image->u64()});
  const bool tables_fit = restore_tables(*image, last_position, tables_, *built_);
  if (level() > wire::kLevelKnown) {
    return unusable_state("it is of feature level " + to_string(level()) + ", and this weir knows level " +
                          to_string(wire::kLevelKnown) + "; upgrade this node");
  }
  const bool has_packs = image->version() >= kVersionWithPacks;
  if (!tables_fit || !image->whole() || first_index_ > applied_index_.next() ||
      (has_packs && tables_.packs.packed_to() >= applied_index_)) {
    return unusable_state("its tables do not fit together");
  }
  tables_.topics.date_earlier_losses(level_since(wire::Level::dated_losses).value_or(applied_index_), {});
  if (const auto since = level_since(wire::Level::expiry)) { tables_.topics.allow_expiry(*since); }
  if (const auto since = level_since(wire::Level::lasting_ids)) { tables_.topics.let_ids_last(*since); }
  tables_.topics.set_level(level());
  tables_.groups.raise(level());
  if (has_packs) {
    tables_.senders.take(tables_.topics.defaults());
    tables_.ids.pack_claims(tables_.packs.packed_to());
    follow_built();
  }
  return {};
}

std::expected<void, std::string> StateMachine::add_delta(std::string_view delta) {
  const auto take_row = [this](const EntryRow& row) {
    return row.log_index < first_needed() || (row.log_index <= applied_index_ && tables_.topics.restore(row));
  };
  const auto take_ids = [this](std::span<const DedupIndex::Id> ids, DeltaWriter::Kind kind) {
    const raft::Index index = ids.front().place.log_index;
    if (index < first_needed() || index > applied_index_) { return; }
    if (!tables_.ids.index().is_in_runs(index)) { tables_.ids.restore_ids(ids); }
    if (kind == DeltaWriter::Kind::claim) { tables_.ids.note_claims(index, 0, time_ms_); }
  };
  const auto take_forever_id = [this](TopicId topic, const EventId& id, const ForeverRow& row) {
    restore_forever_id(topic, id, row);
  };
  return read_delta(delta, {.row = take_row, .ids = take_ids, .forever_id = take_forever_id});
}

/// A topic may have forgotten the id since: it went with the topic, or the topic did not remember ids forever for a
/// while.
void StateMachine::restore_forever_id(TopicId topic, const EventId& id, const ForeverRow& row) {
  const Topic& known = tables_.topics[topic];
  if (known.dedup.forever_from == raft::Index{} || row.log_index < known.dedup.forever_from) { return; }
  const storage::IdHash hash = hash_of(known.name, id);
  std::optional<ConcealedId> concealed;
  const EventId kept = ConcealedId::is_one(id) ? id : ConcealedId::kept_at(level(), hash.low, id, concealed);
  tables_.ids.restore_forever(topic, hash, kept, row);
}

std::expected<void, std::string> StateMachine::finish_restore() {
  if (!events().is_whole()) {
    return std::unexpected("the saved state is not whole: events are missing between its deltas and its end");
  }
  if (!tables_.ids.is_whole()) {
    return std::unexpected("the saved state is not whole: ids that outlive their events are missing from its deltas");
  }
  tables_.topics.finish_restore();
  tables_.ids.finish_restore();
  follow_first_index();
  return {};
}

}  // namespace weir::broker
