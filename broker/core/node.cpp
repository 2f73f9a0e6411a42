// Requests to a node. Most are answered by one of its parts; the node settles if that leaves something to do.
#include "broker/core/node.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/consensus/configuration.hpp"
#include "broker/core/node_parts.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "raft/check.hpp"

namespace weir::broker {

Node::Node(NodeConfig config, storage::Identity identity, raft::Recovered recovered, Disk& disk, PeerNetwork& network,
           Clock& clock, Founding founding, NodeEvents events, const FeatureList& features)
    : clock_(clock),
      disk_(disk),
      loop_([this] { settle_all(); }, events.unsettled),
      parts_(std::make_unique<Parts>(*this, std::move(config), std::move(identity), std::move(recovered), disk, network,
                                     clock, std::move(founding), std::move(events), features)) {}

Node::~Node() = default;

Feature& Node::find_feature(const std::type_info& type) const {
  const auto found = std::ranges::find_if(parts_->features, [&type](const std::unique_ptr<Feature>& each) {
    const Feature& feature = *each;
    return typeid(feature) == type;
  });
  WEIR_CHECK(found != parts_->features.end());
  return **found;
}

void Node::start() {
  leader_heard_us_ = clock_.steady_us();
  if (!parts_->self.is_founded()) {
    parts_->formation.begin();
    return;
  }
  parts_->recovery.start();
}

void Node::stop_damaged(const storage::Error& error) {
  parts_->life.fail(error);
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
  for (const auto& feature : parts_->features) { feature->peer_down(peer); }
}

void Node::peer_message(raft::NodeId peer, PeerLife life, wire::PeerMessage message) {
  if (parts_->life.has_failed()) { return; }
  loop_.handle([&] {
    dispatch(peer, life, message);
    loop_.request_settle();
  });
}

void Node::dispatch(raft::NodeId peer, const PeerLife& life, wire::PeerMessage& message) {
  if (auto* raft_message = std::get_if<raft::Message>(&message)) {
    receive(peer, life, std::move(*raft_message));
  } else if (const auto* founding = std::get_if<wire::FirstConfig>(&message)) {
    counters_.messages_refused += parts_->formation.receive(peer, *founding) ? 0 : 1;
  } else if (const auto* forward = std::get_if<wire::Forward>(&message)) {
    // Its replies to heartbeats may wait behind many of these.
    if (parts_->replica.leads()) { peer_is_sending(peer, wire::FrameType::forward); }
    if (parts_->writes.receive(peer, *forward)) { loop_.request_turn(); }
  } else if (auto* reply = std::get_if<wire::ForwardReply>(&message)) {
    parts_->writes.receive(peer, std::move(*reply));
  } else if (const auto* backlog = std::get_if<wire::BacklogReport>(&message)) {
    parts_->writes.cluster_backlog().hear(peer, *backlog);
  } else if (const auto* check = std::get_if<wire::MemberCheck>(&message)) {
    receive(peer, life, *check);
  } else {
    if (const auto* report = std::get_if<wire::PackReport>(&message)) {
      parts_->writes.follower_room().hear(peer, report->lacks_room);
    }
    parts_->packing.receive(peer, message);
    for (const auto& feature : parts_->features) { feature->receive(peer, message); }
  }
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
  for (const auto& feature : parts_->features) { feature->intercept(request, timeout_ms, done); }
  if (parts_->writes.write(std::move(request), timeout_ms, std::move(done), trace)) { loop_.request_turn(); }
}

void Node::write_bundle(wire::PublishView events, std::uint32_t timeout_ms, EventDone done) {
  if (parts_->writes.write_bundle(std::move(events), timeout_ms, std::move(done))) { loop_.request_turn(); }
}

void Node::mark_partitioned(const wire::PublishView& events, wire::Outcome& outcome, std::uint32_t request) const {
  const Topics& topics = parts_->state.topics();
  if (!topics.has_partitioned()) { return; }
  const wire::RequestView own = events.request(request);
  auto* const refused = std::get_if<wire::Refused>(&outcome);
  if (refused != nullptr && refused->kind == wire::RefusalKind::id_reuse && refused->event < own.event_count) {
    refused->has_partitions = broker::has_partitions(topics, destination(events, own.first_event + refused->event));
  }
  auto* const published = std::get_if<wire::Published>(&outcome);
  if (published == nullptr || published->results.size() != own.event_count) { return; }
  std::string_view last_name;
  bool is_partitioned = false;
  for (std::uint32_t ordinal = 0; ordinal < own.event_count; ++ordinal) {
    const std::string_view name = destination(events, own.first_event + ordinal);
    if (std::exchange(last_name, name) != name) { is_partitioned = broker::has_partitions(topics, name); }
    published->results[ordinal].has_partitions = is_partitioned;
  }
}

bool Node::has_partitions(const std::string& topic) const {
  return broker::has_partitions(parts_->state.topics(), topic);
}

Backpressure Node::backpressure() const {
  return parts_->writes.cluster_backlog().backpressure();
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
  // A lone member does not lead while its disk hangs, but nobody else commits anything either.
  if (parts_->replica.disk_is_stalled() && parts_->chores.readiness.has_caught_up() && !parts_->life.has_failed()) {
    const raft::Raft& raft = parts_->replica.raft();
    const bool is_alone = parts_->members.all().size() == 1 && parts_->members.include_self() &&
                          raft.configuration_index() <= raft.commit_index();
    if (is_alone && parts_->state.applied_index() >= raft.commit_index()) { return done(true); }
  }
  loop_.handle([&] {
    parts_->reads.barrier(clock_.deadline_us(timeout_ms), std::move(done));
    loop_.request_settle();
  });
}

// --- history

void Node::purge(raft::Index index, std::uint32_t timeout_ms, PurgeDone done) {
  auto respond = [this, done = std::move(done)](std::expected<Purged, ChangeRefusal> purged) mutable {
    if (purged) {
      for (const auto& feature : parts_->features) { feature->add_purged(*purged); }
    }
    done(std::move(purged));
  };
  parts_->packing.purges().purge(index, timeout_ms, std::move(respond));
}

// --- status

TopicPage Node::topics(const TopicQuery& query) const {
  return parts_->fetching.listings.topics(query);
}
std::optional<TopicInfo> Node::topic(std::string_view name) const {
  return parts_->fetching.listings.topic(name);
}
std::expected<UsagePage, wire::Refused> Node::usage(const UsageQuery& query) const {
  return parts_->writes.quotas().usage(query);
}

void Node::is_spelt_with_plus(const wire::IdClaim& id, SpellingDone done) {
  parts_->reads.is_spelt_with_plus(id, std::move(done));
}
Staleness Node::staleness() const {
  return parts_->chores.readiness.staleness();
}
bool Node::is_stale() const {
  return parts_->reads.is_stale();
}
const LocalState& Node::state() const {
  return parts_->state;
}
const raft::Raft* Node::consensus() const {
  return parts_->replica.has_begun() ? &parts_->replica.raft() : nullptr;
}

}  // namespace weir::broker
