// The features of a broker. No other file of the core includes them.
#include "broker/core/feature.hpp"
#include "broker/core/features/admin/admin.hpp"
#include "broker/core/features/archive/archive.hpp"
#include "broker/core/features/backups/backups.hpp"
#include "broker/core/features/delays/delays.hpp"
#include "broker/core/features/groups/consumer_groups.hpp"
#include "broker/core/features/held_keys/held_keys.hpp"
#include "broker/core/features/kafka/kafka.hpp"
#include "broker/core/features/removal/removal.hpp"
#include "broker/core/features/standby/id_survey.hpp"
#include "broker/core/features/standby/standby_feed.hpp"

namespace weir::broker {

FeatureList standard_features() {
  return {
      plug<ConsumerGroups>,  // work queues: claims and dead letters
      plug<Kafka>,           // partitions, groups and transactions for Kafka's clients
      plug<HeldKeys>,        // times to live, and keys that live as long as their connection
      plug<Delays>,          // delivers delayed events
      plug<Removal>,         // finds the events that a request removes
      plug<StandbyFeed>,     // what a standby needs besides events
      plug<IdSurvey>,        // which ids of a mirror's batch are known
      plug<Archive>,         // the bucket: restore points, copies of packs, eviction
      plug<Backups>,         // the parts of a backup
      plug<Admin>,           // operators' requests about members and the log
  };
}

}  // namespace weir::broker
