#include "broker/core/members/roster.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/core/members/copy_checks.hpp"
#include "broker/core/members/dialling.hpp"
#include "broker/core/members/handshakes.hpp"
#include "broker/core/members/peer_advice.hpp"
#include "raft/check.hpp"

namespace weir::broker {
namespace {

/// Two periods of the poll. In less time, no peer restarts and has its acknowledgements reported.
constexpr std::uint64_t kPauseTicks = 40;
/// Handshakes that have waited are read within this time.
constexpr std::uint32_t kWaryMs = 1'000;

}  // namespace

std::expected<void, std::string> Roster::judge(const wire::Hello& callee) {
  HelloDecision decision = on_callee(checked(), local_for_hello(), callee);
  perform(decision.effects);
  if (decision.refusal.empty()) { return {}; }
  return std::unexpected(std::move(decision.refusal));
}

wire::Welcome Roster::welcome(const wire::Hello& caller) {
  HelloDecision decision = on_caller(checked(), local_for_hello(), caller);
  perform(decision.effects);
  return {.hello = self_.hello(),
          .refusal = std::move(decision.refusal),
          .older_copy = decision.older_copy,
          .replaced_at = decision.replaced_at,
          .reason = decision.reason};
}

void Roster::refused(raft::NodeId by, const wire::Welcome& welcome) {
  perform(on_refusal(checked(), local(), by, welcome));
}

void Roster::up(const wire::Hello& peer) {
  const raft::NodeId node = wire::node_id(peer.node);
  on_connected(checked()[node], peer, network_.reached_at(node));
  dial();
}

void Roster::down(raft::NodeId peer) {
  on_disconnected(checked(), local(), peer, clock_.steady_us());
  dial();
}

void Roster::founded(raft::NodeId peer, const std::string& cluster_id) {
  if (hello_of(peer) != nullptr) { peers_.at(peer).hello->cluster_id = cluster_id; }
}

void Roster::receive(raft::NodeId from, const PeerLife& life, const wire::MemberCheck& check) {
  perform(on_check(checked(), local(), from, life, check));
}

void Roster::remember(raft::NodeId from, const PeerLife& life, const raft::Message& message) {
  PeerRow& row = peers_[from];
  // The message may be a late one, from a data directory that the peer has lost since.
  if (row.hello && row.hello->incarnation == life.incarnation) { row.hello->cluster_id = self_.cluster_id(); }
  row.history.heard(life, message);
}

void Roster::dial() {
  perform(redial(checked(), local()));
}

void Roster::poll() {
  if (has_missed_polls()) { wary_until_us_ = clock_.deadline_us(kWaryMs); }
  polled_us_ = clock_.steady_us();
  perform(on_poll(checked(), local(), own_ack()));
  forget_former_peers(peers_, local());
  dial();
  std::string why = lost_majority_text(peers_, local());
  if (why.empty()) { why = learner_ahead_text(peers_, local()); }
  if (!why.empty() && !is_stuck_) { life_.notice("no leader can be elected: " + why); }
  is_stuck_ = !why.empty();
}

PeerTable& Roster::checked() {
  check_invariants(peers_);
  return peers_;
}

void Roster::perform(const PeerEffects& effects) {
  check_invariants(peers_);
  for (const auto& effect : effects) {
    if (const auto* send = std::get_if<SendCheck>(&effect)) {
      static_cast<void>(network_.send(send->to, send->check));
    } else if (const auto* target = std::get_if<DialTarget>(&effect)) {
      network_.dial(target->name, target->addresses);
    } else if (const auto* disconnect = std::get_if<DisconnectPeer>(&effect)) {
      network_.disconnect(disconnect->peer);
    } else if (const auto* notice = std::get_if<LogNotice>(&effect)) {
      life_.notice(notice->text);
    } else if (!life_.has_failed()) {
      // A leader has all that was committed.
      WEIR_CHECK(std::holds_alternative<GiveUpData>(effect) && !replica_.leads());
      life_.fail({.code = storage::Errc::damaged, .text = replaced_text(self_.name())});
    }
  }
}

LocalView Roster::local() const {
  LocalView view{.self = self_, .members = members_, .level = state_.level()};
  if (!replica_.has_begun()) { return view; }
  const raft::Raft& raft = replica_.raft();
  view.has_log = true;
  view.leads = replica_.leads();
  view.leader = raft.leader();
  view.config_index = raft.configuration_index();
  view.commit_index = raft.commit_index();
  view.is_settled = view.leader != raft::kNobody && view.config_index <= view.commit_index &&
                    replica_.is_in_own_term(view.commit_index);
  return view;
}

LocalView Roster::local_for_hello() const {
  LocalView view = local();
  view.was_paused = clock_.steady_us() < wary_until_us_ || has_missed_polls();
  return view;
}

bool Roster::has_missed_polls() const {
  return polled_us_ && clock_.steady_us() - *polled_us_ > kPauseTicks * self_.config().tick_ms * 1'000;
}

std::optional<wire::MemberAck> Roster::own_ack() const {
  if (!replica_.leads()) { return std::nullopt; }
  const raft::Raft& raft = replica_.raft();
  // The only voter leads before its term is on its disk.
  if (!replica_.is_in_own_term(raft.durable_index())) { return std::nullopt; }
  return wire::MemberAck{.node = self_.id(),
                         .incarnation = self_.incarnation(),
                         .boot_nonce = self_.config().random.boot_nonce,
                         .term = raft.current_term(),
                         .index = raft.durable_index()};
}

const wire::Hello* Roster::hello_of(raft::NodeId peer) const {
  const auto& hello = row_of(peers_, peer).hello;
  return hello ? &*hello : nullptr;
}

Peers Roster::connected() const {
  Peers hellos;
  for (const auto& [node, row] : peers_) {
    if (row.hello) { hellos.emplace(node, *row.hello); }
  }
  return hellos;
}

std::string Roster::unreached_text() const {
  return broker::unreached_text(peers_, local(), clock_.steady_us());
}

bool Roster::is_heard(raft::NodeId peer) const {
  const auto views = replica_.raft().progress();
  const auto view = std::ranges::find(views, peer, &raft::ProgressView::node);
  return view != views.end() && view->recently_active && is_current(peer);
}

}  // namespace weir::broker
