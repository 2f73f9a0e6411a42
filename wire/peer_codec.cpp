// PeerMessage as frames: the handshake and forwarding here, the rest in the other codecs.
#include <algorithm>
#include <cstring>

#include "wire/entry_limits.hpp"
#include "wire/flat.hpp"
#include "wire/hold_report_codec.hpp"
#include "wire/member_check_codec.hpp"
#include "wire/outcome_codec.hpp"
#include "wire/pack_codec.hpp"
#include "wire/raft_codec.hpp"
#include "wire/raft_generated.h"
#include "wire/rules.hpp"

namespace weir::wire {
namespace {

using flatbuffers::FlatBufferBuilder;

/// Welcome and its Hello.
constexpr VerifyLimits kHandshakeLimits{.depth = 2, .tables = 2};
constexpr VerifyLimits kOneTable{.depth = 1, .tables = 1};

/// An empty list is left out.
auto create_texts(FlatBufferBuilder& builder, const std::vector<std::string>& texts) {
  return texts.empty() ? 0 : builder.CreateVectorOfStrings(texts);
}

auto create_settings(FlatBufferBuilder& builder, const SharedSettings& settings) {
  std::vector<std::string> lines;
  lines.reserve(settings.size());
  for (const auto& [key, value] : settings) { lines.push_back(std::string(key).append("=").append(value)); }
  return create_texts(builder, lines);
}

flatbuffers::Offset<fbs::Hello> create(FlatBufferBuilder& builder, const Hello& hello) {
  const auto cluster_id = builder.CreateString(hello.cluster_id);
  const auto node = builder.CreateString(hello.node);
  const auto members = builder.CreateVectorOfStrings(hello.members);
  const auto raft_address = builder.CreateString(hello.raft_address);
  const auto http_address = builder.CreateString(hello.http_address);
  const auto http_listen =
      hello.http_listen.empty() ? flatbuffers::Offset<flatbuffers::String>() : builder.CreateString(hello.http_listen);
  const auto kafka_address = hello.kafka_address.empty() ? 0 : builder.CreateString(hello.kafka_address);
  const auto missing_members = create_texts(builder, hello.missing_members);
  const auto settings = create_settings(builder, hello.settings);
  const StatedRetention stated = hello.retention.value_or(StatedRetention{});
  const fbs::StatedRetention retention(stated.age_ms, stated.bytes, stated.count, stated.remember_ms);
  return fbs::CreateHello(builder, hello.version_min, hello.version_max, cluster_id, node, hello.incarnation,
                          hello.boot_nonce, members, raft_address, http_address, hello.started_term.value,
                          hello.started_index.value, hello.lost_data, static_cast<std::uint16_t>(hello.level),
                          static_cast<std::uint16_t>(hello.level_max), http_listen, kafka_address, hello.has_leader,
                          missing_members, settings, hello.retention ? &retention : nullptr);
}

struct Encoder {
  EncodedFrame operator()(const Hello& hello) const {
    FlatBufferBuilder builder;
    return table(FrameType::hello, builder, create(builder, hello));
  }
  EncodedFrame operator()(const Welcome& welcome) const {
    FlatBufferBuilder builder;
    const auto size = std::min(welcome.refusal.size(), kDetailBytesMax);
    const auto refusal = builder.CreateString(welcome.refusal.data(), size);
    return table(FrameType::welcome, builder,
                 fbs::CreateWelcome(builder, create(builder, welcome.hello), refusal, welcome.older_copy,
                                    welcome.replaced_at.value, static_cast<std::uint8_t>(welcome.reason)));
  }
  EncodedFrame operator()(const FirstConfig& found) const {
    FlatBufferBuilder builder;
    const auto offset = fbs::CreateFound(builder, static_cast<std::uint32_t>(found.config.size()),
                                         static_cast<std::uint32_t>(found.admission.size()));
    return table(FrameType::found, builder, offset, {found.config, found.admission});
  }
  EncodedFrame operator()(const raft::Message& message) const { return encode_message(message); }
  EncodedFrame operator()(const Forward& forward) const {
    FlatBufferBuilder builder;
    const auto offset =
        fbs::CreateForward(builder, forward.number, forward.boot_nonce, static_cast<std::uint8_t>(forward.command),
                           forward.timeout_ms, static_cast<std::uint32_t>(forward.request.size()), forward.again);
    return table(FrameType::forward, builder, offset, {forward.request});
  }
  EncodedFrame operator()(const ForwardReply& reply) const { return encode_reply(reply); }
  EncodedFrame operator()(const PackReport& report) const { return encode_pack_message(report); }
  EncodedFrame operator()(const PackPoll& poll) const { return encode_pack_message(poll); }
  EncodedFrame operator()(const PackRequest& request) const { return encode_pack_message(request); }
  EncodedFrame operator()(const PackPiece& piece) const { return encode_pack_message(piece); }
  EncodedFrame operator()(const PackDigest& digest) const { return encode_pack_message(digest); }
  EncodedFrame operator()(const CopyMessage& message) const { return encode_pack_message(message); }
  EncodedFrame operator()(const BacklogReport& report) const { return encode_pack_message(report); }
  EncodedFrame operator()(const Resync& resync) const { return encode_pack_message(resync); }
  EncodedFrame operator()(const MemberCheck& check) const { return encode_member_check(check); }
  EncodedFrame operator()(const HoldReport& report) const { return encode_hold_report(report); }

