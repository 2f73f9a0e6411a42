#include "broker/app/data_loss.hpp"

#include "broker/app/restored_packs.hpp"
#include "broker/runtime/log.hpp"
#include "storage/lmdb_log_store.hpp"
#include "storage/quarantine.hpp"

namespace weir::broker {
namespace {

/// The process exits at this count: a disk that keeps failing must not be trusted for ever.
constexpr int kDiskFaultsMax = 3;

/// Leaves the folder empty, and marked so that its node waits to be readmitted, whatever its `peers` are.
std::expected<void, storage::Error> give_up_own_cluster(Config config, const DataLoss& loss) {
  if (auto condemned = storage::condemn_folder(config.data, loss.cause, loss.old); !condemned) { return condemned; }
  fit_to_disk(config, storage::LmdbLogStore::segment_bytes_for(config.data));
  // This begins the empty generation, which a start without may_rejoin() would refuse to do.
  const auto store = storage::LmdbLogStore::open({.folder = config.data,
                                                  .node_name = config.node.name,
                                                  .segment_bytes = config.segment_bytes,
                                                  .durability = config.durability,
                                                  .rejoin = true});
  if (!store) { return std::unexpected(store.error()); }
  return {};
}

}  // namespace

bool may_rejoin(const Config& config) {
  return config.if_damaged == IfDamaged::rejoin && config.peers.size() > 1;
}

std::expected<DataLosses::Then, storage::Error> DataLosses::handle(const Config& config, const DataLoss& loss) {
  if (loss.of == DataLoss::Of::own_cluster) {
    if (const auto done = give_up_own_cluster(config, loss); !done) { return std::unexpected(done.error()); }
    return Then::restart;
  }
  if (loss.of == DataLoss::Of::empty_replica) {
    if (const auto done = storage::take_back_quarantined(config.data); !done) { return std::unexpected(done.error()); }
    return Then::restart;
  }
  const auto passed = loss.of == DataLoss::Of::replica ? storage::has_passed(config.data, loss.cause) : false;
  if (!passed) { return std::unexpected(passed.error()); }
  const Log log(config.log_level, config.log_format, config.node.name);
  if (*passed) {
    log.warn("a read error has passed; the node keeps its data", {{"why", loss.cause.text}});
    return loss.has_failed_write ? Then::exit : count_disk_fault();
  }
  const std::string advice = may_rejoin(config) ? "" : advice_on_missing_pack(config.data, config.node.name);
  if (!advice.empty()) { return std::unexpected(storage::Error{storage::Errc::damaged, advice}); }
  if (const auto done = storage::condemn_folder(config.data, loss.cause, loss.old); !done) {
    return std::unexpected(done.error());
  }
  if (!may_rejoin(config)) {
    if (loss.cause.is_failed_read) {
      log.error("a stored file cannot be read", {{"why", loss.cause.text + storage::kStillUnreadableAdvice}});
    }
    return Then::exit;
  }
  return loss.old == storage::OldData::kept ? count_disk_fault() : Then::restart;
}

DataLosses::Then DataLosses::count_disk_fault() {
  return ++disk_faults_ < kDiskFaultsMax ? Then::restart : Then::exit;
}

}  // namespace weir::broker
