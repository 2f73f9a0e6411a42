#include "broker/peers/peer_port.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <exception>
#include <set>
#include <span>
#include <utility>
#include <variant>

#include "broker/peers/peer_dialler.hpp"
#include "wire/config_entry.hpp"

namespace weir::broker {
namespace {

namespace asio = boost::asio;

/// The frame header, tables and numbers of a message without payloads.
constexpr std::size_t kMessageOverhead = 256;
constexpr std::size_t kEntryOverhead = 64;
constexpr std::size_t kResultBytes = 32;

[[nodiscard]] std::string text_of(const std::exception_ptr& failure) {
  try {
    std::rethrow_exception(failure);
  } catch (const std::exception& error) { return error.what(); } catch (...) {
    return "unknown exception";
  }
}

struct Cost {
  std::size_t operator()(const wire::Hello& /*hello*/) const { return 0; }
  std::size_t operator()(const wire::Welcome& /*welcome*/) const { return 0; }
  std::size_t operator()(const wire::FirstConfig& found) const { return found.config.size(); }
  std::size_t operator()(const wire::Forward& forward) const { return forward.request.size(); }
  std::size_t operator()(const wire::ForwardReply& reply) const {
    const auto* published = std::get_if<wire::Published>(&reply.outcome);
    return published == nullptr ? 0 : published->results.size() * kResultBytes;
  }
  std::size_t operator()(const wire::PackReport& /*report*/) const { return 0; }
  std::size_t operator()(const wire::PackPoll& /*poll*/) const { return 0; }
  std::size_t operator()(const wire::PackRequest& /*request*/) const { return 0; }
  std::size_t operator()(const wire::PackDigest& /*digest*/) const { return 0; }
  std::size_t operator()(const wire::CopyMessage& /*message*/) const { return 0; }
  std::size_t operator()(const wire::BacklogReport& /*report*/) const { return 0; }
  std::size_t operator()(const wire::Resync& /*resync*/) const { return 0; }
  std::size_t operator()(const wire::MemberCheck& /*check*/) const { return 0; }
  std::size_t operator()(const wire::HoldReport& report) const { return std::span(report.timers).size_bytes(); }
  std::size_t operator()(const wire::PackPiece& piece) const { return piece.data.size(); }
  std::size_t operator()(const raft::Message& message) const {
    std::size_t bytes = 0;
    if (const auto* append = std::get_if<raft::AppendEntries>(&message.body)) {
      for (const raft::Entry& entry : append->entries) { bytes += entry.data.size() + kEntryOverhead; }
    }
    return bytes;
  }
};

}  // namespace

bool is_bulk(const wire::PeerMessage& message) {
  return std::holds_alternative<wire::Forward>(message) || std::holds_alternative<wire::PackPiece>(message);
}

std::size_t outbound_cost(const wire::PeerMessage& message) {
  return std::visit(Cost{}, message) + kMessageOverhead;
}

PeerPort::PeerPort(PeerLinksConfig the_config, asio::any_io_executor the_io, asio::any_io_executor the_core,
                   const Log& the_log, AfterTurn the_after_turn)
    : config(std::move(the_config)),
      io(std::move(the_io)),
      core(std::move(the_core)),
      log(the_log),
      after_turn(the_after_turn ? std::move(the_after_turn) : in_next_turn(core)) {
  proof = config.proof;
  has_proof = proof != nullptr;
}

void PeerPort::add_outlet(const Peer& peer) {
  Outlet& outlet = outlets[wire::node_id(peer.name)];
  outlet.name = peer.name;
  outlet.queued_bytes = std::make_shared<QueuedBytes>(0);
  outlet.dialler = std::make_shared<PeerDialler>(shared_from_this(), peer, outlet.queued_bytes);
}

void PeerPort::dial(const std::string& name, std::vector<Endpoint> addresses) {
  const raft::NodeId id = wire::node_id(name);
  const bool is_new = !outlets.contains(id);
  if (is_new && addresses.empty()) { return; }
  if (is_new) { add_outlet({.name = name, .raft = addresses.front()}); }
  Outlet& outlet = outlets.at(id);
  if (outlet.next_addresses) {
    outlet.next_addresses = std::move(addresses);
    return;
  }
  if (addresses.empty()) {
    outlet.why_down.clear();
    outlet.next_addresses.emplace();
  }
  // Without a handler, it starts with the others, or this node is stopping.
  const bool starts = is_new && handler != nullptr;
  asio::post(io, [self = shared_from_this(), dialler = outlet.dialler, addresses = std::move(addresses), starts] {
    if (self->stopping) { return; }
    dialler->dial_at(addresses);
    if (starts) { dialler->start(); }
  });
}

void PeerPort::remove_outlet(raft::NodeId peer) {
  if (handler == nullptr) { return; }  // stopping: the io strand reads the outlets
  const auto removed = outlets.extract(peer);
  dial(removed.mapped().name, removed.mapped().next_addresses.value_or(std::vector<Endpoint>()));
}

void PeerPort::flush_after_turn() {
  if (std::exchange(flush_is_due, true)) { return; }
  after_turn([self = shared_from_this()] { self->flush(); });
}

void PeerPort::flush() {
  flush_is_due = false;
  const bool is_one_strand = io == core;
  for (auto& [id, outlet] : outlets) {
    if (outlet.outbox.empty()) { continue; }
    if (is_one_strand) {
      outlet.dialler->send(std::exchange(outlet.outbox, {}));
    } else {
      asio::post(io,
                 [dialler = outlet.dialler, messages = std::exchange(outlet.outbox, {})] { dialler->send(messages); });
    }
  }
}

std::optional<wire::Welcome> PeerPort::admit_caller(const wire::Hello& caller, Channel channel) {
  if (handler == nullptr) { return std::nullopt; }
  wire::Welcome welcome = handler->welcome(caller);
  if (!welcome.refusal.empty()) { return welcome; }
  const raft::NodeId node = wire::node_id(caller.node);
  Caller& known_caller = callers[node];
  ++known_caller.connections;
  if (channel == Channel::plain) { ++known_caller.plain; }
  known_caller.latest = caller;
  // The node that answers at the member's address is the member. A caller under its name may be another: a wiped folder
  // or a stranger.
  const auto known = outlets.find(node);
  const bool is_reached = known != outlets.end() && known->second.up;
  if (!is_reached) { handler->peer_up(caller); }
  return welcome;
}

std::expected<void, std::string> PeerPort::admit_callee(raft::NodeId peer, const wire::Hello& callee,
                                                        const Endpoint& address, Channel channel) {
  if (handler == nullptr) { return std::unexpected("this node is stopping"); }
  if (auto judged = handler->judge(callee); !judged) { return judged; }
  Outlet& outlet = outlets.at(peer);
  outlet.up = true;
  outlet.address = address.text();
  outlet.channel = channel;
  outlet.boot_nonce = callee.boot_nonce;
  outlet.why_down.clear();
  handler->peer_up(callee);
  return {};
}

void PeerPort::refused_by(raft::NodeId peer, const wire::Welcome& answer) const {
  if (handler != nullptr) { handler->refused(peer, answer); }
}

void PeerPort::lose_callee(raft::NodeId peer) {
  Outlet& outlet = outlets.at(peer);
  if (!std::exchange(outlet.up, false)) { return; }
  for (const OutboundMessage& lost : outlet.outbox) {
    outlet.queued_bytes->fetch_sub(lost.cost, std::memory_order_relaxed);
  }
  outlet.outbox.clear();
  if (handler == nullptr) { return; }
  handler->peer_down(peer);
  // The peer restarted, perhaps on another machine, and called while its old connection still seemed to be open.
  const auto caller = callers.find(peer);
  if (caller != callers.end() && caller->second.latest.boot_nonce != outlet.boot_nonce) {
    handler->peer_up(caller->second.latest);
  }
}

void PeerPort::miss_callee(raft::NodeId peer, std::string why) {
  outlets.at(peer).why_down = std::move(why);
}

void PeerPort::lose_caller(raft::NodeId peer, Channel channel) {
  Caller& caller = callers.at(peer);
  if (channel == Channel::plain) { --caller.plain; }
  if (--caller.connections > 0) { return; }
  callers.erase(peer);
  const auto dialled = outlets.find(peer);
  const bool reached = dialled != outlets.end() && dialled->second.up;
  if (!reached && handler != nullptr) { handler->peer_down(peer); }
}

std::vector<std::string> PeerPort::plain_peers() const {
  if (!has_proof) { return {}; }
  std::set<std::string> names;
  for (const auto& [id, outlet] : outlets) {
    if (outlet.up && outlet.channel == Channel::plain) { names.insert(outlet.name); }
  }
  for (const auto& [id, caller] : callers) {
    if (caller.plain > 0) { names.insert(caller.latest.node); }
  }
  return {names.begin(), names.end()};
}

std::vector<Unreached> PeerPort::unreached() const {
  std::vector<Unreached> found;
  for (const auto& [id, outlet] : outlets) {
    if (!outlet.up && !outlet.why_down.empty()) { found.push_back({id, outlet.name, outlet.why_down}); }
  }
  std::ranges::sort(found, {}, &Unreached::name);
  return found;
}

void PeerPort::spawn(asio::awaitable<void> task, std::string name) {
  ++tasks_;
  asio::co_spawn(io, std::move(task),
                 [self = shared_from_this(), name = std::move(name)](const std::exception_ptr& failure) {
                   if (failure) { self->log.error("peer task failed", {{"task", name}, {"error", text_of(failure)}}); }
                   self->task_ended();
                 });
}

void PeerPort::when_idle(std::move_only_function<void()> idle) {
  idle_ = std::move(idle);
  if (tasks_ == 0) { asio::post(core, std::exchange(idle_, nullptr)); }
}

void PeerPort::task_ended() {
  --tasks_;
  if (tasks_ == 0 && idle_) { asio::post(core, std::exchange(idle_, nullptr)); }
}

}  // namespace weir::broker
