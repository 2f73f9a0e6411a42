#include "broker/core/members/formation.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/consensus/configuration.hpp"

namespace weir::broker {
namespace {

constexpr raft::Term kFoundingTerm{1};

}  // namespace

Formation::Formation(Self& self, Members& members, Roster& roster, const Replica& replica, PeerNetwork& network,
                     const Clock& clock, Life& life, Hooks hooks)
    : self_(self),
      members_(members),
      roster_(roster),
      replica_(replica),
      network_(network),
      life_(life),
      hooks_(std::move(hooks)),
      bootstrap_(self.hello()),
      other_clusters_(self, members, roster, replica, network, clock, life) {}

void Formation::begin() {
  if (self_.lost_data()) {
    life_.enter(Phase::waiting,
                "the data of this node was damaged, or deleted: waits to be readmitted by the other members (does "
                "not vote, serves nothing)");
    return;
  }
  life_.enter(Phase::forming, "waits for " + bootstrap_.waiting_for());
  tick();
}

void Formation::tick() {
  if (life_.phase() != Phase::forming || founding_now_ || members_.are_known() || self_.is_founded()) { return; }
  if (bootstrap_.may_create_cluster()) {
    wire::ConfigEntry config = bootstrap_.compose(self_.config().random.seed);
    std::string cluster_id = config.cluster_id;
    create_cluster(std::move(config), std::move(cluster_id));
  }
}

/// `cluster_id` differs from the one in `config` if the log was restored or recovered since it was founded.
void Formation::create_cluster(wire::ConfigEntry config, std::string cluster_id) {
  founding_now_ = true;
  raft::Proposal proposal = to_proposal(config, self_.identity());
  raft::Entry entry{.index = kFoundingIndex,
                    .term = kFoundingTerm,
                    .command = proposal.command,
                    .checksum = proposal.checksum,
                    .data = std::move(proposal.data)};
  auto done =
      scope().guard([this, config = std::move(config), cluster_id](const std::expected<void, storage::Error>& result) {
        founded(config, cluster_id, result);
      });
  hooks_.create_cluster(std::move(cluster_id), std::move(entry), std::move(done));
}

void Formation::founded(const wire::ConfigEntry& config, const std::string& cluster_id,
                        const std::expected<void, storage::Error>& result) {
  founding_now_ = false;
  if (!result) {
    life_.fail(result.error());
    return;
  }
  self_.founded(cluster_id);
  members_.remember(kFoundingIndex, config);
  [[maybe_unused]] const auto remembered = members_.remember_founding(wire::encode(config));
  hooks_.founded(
      config,
      {.hard_state = {.current_term = kFoundingTerm, .voted_for = raft::kNobody},
       .term_runs = {{.term = kFoundingTerm, .first = kFoundingIndex}},
       .first_index = kFoundingIndex,
       .last_index = kFoundingIndex,
       .configurations = {{.index = kFoundingIndex, .configuration = to_configuration(config, self_.identity())}}});
  tell_founded();
}

/// Tells peers that met this node while it was empty that it now belongs to the cluster. Otherwise they would not treat
/// its messages as those of a member, not even if it leads them by a CONFIG that they do not have yet. Those that
/// respond to it know that already.
void Formation::tell_founded() {
  for (const auto& [node, peer] : roster_.connected()) {
    if (!peer.cluster_id.empty() && !(replica_.has_begun() && roster_.is_heard(node))) {
      static_cast<void>(network_.send(
          node, wire::FirstConfig{.config = wire::encode(members_.founding()), .admission = admission_data_}));
    }
  }
}

void Formation::peer_up(const wire::Hello& peer) {
  bootstrap_.met(peer);
  other_clusters_.peer_up(wire::node_id(peer.node));
  if (members_.are_known()) {
    help(peer);
    return;
  }
  if (self_.is_founded()) {
    return;  // a member whose log is being read
  }
  if (const auto cluster = bootstrap_.cluster_met(); cluster && life_.phase() == Phase::forming) {
    // Its CONFIG may still name us. In that case it sends wire::FirstConfig, which makes us a member after all.
    life_.enter(Phase::waiting, "cluster " + *cluster + " exists and '" + self_.name() +
                                    "' is empty: waits to be admitted (does not vote, serves nothing)");
  } else if (life_.phase() == Phase::forming) {
    life_.explain("waits for " + bootstrap_.waiting_for());
  }
  tick();
}

bool Formation::receive(raft::NodeId from, const wire::FirstConfig& message) {
  auto config = wire::decode_config(message.config);
  // A log that was restored or recovered begins with the CONFIG of another cluster. The CONFIG that admits a node names
  // the cluster that it joins.
  const auto naming = message.admission.empty() ? config : wire::decode_config(message.admission);
  if (!config || !naming) { return false; }
  if (founding_now_ || self_.is_founded()) {
    // The peer was empty when it connected, and has been founded since: into this cluster or, if a founder lost its
    // disk halfway, into another one that names the same members. In that case the two exchange no Raft messages.
    roster_.founded(from, naming->cluster_id);
    return true;
  }
  if (const auto accepted = bootstrap_.accepts(*naming); !accepted) {
    life_.enter(Phase::waiting, accepted.error() + ": waits to be admitted (does not vote, serves nothing)");
    return true;
  }
  admission_data_ = message.admission;
  create_cluster(*std::move(config), naming->cluster_id);
  return true;
}

/// If a founder dies halfway, CONFIG names members that have not received it yet.
void Formation::help(const wire::Hello& peer) {
  const raft::NodeId node = wire::node_id(peer.node);
  if (!peer.cluster_id.empty() || !roster_.is_current(node)) {
    to_be_founded_.erase(node);
    if (peer.cluster_id.empty() && members_.find(node) != nullptr) {
      life_.notice("'" + peer.node +
                   "' has an empty data folder and is no longer the member of that name: it does "
                   "not vote; the leader removes it and admits it anew");
    }
    return;
  }
  to_be_founded_.insert(node);
  const auto founder = std::ranges::find(members_.founding().members, node, &wire::Member::node);
  const bool admitted = founder == members_.founding().members.end() || founder->incarnation != peer.incarnation;
  wire::FirstConfig found{.config = wire::encode(members_.founding())};
  if (admitted) { found.admission = wire::encode(members_.config()); }
  static_cast<void>(network_.send(node, std::move(found)));
}

void Formation::help_all() {
  for (const auto& [node, peer] : roster_.connected()) { help(peer); }
}

void Formation::help_again() {
  if (!replica_.has_begun() || (!replica_.leads() && replica_.raft().leader() != raft::kNobody)) { return; }
  for (const auto& [node, peer] : roster_.connected()) {
    if (to_be_founded_.contains(node)) { help(peer); }
  }
  // The news of its own admission may have been lost. A founder needs none: the first CONFIG names it.
  if (!admission_data_.empty()) { tell_founded(); }
}

}  // namespace weir::broker
