// What the copies of packs in the bucket mean to the model.
#include <algorithm>

#include "tests/sim/checkers/model.hpp"

namespace weir::sim {

/// An upload counts only if it was ordered after the pack's last copy was recorded.
void Model::record(const wire::PackEntry& entry) {
  const auto pack = std::ranges::find(packs_, entry.first, &Pack::first);
  if (pack == packs_.end() || pack->number != entry.copy.pack) { return; }
  const auto is_of_pack = [&entry](const Copy& each) {
    return !each.left_table_at && each.copy.pack == entry.copy.pack;
  };
  const auto before = std::ranges::find_if(copies_, is_of_pack);
  if (before != copies_.end() && entry.copy.begun < before->stored_at) { return; }
  ++(before == copies_.end() ? coverage_.stored_packs : coverage_.repaired_objects);
  end_copies(pack->first, pack->last, Stretch::needs_none);
  copies_.push_back({.copy = entry.copy, .first = pack->first, .stored_at = applied_index_});
}

void Model::end_copies(raft::Index first, raft::Index last, Stretch stretch) {
  for (Copy& copy : copies_) {
    if (copy.first < first || copy.first > last) { continue; }
    copy.left_table_at = copy.left_table_at.value_or(applied_index_);
    if (stretch == Stretch::needs_none) { copy.needless_from = copy.needless_from.value_or(applied_index_); }
  }
}

}  // namespace weir::sim
