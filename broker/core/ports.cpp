#include "broker/core/ports.hpp"

#include "raft/check.hpp"

namespace weir::broker {

void Disk::work(Lane /*lane*/, Step /*step*/, std::move_only_function<void()> /*done*/) {
  WEIR_CHECK(false, "this disk has no lanes");
}

}  // namespace weir::broker