 private:
  template <class Table>
  static EncodedFrame table(FrameType type, FlatBufferBuilder& builder, flatbuffers::Offset<Table> root,
                            std::vector<raft::Bytes> attachments = {}) {
    builder.FinishSizePrefixed(root, kFrameIdentifier);
    return seal(type, finished(builder), std::move(attachments));
  }
};

/// Whether the names are sorted and distinct, with `node` among them.
bool members_hold(const std::vector<std::string_view>& members, std::string_view node) {
  const bool rising = std::ranges::adjacent_find(members, std::greater_equal{}) == members.end();
  return rising && std::ranges::binary_search(members, node);
}

std::vector<std::string> decode_missing_members(const fbs::Hello& table, Rules& rules) {
  const auto names = texts_of(table.missing_members());
  rules.that(names.size() <= kMembersMax, "missing_members: at most 64");
  for (const auto name : names) { rules.short_name(name, "missing_members: names of 1 to 32 of [a-z0-9-]"); }
  if (!rules.hold()) { return {}; }
  return {names.begin(), names.end()};
}

SharedSettings decode_shared_settings(const fbs::Hello& table, Rules& rules) {
  const auto lines = texts_of(table.settings());
  rules.that(lines.size() <= kSharedSettingsMax, "settings: at most 128");
  SharedSettings settings;
  for (const auto line : lines) {
    const std::size_t equals = line.find('=');
    rules.visible(line, kSharedSettingBytesMax, "settings: at most 128 visible bytes each");
    rules.that(equals != std::string_view::npos, "settings: key=value");
    if (!rules.hold()) { break; }
    settings.emplace(line.substr(0, equals), line.substr(equals + 1));
  }
  return settings;
}

std::optional<StatedRetention> decode_stated_retention(const fbs::Hello& table, Rules& rules) {
  if (table.retention() == nullptr) { return std::nullopt; }
  // The verifier does not check that a struct is aligned.
  fbs::StatedRetention stated;
  std::memcpy(static_cast<void*>(&stated), static_cast<const void*>(table.retention()), sizeof stated);
  for (const std::uint64_t limit : {stated.age_ms(), stated.bytes(), stated.count(), stated.remember_ms()}) {
    rules.number(limit, "retention: below 2^62");
  }
  return StatedRetention{stated.age_ms(), stated.bytes(), stated.count(), stated.remember_ms()};
}

std::expected<Hello, Error> decode_hello(const fbs::Hello& table) {
  Rules rules("Hello");
  const auto node = text_of(table.node());
  const auto cluster_id = text_of(table.cluster_id());
  const auto raft_address = text_of(table.raft_address());
  const auto http_address = text_of(table.http_address());
  const auto http_listen = text_of(table.http_listen());
  rules.that(table.version_min() > 0 && table.version_min() <= table.version_max(), "versions: from 1, min to max");
  rules.visible(cluster_id, kClusterIdBytesMax, "cluster_id: at most 64 visible bytes");
  rules.short_name(node, "node: 1 to 32 of [a-z0-9-]");
  rules.visible(raft_address, kAddressBytesMax, "raft_address: at most 255 visible bytes");
  rules.visible(http_address, kAddressBytesMax, "http_address: at most 255 visible bytes");
  rules.visible(http_listen, kAddressBytesMax, "http_listen: at most 255 visible bytes");
  rules.visible(text_of(table.kafka_address()), kAddressBytesMax, "kafka_address: at most 255 visible bytes");
  rules.number(table.started_term(), "started_term: below 2^62");
  rules.number(table.started_index(), "started_index: below 2^62");
  rules.that(table.level() > 0, "level: not 0");
  rules.that(table.members()->size() <= kMembersMax, "members: at most 64");
  if (!rules.hold()) { return rules.error(); }
  const auto members = texts_of(table.members());
  for (const auto member : members) { rules.short_name(member, "members: names of 1 to 32 of [a-z0-9-]"); }
  rules.that(members_hold(members, node), "members: sorted, distinct, the node among them");
  auto missing_members = decode_missing_members(table, rules);
  auto settings = decode_shared_settings(table, rules);
  const auto retention = decode_stated_retention(table, rules);
  if (!rules.hold()) { return rules.error(); }
  return Hello{.version_min = table.version_min(),
               .version_max = table.version_max(),
               .cluster_id = std::string(cluster_id),
               .node = std::string(node),
               .incarnation = table.incarnation(),
               .boot_nonce = table.boot_nonce(),
               .members = {members.begin(), members.end()},
               .raft_address = std::string(raft_address),
               .http_address = std::string(http_address),
               .started_term = raft::Term{table.started_term()},
               .started_index = raft::Index{table.started_index()},
               .lost_data = table.lost_data(),
               .level = Level{table.level()},
               .level_max = Level{table.level_max()},
               .http_listen = std::string(http_listen),
               .kafka_address = std::string(text_of(table.kafka_address())),
               .has_leader = table.has_leader(),
               .missing_members = std::move(missing_members),
               .settings = std::move(settings),
               .retention = retention};
}

std::expected<Hello, Error> decode_hello(const Payload& payload) {
  const auto* table = verified_prefixed<fbs::Hello>(payload.table(), kFrameIdentifier, kOneTable);
  if (table == nullptr) { return malformed("Hello: not a FlatBuffer of this schema"); }
  return decode_hello(*table);
}

std::expected<Welcome, Error> decode_welcome(const Payload& payload) {
  const auto* table = verified_prefixed<fbs::Welcome>(payload.table(), kFrameIdentifier, kHandshakeLimits);
  if (table == nullptr) { return malformed("Welcome: not a FlatBuffer of this schema"); }
  const auto refusal = text_of(table->refusal());
  if (refusal.size() > kDetailBytesMax) { return malformed("Welcome: a refusal has at most 4096 bytes"); }
  auto hello = decode_hello(*table->hello());
  if (!hello) { return std::unexpected(hello.error()); }
  if (table->replaced_at() >= kNumberLimit) { return malformed("Welcome: an index is too large"); }
  return Welcome{.hello = std::move(*hello),
                 .refusal = std::string(refusal),
                 .older_copy = table->older_copy(),
                 .replaced_at = raft::Index{table->replaced_at()},
                 .reason = static_cast<values::Reason>(table->reason())};
}

std::expected<FirstConfig, Error> decode_found(Payload& payload) {
  const auto* table = verified_prefixed<fbs::Found>(payload.table(), kFrameIdentifier, kOneTable);
  if (table == nullptr) { return malformed("Found: not a FlatBuffer of this schema"); }
  auto config = payload.take(table->config_size());
  if (!config) { return std::unexpected(config.error()); }
  auto admission = payload.take(table->admission_size());
  if (!admission) { return std::unexpected(admission.error()); }
  return FirstConfig{std::move(*config), std::move(*admission)};
}

std::expected<Forward, Error> decode_forward(Payload& payload) {
  const auto* table = verified_prefixed<fbs::Forward>(payload.table(), kFrameIdentifier, kOneTable);
  if (table == nullptr) { return malformed("Forward: not a FlatBuffer of this schema"); }
  const auto command = static_cast<raft::Command>(table->command());
  Rules rules("Forward");
  rules.that((command >= raft::Command::publish && command <= raft::Command::group) ||
                 command == raft::Command::batch || command == raft::Command::token || command == raft::Command::kafka,
             "command: PUBLISH, DEDUP, TOPIC, GROUP, BATCH, TOKEN or KAFKA");
  rules.that(table->request_size() <= kEntryBytesMax, "request: at most 12 MiB");
  if (!rules.hold()) { return rules.error(); }
  auto request = payload.take(table->request_size());
  if (!request) { return std::unexpected(request.error()); }
  return Forward{table->number(),     table->boot_nonce(), command,
                 table->timeout_ms(), std::move(*request), table->again()};
}

/// Puts a decoded message into the variant if the decoder has used every byte.
template <class T>
std::expected<PeerMessage, Error> whole(std::expected<T, Error> decoded, const Payload& payload) {
  if (!decoded) { return std::unexpected(decoded.error()); }
  if (!payload.used_up()) { return malformed("payload: bytes after its end"); }
  return PeerMessage(std::move(*decoded));
}

}  // namespace

EncodedFrame encode(const PeerMessage& message) {
  return std::visit(Encoder{}, message);
}

std::expected<PeerMessage, Error> decode(const FrameHeader& header, raft::Bytes payload) {
  auto opened = Payload::open(header, std::move(payload));
  if (!opened) { return std::unexpected(opened.error()); }
  switch (header.type) {
    case FrameType::hello:
      return whole(decode_hello(*opened), *opened);
    case FrameType::welcome:
      return whole(decode_welcome(*opened), *opened);
    case FrameType::found:
      return whole(decode_found(*opened), *opened);
    case FrameType::raft:
      return whole(decode_message(*opened), *opened);
    case FrameType::forward:
      return whole(decode_forward(*opened), *opened);
    case FrameType::forward_reply:
      return whole(decode_reply(*opened), *opened);
    case FrameType::pack_report:
      return whole(decode_pack_report(*opened), *opened);
    case FrameType::pack_poll:
      return whole(decode_pack_poll(*opened), *opened);
    case FrameType::pack_request:
      return whole(decode_pack_request(*opened), *opened);
    case FrameType::pack_piece:
      return whole(decode_pack_piece(*opened), *opened);
    case FrameType::pack_digest:
      return whole(decode_pack_digest(*opened), *opened);
    case FrameType::copy:
      return whole(decode_copy_message(*opened), *opened);
    case FrameType::backlog_report:
      return whole(decode_backlog_report(*opened), *opened);
    case FrameType::resync:
      return whole(decode_resync(*opened), *opened);
    case FrameType::member_check:
      return whole(decode_member_check(*opened), *opened);
    case FrameType::hold_report:
      return whole(decode_hold_report(*opened), *opened);
  }
  return std::unexpected(Error{Errc::unknown_type, "frame type " + std::to_string(static_cast<unsigned>(header.type))});
}

}  // namespace weir::wire
