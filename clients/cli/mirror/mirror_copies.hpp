// Keeps a standby's CopyNotes, and removes the copies of events that its source has removed
// (docs/guides/mirror.md#topics-and-keys-that-end). Errors are the target's. One thread at a time.
#pragma once

#include <string>
#include <utility>

#include "clients/cli/mirror/mirror_source.hpp"
#include "clients/cli/mirror/mirror_target.hpp"

namespace weir::cli {

class MirrorCopies {
 public:
  /// Both outlive it.
  MirrorCopies(MirrorTarget& target, const MirrorRules& rules) : target_(target), rules_(rules) {}

  /// For the next checkpoint.
  [[nodiscard]] const CopyNotes& notes() const { return notes_; }
  void resume(CopyNotes notes) { notes_ = std::move(notes); }
  /// Call it before the step's event is stored.
  void note(const MirrorBatch::Step& step);

  /// Requires that the steps before this one are stored. It may be repeated.
  [[nodiscard]] client::Result<void> remove(const MirrorBatch::Step& step);
  /// Requires that the mirror has caught up.
  [[nodiscard]] client::Result<void> remove_deferred();
  /// Names a removal that the target may not have followed.
  void report(const std::string& what);
  [[nodiscard]] bool has_reported() const { return has_reported_; }

 private:
  /// Of the source's event at this position. `cursor` is the source's.
  [[nodiscard]] std::string origin_at(std::uint64_t position, std::string_view cursor) const;

  MirrorTarget& target_;
  const MirrorRules& rules_;
  CopyNotes notes_;
  bool has_reported_ = false;
};

}  // namespace weir::cli
