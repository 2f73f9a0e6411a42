// How far the leaders of this log can have uploaded it. A bucket with a later entry has another history
// (docs/design/packs.md#copied-disks). Values only: no thread rule.
#pragma once

#include "raft/types.hpp"

namespace weir::broker {

struct UploadBound {
  raft::Term term;   ///< the last one whose leader was allowed to upload; 0 = none is known
  raft::Index last;  ///< where that term has ended, or a later entry; 0 = not known
};

}  // namespace weir::broker
