#include "broker/core/members/other_clusters.hpp"

#include <algorithm>
#include <string_view>

namespace weir::broker {
namespace {

/// As many as a cluster can have members. Anybody who reaches an unprotected peer port can make up more.
constexpr std::size_t kSightingsMax = 64;

/// A node writes these by itself, and they hold nothing that a client has sent.
[[nodiscard]] bool is_housekeeping(raft::Command command) {
  using enum raft::Command;
  return command == noop || command == config || command == level || command == digest || command == pack;
}

}  // namespace

void OtherClusters::describe_cluster(wire::Hello& own) const {
  // A new member of a restored cluster passes through the configurations of the old one.
  if (!replica_.has_begun() || members_.config().cluster_id != self_.cluster_id()) { return; }
  const raft::Raft& raft = replica_.raft();
  // A learner never campaigns, so it may remember a leader that is long gone.
  own.has_leader = replica_.leads() || roster_.hello_of(raft.leader()) != nullptr;
  if (raft.configuration_index() > raft.commit_index()) { return; }
  for (const wire::Member& member : members_.all()) {
    const bool is_present = shares_cluster(row_of(roster_.table(), member.node), roster_.local());
    if (member.node != self_.id() && !is_present) { own.missing_members.push_back(member.name); }
  }
}

bool OtherClusters::is_other(const wire::Hello& hello) const {
  return self_.is_founded() && !hello.cluster_id.empty() && hello.cluster_id != self_.cluster_id();
}

bool OtherClusters::claims_self(const wire::Hello& hello) const {
  return hello.has_leader && std::ranges::count(hello.missing_members, self_.name()) > 0;
}

void OtherClusters::called_by(const wire::Hello& caller) {
  if (!is_other(caller)) { return; }
  record(caller, claims_self(caller) ? Evidence::claiming_rival : Evidence::weak, raft::kNobody);
}

void OtherClusters::reached(raft::NodeId dialled, const wire::Hello& callee) {
  if (!is_other(callee)) { return; }
  // If another name responds, the address is outdated.
  const bool is_listed =
      wire::node_id(callee.node) == dialled && std::ranges::count(self_.config().members, callee.node) > 0;
  // One that called while this node was still empty was accepted. It stays connected, and does not call again.
  const wire::Hello* caller = roster_.hello_of(dialled);
  const bool has_called = caller != nullptr && caller->cluster_id == callee.cluster_id;
  Evidence evidence = is_listed && callee.has_leader ? Evidence::listed_rival : Evidence::weak;
  if (has_called && claims_self(callee)) { evidence = Evidence::claiming_rival; }
  record(callee, evidence, dialled);
}

void OtherClusters::record(const wire::Hello& hello, Evidence evidence, raft::NodeId dialled) {
  if (std::ranges::count(self_.config().cluster.ignored, hello.cluster_id) > 0) { evidence = Evidence::weak; }
  const ClusterAndName other{hello.cluster_id, hello.node};
  if (!sightings_.contains(other)) {
    if (!makes_room(evidence)) { return; }
    life_.notice(warning(other));
  }
  Sighting& sighting = sightings_[other];
  sighting.seen_until_us = clock_.deadline_us(kSightingLastsMs);
  if (evidence != Evidence::weak) { sighting.rival_until_us = sighting.seen_until_us; }
  if (evidence == Evidence::claiming_rival) { sighting.claims_until_us = sighting.seen_until_us; }
  if (dialled != raft::kNobody) { sighting.dialled = dialled; }
}

bool OtherClusters::makes_room(Evidence evidence) {
  if (sightings_.size() < kSightingsMax) { return true; }
  if (evidence == Evidence::weak) { return false; }
  sightings_.erase(
      std::ranges::min_element(sightings_, {}, [](const auto& each) { return each.second.rival_until_us; }));
  return true;
}

void OtherClusters::peer_up(raft::NodeId peer) {
  if (sightings_.empty() || network_.reached_at(peer).empty()) { return; }
  std::erase_if(sightings_, [peer](const auto& each) { return each.second.dialled == peer; });
}

void OtherClusters::applied(raft::Index index, raft::Command command) {
  if (index == unused_to_.next() && is_housekeeping(command)) { unused_to_ = index; }
}

void OtherClusters::tick() {
  const std::uint64_t now_us = clock_.steady_us();
  std::erase_if(sightings_, [now_us](const auto& each) { return each.second.seen_until_us <= now_us; });
  const auto claiming =
      std::ranges::find_if(sightings_, [now_us](const auto& each) { return each.second.claims_until_us > now_us; });
  if (claiming != sightings_.end() && life_.may_rejoin() && has_nothing_to_lose()) {
    life_.rejoin("cluster " + claiming->first.first + " misses its member '" + self_.name() +
                 "', and no client has written to cluster " + self_.cluster_id() +
                 ", which this node has founded: it starts over, empty, to be readmitted");
    return;
  }
  const std::string why = why_writes_refused();
  if (std::exchange(was_refusing_, !why.empty()) != !why.empty()) {
    life_.notice(why.empty() ? "writes are accepted again: no other cluster contradicts this one" : why);
  }
}

bool OtherClusters::is_lone_voter() const {
  return members_.include_self() && std::ranges::all_of(members_.all(), [this](const wire::Member& member) {
           return (member.kind == wire::MemberKind::voter) == (member.node == self_.id());
         });
}

bool OtherClusters::has_nothing_to_lose() const {
  // After a restore or a recovery, the log begins with the CONFIG of another cluster.
  return replica_.has_begun() && is_lone_voter() && members_.all().size() == 1 &&
         members_.founding().cluster_id == self_.cluster_id() && unused_to_ == replica_.raft().last_index();
}

std::string OtherClusters::why_writes_refused() const {
  if (sightings_.empty() || !is_lone_voter()) { return {}; }
  const std::uint64_t now_us = clock_.steady_us();
  std::string rivals;
  std::string ids;
  std::string_view last_id;
  for (const auto& [other, sighting] : sightings_) {
    const auto& [id, name] = other;
    if (sighting.rival_until_us <= now_us || id == last_id) { continue; }
    last_id = id;
    rivals.append(rivals.empty() ? "'" : ", '").append(name).append("' of cluster ").append(id);
    ids.append(ids.empty() ? "" : ",").append(id);
  }
  if (rivals.empty()) { return {}; }
  return "this node is the only voter of cluster " + self_.cluster_id() +
         ", and another cluster with a leader is up (" + rivals +
         "): it stores nothing, as that would make a second history. Decide which cluster to keep, back up the other, "
         "then start that one's nodes with empty data directories and add them (weir cluster add). If both are meant "
         "to run, start this node with --ignore-cluster " +
         ids;
}

std::string OtherClusters::warning(const ClusterAndName& other) const {
  return "'" + other.second + "' belongs to another cluster, " + other.first + ", and is in contact with '" +
         self_.name() + "' of cluster " + self_.cluster_id() +
         ": correct the `peers` of both; if they should be one cluster, back up one of the two and add its nodes empty";
}

std::vector<std::string> OtherClusters::warnings() const {
  std::vector<std::string> texts;
  texts.reserve(sightings_.size());
  for (const auto& [other, sighting] : sightings_) { texts.push_back(warning(other)); }
  return texts;
}

std::string OtherClusters::cluster_in_place_of(raft::NodeId member) const {
  const auto found =
      std::ranges::find_if(sightings_, [member](const auto& each) { return each.second.dialled == member; });
  return found == sightings_.end() ? std::string() : found->first.first;
}

}  // namespace weir::broker
