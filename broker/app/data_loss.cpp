#include "broker/app/data_loss.hpp"

#include "storage/lmdb_log_store.hpp"

namespace weir::broker {

bool may_rejoin(const Config& config) {
  return config.if_damaged == IfDamaged::rejoin && config.peers.size() > 1;
}

std::expected<void, storage::Error> give_up_own_cluster(Config config, const DataLoss& loss) {
  if (auto condemned = storage::condemn_folder(config.data, loss.why, loss.old); !condemned) { return condemned; }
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

}  // namespace weir::broker
