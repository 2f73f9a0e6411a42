// The peer port. This node dials every other member and only sends on that connection; on connections that members
// dialled, it only receives. So each direction has one queue, and one place where it ends. Messages keep their order,
// except that others may overtake bulk messages (is_bulk).
//
// Frames are read, checked and written on `io`; the handler runs on `core`. The app uses the core's io_context for
// both: on few processors, two wake-ups for each message cost more than the checksum (see app.cpp).
// All functions are called on the core strand. Outlives the io contexts' last run; the log outlives it.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/core/ports/ports.hpp"
#include "broker/runtime/endpoint.hpp"
#include "broker/runtime/limit_log.hpp"
#include "broker/runtime/log.hpp"
#include "broker/runtime/turn_end.hpp"
#include "tls/member_proof.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

/// The node behind the port, or a test in its place. Every call is made on the core strand.
class PeerHandler {
 public:
  virtual ~PeerHandler() = default;
  [[nodiscard]] virtual wire::Hello hello() const = 0;
  /// The error is the refusal, which is sent and logged.
  [[nodiscard]] virtual std::expected<void, std::string> judge(const wire::Hello& peer) = 0;
  /// The answer to a caller's hello, with the refusal if judge() refuses it.
  [[nodiscard]] virtual wire::Welcome welcome(const wire::Hello& caller) {
    wire::Welcome answer{.hello = hello(), .refusal = {}};
    if (const auto judged = judge(caller); !judged) {
      answer.refusal = judged.error().empty() ? "refused" : judged.error();
    }
    return answer;
  }
  /// The member `by`, which this node dialled, refused this node.
  virtual void refused(raft::NodeId /*by*/, const wire::Welcome& /*answer*/) {}
  /// The handshake with `peer` on the connection dialled to it is complete; without such a connection, on one from it.
  virtual void peer_up(const wire::Hello& peer) = 0;
  /// The connection that this node dialled is gone; without one, the last connection from the peer is gone.
  virtual void peer_down(raft::NodeId peer) = 0;
  virtual void peer_message(raft::NodeId peer, PeerLife life, wire::PeerMessage message) = 0;
  /// More of a frame has arrived that is too large for one read.
  virtual void peer_is_sending(raft::NodeId /*peer*/, wire::FrameType /*type*/) {}
};

/// What this node does with members that do not prove that they are members.
enum class ProofRule : std::uint8_t {
  accept = 1,   ///< speak with them as well, while a running cluster is switched over node by node
  require = 2,  ///< hang up before anything that they say is read
};

struct PeerLinksConfig {
  Endpoint listen;
  std::vector<Peer> peers;  ///< dialled from the start, until dial() says otherwise
  std::uint64_t seed = 0;   ///< for the random part of pauses
  std::size_t queue_bytes_max = kPeerQueueBytesMax;
  /// Connections that may wait for their handshake. More are closed at once, so that strangers cannot block members.
  std::size_t handshakes_max = 64;
  std::chrono::milliseconds connect_timeout{2'000};  ///< a SYN is answered or lost by then
  std::chrono::milliseconds handshake_timeout{10'000};
  std::chrono::milliseconds backoff_min{50};
  std::chrono::milliseconds backoff_max{1'000};
  /// A peer that acknowledges nothing for this long has vanished without closing (FAULTS 79).
  std::chrono::milliseconds silence_max{5'000};
  std::string name = {};  ///< this node's, for its proof
  /// How members prove that they are members, which also encrypts their connections. Null: they do not.
  tls::SharedProof proof = {};
  ProofRule proof_rule = ProofRule::require;
  /// How long a connection stays plain before its member is asked again for a proof. Doubles each time, up to an hour.
  std::chrono::milliseconds plain_time{60'000};
  std::shared_ptr<LimitLog> limit_log = std::make_shared<LimitLog>(nullptr);  ///< shared with the client ports
};

class PeerLinks final : public PeerNetwork {
 public:
  /// Messages leave with `after_turn`; if it is empty, in the core's next turn.
  PeerLinks(PeerLinksConfig config, boost::asio::any_io_executor io, boost::asio::any_io_executor core, const Log& log,
            AfterTurn after_turn = {});
  ~PeerLinks() override;
  PeerLinks(const PeerLinks&) = delete;
  PeerLinks& operator=(const PeerLinks&) = delete;

  /// Binds the port. The error names the address and what to do.
  [[nodiscard]] std::expected<void, std::string> listen();
  /// The port that is used, also if the configured port is 0.
  [[nodiscard]] std::uint16_t port() const;
  /// Starts to accept and dial. `handler` must live until `stop` has called back.
  void start(PeerHandler& handler);
  Sent send(raft::NodeId to, wire::PeerMessage message) override;
  void dial(const std::string& node, const std::vector<std::string>& addresses) override;
  void disconnect(raft::NodeId node) override;
  [[nodiscard]] std::string reached_at(raft::NodeId node) const override;
  /// For files that were read again. Existing connections continue. Does nothing if `proof` is null.
  void set_proof(tls::SharedProof proof);
  /// The names of those with whom this node has a plain connection, though it has a proof: only ProofRule::accept
  /// allows that. Sorted.
  [[nodiscard]] std::vector<std::string> plain_peers() const override;
  [[nodiscard]] std::vector<Unreached> unreached() const override;
  /// Closes everything and makes no further call to the handler. `stopped` runs on the core strand. Call once.
  void stop(std::move_only_function<void()> stopped);

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace weir::broker
