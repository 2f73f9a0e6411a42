// All messages between brokers, and their frames (wire/raft.fbs, wire/README.md).
// Values only; decode is safe to call from any thread.
//
// Frame: u32 length | u8 version | u8 type | u16 flags | u32 group | u64 checksum, little endian, then `length` bytes
// of payload. The checksum is XXH3-64 of the header's first 12 bytes and the payload. Payload: u32 size of a
// FlatBuffer, the FlatBuffer padded to 8 bytes, then attachments, each padded to 8: the data of each entry of a raft
// AppendEntries, the request of a Forward, the configs of a FirstConfig, the piece of an InstallSnapshot or a
// PackPiece. Senders use a gather write, and receivers read attachments inside the frame, so event bytes are never
// re-encoded. Read a payload into a buffer at an address divisible by 8; otherwise decode copies it first.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "raft/message.hpp"
#include "values/reason.hpp"
#include "wire/error.hpp"
#include "wire/level.hpp"
#include "wire/member_check.hpp"
#include "wire/outcome.hpp"
#include "wire/pack_copy.hpp"
#include "wire/stated_settings.hpp"

namespace weir::wire {

inline constexpr std::uint8_t kFrameVersion = 1;
inline constexpr std::uint16_t kProtocolVersion = 1;
inline constexpr std::size_t kFrameHeaderBytes = 20;
/// One encoded entry (12 MiB) or a 4 MiB AppendEntries with its tables fits.
inline constexpr std::size_t kFrameBytesMax = std::size_t{16} << 20U;
/// The limit until the handshake is over.
inline constexpr std::size_t kHandshakeBytesMax = std::size_t{64} << 10U;

/// The first message of the dialling side, and part of the accepting side's answer.
struct Hello {
  std::uint16_t version_min = kProtocolVersion;
  std::uint16_t version_max = kProtocolVersion;
  std::string cluster_id;  ///< empty = this node is empty
  std::string node;        ///< name
  std::uint64_t incarnation = 0;
  std::uint64_t boot_nonce = 0;
  std::vector<std::string> members;  ///< names this node was started with, sorted; its own among them
  std::string raft_address;
  std::string http_address;
  /// The last log entry when this process started. If an earlier one has shown more, the data is an older copy.
  raft::Term started_term = {};
  raft::Index started_index = {};
  /// This node's data was damaged. While it is empty, it waits to be readmitted, and no cluster is founded with it.
  bool lost_data = false;
  Level level = Level::first;      ///< the highest that it knows
  Level level_max = Level{};       ///< the cluster must not go higher while this node is a member; 0 = any
  std::string http_listen = {};    ///< where the HTTP port listens, as `http_address` may be a proxy's; empty = unknown
  std::string kafka_address = {};  ///< host:port for Kafka clients; empty = it has no such port
  /// For nodes of other clusters: its own has a leader, and it is not connected to these members of its committed
  /// CONFIG.
  bool has_leader = false;
  std::vector<std::string> missing_members = {};
  SharedSettings settings = {};
  std::optional<StatedRetention> retention = {};
  friend bool operator==(const Hello&, const Hello&) = default;
};
/// The acceptor's answer. A non-empty `refusal` says why it refuses, and the connection closes.
struct Welcome {
  Hello hello;
  std::string refusal;
  /// The caller's data folder is an older copy of what it had, or a copy of one that is in use: its vote could help to
  /// lose acknowledged events.
  bool older_copy = false;
  /// The committed CONFIG entry after which the caller must return empty: a majority of the others has everything that
  /// it had. 0 = none.
  raft::Index replaced_at = {};
  values::Reason reason = values::Reason::none;  ///< of the refusal
  friend bool operator==(const Welcome&, const Welcome&) = default;
};
/// Bootstrap: the CONFIG entry at index 1, term 1, for an empty node. Either that entry names the node's incarnation,
/// or `admission` does, a later CONFIG entry.
struct FirstConfig {
  raft::Bytes config;
  raft::Bytes admission = {};
  friend bool operator==(const FirstConfig&, const FirstConfig&) = default;
};
/// A client's write, on its way to the leader: `request` is the data of a PUBLISH, DEDUP, TOPIC, GROUP, BATCH or TOKEN
/// entry with one request.
struct Forward {
  std::uint64_t number = 0;  ///< chosen by the forwarder for each request; returned in the reply
  std::uint64_t boot_nonce = 0;
  raft::Command command = raft::Command::publish;
  std::uint32_t timeout_ms = 0;
  raft::Bytes request;
  bool again = false;  ///< was sent before with the same number, and may have been stored then
  friend bool operator==(const Forward&, const Forward&) = default;
};
struct ForwardReply {
  std::uint64_t number = 0;
  std::uint64_t boot_nonce = 0;  ///< the forwarder's, as in the request
  Outcome outcome;
  raft::Index applied = {};  ///< by the sender, so the outcome rests on no later entry; 0 = it does not say
  friend bool operator==(const ForwardReply&, const ForwardReply&) = default;
};

// --- from Level::packs on (docs/design/packs.md). Each may be lost, so senders repeat them.

/// From a member to the leader: what it needs in the log to free its disk, and how far it has erased.
struct PackReport {
  raft::Index erased_to = {};  ///< its files hold nothing that was removed up to this entry
  raft::Index cut_to = {};     ///< it needs the log packed up to this entry
  raft::Index go_beyond = {};  ///< it needs an entry behind this one for a checkpoint
  bool lacks_room = false;     ///< its disk is nearly full
  friend bool operator==(const PackReport&, const PackReport&) = default;
};
/// The leader asks for a PackReport.
struct PackPoll {
  friend bool operator==(const PackPoll&, const PackPoll&) = default;
};
/// A member whose copy of a pack is damaged asks a peer for the piece of its copy that begins at `offset`.
struct PackRequest {
  std::uint64_t pack = 0;
  std::uint64_t transfer = 0;  ///< chosen by the sender for each attempt; returned in the response
  std::uint64_t offset = 0;
  friend bool operator==(const PackRequest&, const PackRequest&) = default;
};
enum class PackAnswer : std::uint8_t {
  piece = 1,
  unavailable = 2,  ///< the peer has not built the pack yet, or cannot read its copy
  replaced = 3,     ///< the peer has merged or dropped the pack, and will never need it again
};
inline constexpr std::size_t kPackPieceBytesMax = std::size_t{1} << 20U;
/// The response to a PackRequest. `size` and `data` are set only with PackAnswer::piece.
struct PackPiece {
  PackRequest request;
  PackAnswer answer = PackAnswer::piece;
  std::uint64_t size = 0;  ///< of the peer's whole file
  raft::Bytes data = {};
  friend bool operator==(const PackPiece&, const PackPiece&) = default;
};
/// A member has built a pack.
struct PackDigest {
  std::uint64_t pack = 0;
  std::uint64_t digest = 0;  ///< of its content
  friend bool operator==(const PackDigest&, const PackDigest&) = default;
};

enum class CopyStep : std::uint8_t {
  // From the leader, until it has the result:
  upload = 1,  ///< store this pack under this key
  verify = 2,  ///< read this copy back
  // To the leader:
  working = 3,
  done = 4,    ///< `copy` is complete
  unable = 5,  ///< this member cannot do it now
  bad = 6,     ///< the copy is missing or wrong; also without an order
};
/// One step on a pack's way into the bucket (docs/design/packs.md#upload).
struct CopyMessage {
  CopyStep step = CopyStep::working;
  std::uint64_t order = 0;  ///< chosen by the leader, and returned in the response; 0 = none
  PackCopy copy = {};
  std::string why = {};  ///< of unable and bad, for people
  friend bool operator==(const CopyMessage&, const CopyMessage&) = default;
};

/// The pressure of a member that refuses events.
inline constexpr std::uint32_t kPressureMax = 1000;
/// From Level::backlog_reports on: how far packing is behind on the sender (docs/design/limits.md#backpressure).
struct BacklogReport {
  std::uint32_t pressure = 0;  ///< up to kPressureMax; 0 = publishers need not slow down for it
  friend bool operator==(const BacklogReport&, const BacklogReport&) = default;
};

/// From Level::resync on (docs/design/limits.md#a-member-that-cannot-follow). A member asks the leader whether it may
/// delete its data. The leader sends the same message back if it may.
struct Resync {
  raft::Index last_index = {};   ///< the member's disk has no later entry
  std::uint64_t room_bytes = 0;  ///< how large a snapshot it could take without its data
  bool is_granted = false;
  friend bool operator==(const Resync&, const Resync&) = default;
};

/// 64 KiB, which delays no heartbeat behind it for long.
inline constexpr std::size_t kHoldsPerReportMax = 4096;
/// From Level::held_keys on. A member tells the leader of keys that its clients hold.
struct HoldReport {
  std::vector<std::pair<std::uint64_t, Position>> timers;  ///< when each key's event is due, and its position
  friend bool operator==(const HoldReport&, const HoldReport&) = default;
};

using PeerMessage =
    std::variant<Hello, Welcome, FirstConfig, raft::Message, Forward, ForwardReply, PackReport, PackPoll, PackRequest,
                 PackPiece, PackDigest, CopyMessage, BacklogReport, Resync, MemberCheck, HoldReport>;

/// Numbers are on the wire: never re-used.
enum class FrameType : std::uint8_t {
  hello = 1,
  welcome = 2,
  found = 3,
  raft = 4,
  forward = 5,
  forward_reply = 6,
  pack_report = 7,
  pack_poll = 8,
  pack_request = 9,
  pack_piece = 10,
  pack_digest = 11,
  copy = 12,
  backlog_report = 13,
  resync = 14,
  member_check = 15,
  hold_report = 16,
};

struct FrameHeader {
  std::uint32_t length = 0;
  FrameType type = FrameType::hello;
  std::uint32_t group = 0;
  std::uint64_t checksum = 0;
  std::array<char, 12> checked{};  ///< the header's first 12 bytes, as read
};

/// A frame as the parts of a gather write, so that the data of entries is not copied.
struct EncodedFrame {
  std::vector<raft::Bytes> parts;
  std::size_t size = 0;
};

/// Does not check the message; decode refuses an invalid one. Texts for humans are cut to 4,096 bytes.
[[nodiscard]] EncodedFrame encode(const PeerMessage& message);
/// Checks version, type, flags and `length <= length_max` before anything is allocated. Requires kFrameHeaderBytes
/// bytes; fewer are refused as truncated.
[[nodiscard]] std::expected<FrameHeader, Error> decode_header(std::string_view bytes, std::size_t length_max);
/// Checksum, FlatBuffers verifier, required fields, number limits (kNumberLimit), contiguous entries, entry
/// checksums: all before the message is built. Entries' data share `payload`'s owner.
[[nodiscard]] std::expected<PeerMessage, Error> decode(const FrameHeader& header, raft::Bytes payload);

}  // namespace weir::wire
