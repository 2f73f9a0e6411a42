// One run: a whole cluster and its clients from one seed, in virtual time. The first phase injects faults. Then all
// faults are healed, and the cluster must converge. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/disk_images.hpp"
#include "tests/sim/faults.hpp"
#include "tests/sim/small_disks.hpp"
#include "tests/sim/workload/ending_writer.hpp"
#include "tests/sim/workload/kafka_clients.hpp"
#include "tests/sim/workload/key_clients.hpp"
#include "tests/sim/workload/latecomer.hpp"
#include "tests/sim/workload/look_ups.hpp"
#include "tests/sim/workload/odd_member.hpp"
#include "tests/sim/workload/operator.hpp"
#include "tests/sim/workload/other_cluster.hpp"
#include "tests/sim/workload/publisher.hpp"
#include "tests/sim/workload/removal_follower.hpp"
#include "tests/sim/workload/remover.hpp"
#include "tests/sim/workload/request_maker.hpp"
#include "tests/sim/workload/retrier.hpp"
#include "tests/sim/workload/scheduler.hpp"
#include "tests/sim/workload/seeker.hpp"
#include "tests/sim/workload/state_reader.hpp"
#include "tests/sim/workload/subscriber.hpp"
#include "tests/sim/workload/topic_admin.hpp"
#include "tests/sim/workload/transaction_clients.hpp"
#include "tests/sim/workload/worker.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

struct Figures {
  std::uint64_t seed = 0;
  std::uint64_t hash = 0;
  std::uint64_t tasks = 0;
  std::uint64_t virtual_us = 0;
  std::size_t events = 0;  ///< in the log at the end
  Coverage coverage = {};
};

struct Result : Figures {
  std::string violation;  ///< empty = all invariants held
};

class Simulation {
 public:
  explicit Simulation(const Settings& settings);
  /// The features and parameters that the seed has drawn, in one line. Call before run().
  [[nodiscard]] std::string setup() const;
  Result run();

 private:
  [[nodiscard]] bool has(Feature feature) const { return world_.features.has(feature); }
  void draw_clients();
  void draw_key_clients();
  void draw_kafka_clients();
  void draw_ending_clients();
  void draw_slips();
  void change_tokens();
  /// Now and then restores from the bucket.
  void try_restores();
  /// The features that have a cluster of their own.
  void run_own_clusters();
  void run_faults();
  void run_healed();
  /// Returns whether the bucket is down.
  [[nodiscard]] bool heal();
  /// A new leader audits the bucket at once. So no run has to last for the hour that may pass between two audits.
  void have_losses_noticed();
  /// Members must apply all that is committed while the bucket is still down.
  void end_outage();
  /// Lets time pass until all but one state and the copies of its packs has left the bucket.
  void empty_bucket();
  /// Runs until `left` returns an empty text. If that takes too long, its text completes the `violation`.
  void wait_until_none(const std::string& violation, const std::function<std::string()>& left);
  /// Waits until all transactions have ended, the workers have finished every event, no delayed event is overdue, and
  /// all that expires is gone.
  void finish_events();
  [[nodiscard]] std::string event_left() const;
  void come_together();
  /// Waits until retention and packing have done what is due.
  void come_to_rest();
  [[nodiscard]] std::string work_left() const;
  [[nodiscard]] bool is_long_enough() const;
  [[nodiscard]] std::string what_is_missing() const;
  [[nodiscard]] std::string missing_of_members() const;
  /// Whether ids are claimed with a lease by the same owners, and until the same time, as in the model.
  [[nodiscard]] bool has_leases_of_model(const broker::LocalState& state) const;
  [[nodiscard]] static bool has_dead_event(const broker::LocalState& state);
  [[nodiscard]] bool is_member(const SimNode& node) const;
  /// Asks each node for a purge until the leader says that all members are done, and looks at their disks.
  void purge();
  /// The entry that removed the last envelope of the events cancelled up to this one. After a purge, none may be left.
  [[nodiscard]] raft::Index cancelled_gone_at(raft::Index cancelled_to) const;
  /// Likewise for the envelopes of transactions, which have all ended.
  [[nodiscard]] raft::Index staged_gone_at() const;
  void read_everything();
  void read_on(SimNode& node, broker::ReadState from);
  void check_end();

  Dice dice_;
  Dice bucket_dice_;  ///< so that a seed draws the rest as it would without a bucket
  std::size_t founder_count_;
  World world_;
  RequestMaker maker_;
  Faults faults_;
  Operator operator_;
  std::vector<std::unique_ptr<Publisher>> publishers_;
  std::vector<std::unique_ptr<Subscriber>> subscribers_;
  std::vector<std::unique_ptr<Latecomer>> latecomers_;
  LookUps look_ups_;
  Seeker seeker_;
  TopicAdmin topic_admin_;
  Scheduler scheduler_;
  std::vector<std::unique_ptr<Worker>> workers_;
  std::optional<KeyWriter> key_writer_;
  std::vector<std::unique_ptr<TableReader>> table_readers_;
  std::optional<KafkaClients> kafka_;
  std::optional<TransactionClients> transactions_;
  std::optional<EndingWriter> ending_writer_;
  std::optional<Seeker> ending_seeker_;
  std::optional<SmallDisks> small_disks_;
  std::optional<DiskImages> disk_images_;
  std::optional<OtherCluster> other_cluster_;
  std::optional<OddMember> odd_member_;
  std::optional<Remover> remover_;
  std::optional<Retrier> retrier_;
  std::optional<StateReader> state_reader_;
  std::optional<RemovalFollower> removal_follower_;
  std::size_t open_reads_ = 0;
  raft::Index purged_to_;  ///< what was removed up to this entry is erased
};

[[nodiscard]] Result simulate(const Settings& settings);

}  // namespace weir::sim
