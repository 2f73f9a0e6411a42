#include "broker/core/features/removal/removal.hpp"

#include <utility>

#include "broker/core/features/removal/removal_search.hpp"
#include "broker/core/kernel.hpp"

namespace weir::broker {

Removal::Removal(const Kernel& kernel)
    : node_(kernel),
      search_(std::make_unique<RemovalSearch>(kernel.state, kernel.members, kernel.reads, kernel.reading.turns,
                                              kernel.clock)) {}

Removal::~Removal() = default;

void Removal::plan(RemovalQuery query, std::uint32_t timeout_ms, RemovalDone done) {
  node_.loop.handle([&] {
    search_->plan(std::move(query), timeout_ms, std::move(done));
    node_.loop.request_settle();
  });
}

}  // namespace weir::broker
