#include "broker/core/features/archive/upload_terms.hpp"

namespace weir::broker {

void UploadTerms::tick() {
  const raft::Index applied = state_.applied_index();
  if (!replica_.leads() || applied < proposed_ || !replica_.is_in_own_term(applied)) { return; }
  wire::PackEntry entry{.action = wire::PackAction::archive};
  if (lacks_bound()) {
    // This term has only just begun.
    for (entry.last = applied; replica_.is_in_own_term(entry.last);) { entry.last = entry.last.prev(); }
  } else if (!is_wanted_ || may_upload()) {
    return;
  }
  proposed_ = replica_.propose(entry).value_or(raft::Index{});
}

void UploadTerms::reset() {
  is_wanted_ = false;
  proposed_ = {};
}

bool UploadTerms::lacks_bound() const {
  const UploadBound& bound = state_.upload_bound();
  return bound.term != raft::Term{} && bound.term != replica_.raft().current_term() && bound.last == raft::Index{};
}

bool UploadTerms::may_have_uploaded(raft::Index index) const {
  const raft::Index last = state_.upload_bound().last;
  return index <= (last == raft::Index{} ? state_.applied_index() : last);
}

bool UploadTerms::may_upload() const {
  return state_.upload_bound().term == replica_.raft().current_term();
}

}  // namespace weir::broker
