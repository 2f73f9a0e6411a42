#include "broker/app/own_durability.hpp"

#include "broker/core/members/durability.hpp"
#include "values/file_system.hpp"

namespace weir::broker {

void state_durability(const Config& config, wire::SharedSettings& stated) {
  if (config.durability == storage::Durability::os) { state_volatility(stated, Volatility::no_fsync); }
  if (values::is_in_memory(config.data)) { state_volatility(stated, Volatility::in_memory); }
}

void log_durability(const Config& config, const Log& log) {
  if (config.durability == storage::Durability::os) {
    log.warn("DURABILITY os: nothing is flushed; a power cut loses acknowledged events and may damage the log");
  }
  if (values::is_in_memory(config.data)) {
    log.warn("the data directory is in memory (tmpfs): a power cut loses acknowledged events");
  }
}

}  // namespace weir::broker
