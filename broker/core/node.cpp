// Requests to a node. Most are answered by one of its parts; the node settles if that leaves something to do.
#include "broker/core/node.hpp"

#include <utility>

#include "broker/core/consensus/configuration.hpp"
#include "broker/core/kafka/kafka_listings.hpp"
#include "broker/core/kafka/transaction_listings.hpp"
#include "broker/core/node_parts.hpp"
#include "broker/core/state/tables/transactions/staging.hpp"

namespace weir::broker {

Node::Node(NodeConfig config, storage::Identity identity, raft::Recovered recovered, Disk& disk, PeerNetwork& network,
           Clock& clock, Founding founding, NodeEvents events)
    : clock_(clock),
      disk_(disk),
      unsettled_hook_(events.unsettled),
      parts_(std::make_unique<Parts>(*this, std::move(config), std::move(identity), std::move(recovered), disk, network,
                                     clock, std::move(founding), std::move(events))) {}

Node::~Node() = default;

void Node::start() {
  leader_heard_us_ = clock_.steady_us();
  if (!parts_->self.is_founded()) {
    parts_->formation.begin();
    return;
  }
  parts_->recovery.start();
}

void Node::stop_damaged(const std::string& why) {
  parts_->life.fail({.code = storage::Errc::damaged, .text = why});
}

void Node::pack_damaged(std::uint64_t number, const storage::Error& error) {
  if (auto file = disk_.packs()->find(number)) { parts_->packing.trouble()({.error = error, .file = std::move(file)}); }
}

void Node::set_memory(MemoryLeft left) {
  parts_->writes.set_memory(left);
}

void Node::observe(std::shared_ptr<Observer> observer) {
  parts_->life.observe(std::move(observer));
}

// --- peers

wire::Hello Node::hello() const {
  wire::Hello own = parts_->self.hello();
  parts_->formation.other_clusters().describe_cluster(own);
  return own;
}
std::expected<void, std::string> Node::judge(const wire::Hello& hello) {
  return parts_->roster.judge(hello);
}
wire::Welcome Node::welcome(const wire::Hello& caller) {
  parts_->formation.other_clusters().called_by(caller);
  wire::Welcome answer = parts_->roster.welcome(caller);
  parts_->formation.other_clusters().describe_cluster(answer.hello);
  return answer;
}
void Node::refused(raft::NodeId by, const wire::Welcome& answer) {
  parts_->formation.other_clusters().reached(by, answer.hello);
  parts_->roster.refused(by, answer);
}

void Node::peer_up(const wire::Hello& peer) {
  const bool was_connected = parts_->roster.hello_of(wire::node_id(peer.node)) != nullptr;
  parts_->roster.up(peer);
  if (!was_connected && parts_->life.observer()) { parts_->life.observer()->peer_is(peer.node, PeerLink::up); }
  parts_->levels.look_again();
  parts_->keep_as_others_would();
  parts_->formation.peer_up(peer);
}

void Node::peer_down(raft::NodeId peer) {
  if (const wire::Hello* hello = parts_->roster.hello_of(peer)) {
    parts_->formation.peer_down(hello->node);
    if (const auto& observer = parts_->life.observer()) { observer->peer_is(hello->node, PeerLink::down); }
    parts_->roster.down(peer);
  }
  parts_->writes.peer_down(peer);
  parts_->dispatcher.peer_down(peer);
}

void Node::peer_message(raft::NodeId peer, PeerLife life, wire::PeerMessage message) {
  if (parts_->life.has_failed()) { return; }
  if (auto* raft_message = std::get_if<raft::Message>(&message)) {
    receive(peer, life, std::move(*raft_message));
  } else if (const auto* founding = std::get_if<wire::FirstConfig>(&message)) {
    counters_.messages_refused += parts_->formation.receive(peer, *founding) ? 0 : 1;
  } else if (const auto* forward = std::get_if<wire::Forward>(&message)) {
    // Its replies to heartbeats may wait behind many of these.
    if (parts_->replica.leads()) { peer_is_sending(peer, wire::FrameType::forward); }
    if (parts_->writes.receive(peer, *forward)) { settle_soon(); }
  } else if (auto* reply = std::get_if<wire::ForwardReply>(&message)) {
    parts_->writes.receive(peer, std::move(*reply));
  } else if (const auto* copy = std::get_if<wire::CopyMessage>(&message)) {
    parts_->tiering.receive(peer, *copy);
  } else if (const auto* backlog = std::get_if<wire::BacklogReport>(&message)) {
    parts_->writes.cluster_backlog().hear(peer, *backlog);
  } else if (const auto* holds = std::get_if<wire::HoldReport>(&message)) {
    if (parts_->replica.leads() && parts_->roster.is_current(peer)) { parts_->chores.expiry.hear(*holds); }
  } else if (const auto* check = std::get_if<wire::MemberCheck>(&message)) {
    receive(peer, life, *check);
  } else {
    if (const auto* report = std::get_if<wire::PackReport>(&message)) {
      parts_->writes.follower_room().hear(peer, report->lacks_room);
    }
    parts_->packing.receive(peer, message);
  }
  settle_all();
}

void Node::peer_is_sending(raft::NodeId peer, wire::FrameType type) {
  if (!parts_->replica.has_begun() || !parts_->roster.is_current(peer)) { return; }
  parts_->packing.healing().receiving_from(peer, type);
  if (peer == parts_->replica.raft().leader()) {
    // A member that no longer leads may send other frames too, and must not put an election off for ever.
    constexpr std::uint64_t kExcusedUs = 20'000'000;
    if (type != wire::FrameType::raft && clock_.steady_us() - leader_heard_us_ > kExcusedUs) { return; }
    parts_->chores.readiness.leader_is_sending();
  }
  parts_->replica.receiving_from(peer);
}

void Node::receive(raft::NodeId peer, const PeerLife& life, const wire::MemberCheck& check) {
  if (const auto* report = std::get_if<wire::ReadyReport>(&check.body)) {
    parts_->chores.readiness.hear(peer, *report);
    parts_->writes.peer_heard(peer);
  } else {
    parts_->roster.receive(peer, life, check);
  }
}

void Node::receive(raft::NodeId peer, const PeerLife& life, raft::Message message) {
  if (!may_receive(parts_->roster.table(), parts_->roster.local(), peer, life, message)) {
    ++counters_.messages_refused;
    return;
  }
  if (const auto decoded = decode_configurations(message, parts_->self.identity()); !decoded) {
    ++counters_.messages_refused;
    // Only a newer build writes such an entry. One from a leader of an earlier term does no harm: nobody follows it.
    if (message.term >= parts_->replica.raft().current_term()) {
      parts_->life.fail("the leader's log has a CONFIG entry that cannot be read here: " + decoded.error() +
                        "; upgrade this node");
    }
    return;
  }
  parts_->formation.speaks_raft(peer);
  parts_->roster.remember(peer, life, message);
  if (peer == parts_->replica.raft().leader()) { leader_heard_us_ = clock_.steady_us(); }
  parts_->agreement.hear(message);
  parts_->replica.step(std::move(message));
}

// --- writing

void Node::write(WriteRequest request, std::uint32_t timeout_ms, OutcomeDone done, TraceId trace) {
  const auto* const change = std::get_if<wire::KafkaChange>(&request);
  if (change != nullptr && change->action == wire::KafkaAction::commit_transaction) {
    done = parts_->fetching.transactions.when_published(change->transactor.id, timeout_ms, std::move(done));
  }
  if (parts_->writes.write(std::move(request), timeout_ms, std::move(done), trace)) { settle_soon(); }
}

void Node::produce(SharedPipeline pipeline, wire::PublishView batch, std::uint32_t timeout_ms, OutcomeDone done) {
  auto answer = [this, batch, done = std::move(done)](wire::Outcome outcome) mutable {
    add_first_offset(parts_->state, partition_of_batch(batch), outcome);
    parts_->fetching.forecasts.review(parts_->state, batch, outcome);
    done(std::move(outcome));
  };
  if (parts_->writes.write(std::move(pipeline), std::move(batch), timeout_ms, std::move(answer))) { settle_soon(); }
}

void Node::plan_removal(RemovalQuery query, std::uint32_t timeout_ms, RemovalDone done) {
  if (auto refused = refuse_below(wire::Level::removed_events)) { return done(std::unexpected(*std::move(refused))); }
  parts_->chores.removals.plan(std::move(query), timeout_ms, std::move(done));
  settle_all();
}

Backpressure Node::backpressure() const {
  return parts_->writes.cluster_backlog().backpressure();
}

void Node::hold(HeldKey key, HoldLost lost) {
  parts_->chores.holds.hold(std::move(key), std::move(lost));
}
void Node::release(Position position) {
  parts_->chores.holds.release(position);
}

// --- reading

void Node::start_read(Selector selector, From from,
                      std::move_only_function<void(std::expected<ReadStart, StartError>)> done) {
  parts_->reads.start(std::move(selector), std::move(from), std::move(done));
}
void Node::read(const Selector& selector, ReadState from, ReadLimits limits,
                std::move_only_function<void(std::expected<ReadBatch, ReadError>)> done) {
  if (Observer* observer = parts_->life.close_observer()) { done = observer->follow(std::move(done)); }
  parts_->reads.read(selector, from, limits, std::move(done));
}
WaiterId Node::wait(Selector selector, Position after, std::move_only_function<void()> wake,
                    std::optional<raft::Index> read_at) {
  return parts_->reads.wait(std::move(selector), after, std::move(wake), read_at);
}
void Node::cancel(WaiterId waiter) {
  parts_->reads.cancel(waiter);
}
void Node::follow(std::shared_ptr<RunListener> listener) {
  parts_->reads.follow(std::move(listener));
}
void Node::wait_applied(Position position, std::uint32_t timeout_ms, std::move_only_function<void(bool)> done) {
  parts_->reads.wait_applied(position, timeout_ms, std::move(done));
}
void Node::find_id(wire::IdClaim id,
                   std::move_only_function<void(std::expected<std::optional<wire::Claimed>, ReadError>)> done) {
  parts_->reads.find_id(std::move(id), std::move(done));
}
void Node::barrier(std::uint32_t timeout_ms, std::move_only_function<void(bool)> done) {
  parts_->reads.barrier(clock_.deadline_us(timeout_ms), std::move(done));
  settle_all();
}

// --- Kafka's clients

void Node::seek_step(const TimeSeek& seek, SeekDone done) {
  if (parts_->life.has_failed()) { return done(std::unexpected(ReadError::damaged)); }
  parts_->fetching.seeks.step(seek, std::move(done));
}
void Node::coordinate(ConsumerCall call, ConsumerDone done) {
  parts_->chores.coordinator.take(std::move(call), std::move(done));
}
FoundPartitions Node::partitions(std::span<const std::string> names) const {
  return find_partitions(parts_->state, names);
}
std::vector<std::string> Node::topic_names(std::span<const TopicUuid> ids) const {
  return find_topic_names(parts_->state, ids);
}
std::vector<FoundOffset> Node::kafka_offsets(const std::string& group, std::span<const std::string> partitions) const {
  return find_offsets(parts_->state, group, partitions);
}
std::vector<std::string> Node::kafka_offset_partitions(const std::string& group, const std::string& after,
                                                       std::size_t count_max) const {
  return list_offset_partitions(parts_->state, group, after, count_max);
}
std::optional<KafkaGroupInfo> Node::kafka_group(std::string_view name, Lags lags) const {
  return describe_kafka_group(parts_->state, parts_->chores.coordinator, name, lags);
}
KafkaGroupPage Node::kafka_groups(const KafkaGroupQuery& query) const {
  return list_kafka_groups(parts_->state, parts_->chores.coordinator, query, parts_->turns.looks());
}

std::optional<TransactionInfo> Node::transaction(std::string_view id) const {
  return describe_transaction(parts_->state.tables(), id, parts_->log_time.now(parts_->state.time_ms(), clock_));
}

TransactionPage Node::transactions(const TransactionQuery& query) const {
  return list_transactions(parts_->state.tables(), query, parts_->log_time.now(parts_->state.time_ms(), clock_),
                           parts_->turns.looks());
}

void Node::await_transactions(std::span<const std::string> partitions, std::uint32_t timeout_ms,
                              std::move_only_function<void(std::vector<std::string>)> done) {
  parts_->fetching.transactions.await(partitions, timeout_ms, std::move(done));
}

// --- copying

std::shared_ptr<const raft::Index> Node::hold_log() {
  return parts_->packing.erasure().admits_backup() ? parts_->trimming.hold_for_download() : nullptr;
}
std::expected<wire::BackupHead, std::string> Node::backup_head() const {
  return parts_->backup.head();
}
void Node::read_backup_snapshot(std::uint64_t number, std::uint64_t offset, std::size_t bytes_max,
                                Disk::SnapshotDone done) {
  parts_->trimming.download_moved();
  parts_->backup.read_snapshot(number, offset, bytes_max, std::move(done));
}
void Node::read_backup_entries(raft::Index first, raft::Index last, std::size_t bytes_max, Disk::ReadDone done) {
  parts_->trimming.download_moved();
  parts_->backup.read_entries(first, last, bytes_max, std::move(done));
}
void Node::list_evicted(Disk::Done<std::vector<EvictedPack>> done) {
  parts_->tiering.list_evicted(std::move(done));
}
void Node::download_pack(EvictedPack pack, Disk::Done<raft::Bytes> done) {
  parts_->tiering.download_pack(std::move(pack), std::move(done));
}

// --- members

void Node::change_members(const MemberChange& change, std::uint32_t timeout_ms, ChangeDone done) {
  if (parts_->changes.change(change, timeout_ms, std::move(done))) { settle_all(); }
}

std::expected<void, ChangeRefusal> Node::transfer_leadership(const std::string& to) {
  auto asked = parts_->changes.transfer_leadership(to);
  if (asked) { settle_all(); }
  return asked;
}

std::expected<void, ChangeRefusal> Node::set_duty(Duty duty) {
  const bool was_drained = parts_->changes.is_drained();
  auto set = parts_->changes.set_duty(duty);
  if (!was_drained && parts_->changes.hand_over()) { settle_all(); }
  return set;
}

void Node::verify(std::uint32_t timeout_ms, VerifyDone done) {
  parts_->agreement.verify(timeout_ms, std::move(done));
}

void Node::purge(raft::Index index, std::uint32_t timeout_ms, PurgeDone done) {
  parts_->packing.purges().purge(index, timeout_ms,
                                 [this, done = std::move(done)](std::expected<Purged, ChangeRefusal> purged) mutable {
                                   if (purged) { parts_->tiering.add_bucket(*purged); }
                                   done(std::move(purged));
                                 });
}

void Node::give_up_pack(std::uint64_t number, GiveUp how, GiveUpDone done) {
  parts_->tiering.give_up_pack(number, how, std::move(done));
}

void Node::read_for_standby(const Pattern& pattern, std::optional<StandbyCursor> after, StandbyDone done) {
  auto refused = refuse_below(wire::Level::standby);
  if (parts_->life.has_failed()) { refused = wire::refusal(wire::RefusalKind::unfit, parts_->life.why()); }
  if (refused) { return done(std::unexpected(*std::move(refused))); }
  parts_->fetching.standby.read(pattern, after, std::move(done));
}

TopicPage Node::topics(const TopicQuery& query) const {
  return parts_->fetching.listings.topics(query);
}
std::optional<TopicInfo> Node::topic(std::string_view name) const {
  return parts_->fetching.listings.topic(name);
}
std::expected<UsagePage, wire::Refused> Node::usage(const UsageQuery& query) const {
  return parts_->writes.quotas().usage(query);
}

std::optional<GroupInfo> Node::group(std::string_view name, GroupDetail detail) const {
  return parts_->fetching.listings.group(name, detail);
}
void Node::groups(GroupQuery query, std::move_only_function<void(std::vector<GroupInfo>)> done) {
  parts_->fetching.listings.groups(std::move(query), std::move(done));
}
void Node::log_outline(raft::Index from, std::uint32_t limit,
                       std::move_only_function<void(std::expected<LogOutline, ReadError>)> done) {
  parts_->fetching.outlines.read(from, limit, std::move(done));
}

void Node::is_spelt_with_plus(const wire::IdClaim& id, SpellingDone done) {
  parts_->reads.is_spelt_with_plus(id, std::move(done));
}
std::optional<wire::Refused> Node::refuse_below(wire::Level needed) const {
  return parts_->levels.refuse_below(needed);
}
Staleness Node::staleness() const {
  return parts_->chores.readiness.staleness();
}
const LocalState& Node::state() const {
  return parts_->state;
}
const raft::Raft* Node::consensus() const {
  return parts_->replica.has_begun() ? &parts_->replica.raft() : nullptr;
}

}  // namespace weir::broker
