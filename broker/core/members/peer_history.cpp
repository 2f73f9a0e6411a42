#include "broker/core/members/peer_history.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace weir::broker {
namespace {

/// The term of such a message is on the sender's disk. That of a pre-vote is not, as the election may never take place.
[[nodiscard]] bool shows_term(const raft::Message& message) {
  if (const auto* vote = std::get_if<raft::RequestVote>(&message.body)) {
    return vote->kind != raft::VoteKind::pre_vote;
  }
  return std::holds_alternative<raft::AppendEntries>(message.body) ||
         std::holds_alternative<raft::AppendEntriesReply>(message.body);
}

}  // namespace

void PeerHistory::heard(const PeerLife& life, const raft::Message& message) {
  if (!shows_term(message)) { return; }
  const auto* reply = std::get_if<raft::AppendEntriesReply>(&message.body);
  const bool acknowledges = reply != nullptr && reply->answer == raft::AppendAnswer::matched;
  add({.node = message.from,
       .incarnation = life.incarnation,
       .boot_nonce = life.boot_nonce,
       .term = message.term,
       .index = acknowledges ? reply->match_index : raft::Index{}});
}

void PeerHistory::add(const wire::MemberAck& ack) {
  if (!known_ || known_->incarnation != ack.incarnation) { known_ = Directory{.incarnation = ack.incarnation}; }
  Directory& known = *known_;
  Process& process = known.first.boot_nonce == ack.boot_nonce ? known.first : known.second;
  const Shown shown{.term = ack.term, .index = ack.index};
  if (shown > process.shown) { process = {.boot_nonce = ack.boot_nonce, .shown = shown}; }
  if (known.second.shown > known.first.shown) { std::swap(known.first, known.second); }
}

std::optional<wire::MemberAck> PeerHistory::most(const wire::Member& member) const {
  if (!known_ || known_->incarnation != member.incarnation) { return std::nullopt; }
  const auto& [boot_nonce, shown] = known_->first;
  return wire::MemberAck{.node = member.node,
                         .incarnation = member.incarnation,
                         .boot_nonce = boot_nonce,
                         .term = shown.term,
                         .index = shown.index};
}

std::optional<std::string> PeerHistory::contradiction(const wire::Hello& hello) const {
  if (!known_ || known_->incarnation != hello.incarnation || hello.cluster_id.empty()) { return std::nullopt; }
  const Directory& known = *known_;
  const Shown shown = known.first.boot_nonce == hello.boot_nonce ? known.second.shown : known.first.shown;
  if (hello.started_term < shown.term) {
    return "it began with term " + std::to_string(hello.started_term.value) + " and had shown term " +
           std::to_string(shown.term.value);
  }
  if (hello.started_term == shown.term && hello.started_index < shown.index) {
    return "its log began with " + std::to_string(hello.started_index.value) + " entries and it had acknowledged " +
           std::to_string(shown.index.value);
  }
  return std::nullopt;
}

}  // namespace weir::broker
