#include "broker/core/state/tables/ids/packed_ids.hpp"

namespace weir::broker {

const PackedIds& no_packed_ids() {
  static const PackedIds kNone;
  return kNone;
}

}  // namespace weir::broker
