#include "wire/pack_codec.hpp"

#include <utility>

#include "wire/flat.hpp"
#include "wire/raft_generated.h"
#include "wire/rules.hpp"

namespace weir::wire {
namespace {

/// PackPiece and its request.
constexpr VerifyLimits kPackMessageLimits{.depth = 2, .tables = 2};
constexpr std::size_t kCopyWhyBytesMax = 4096;

flatbuffers::Offset<fbs::PackRequest> create_request(flatbuffers::FlatBufferBuilder& builder,
                                                     const PackRequest& request) {
  return fbs::CreatePackRequest(builder, request.pack, request.transfer, request.offset);
}

PackRequest checked_request(const fbs::PackRequest& table, Rules& rules) {
  rules.that(table.pack() != 0, "pack: not 0");
  rules.number(table.pack(), "pack: below 2^62");
  rules.number(table.offset(), "offset: below 2^62");
  return {.pack = table.pack(), .transfer = table.transfer(), .offset = table.offset()};
}

}  // namespace

EncodedFrame encode_pack_message(const PackReport& report) {
  flatbuffers::FlatBufferBuilder builder;
  builder.FinishSizePrefixed(fbs::CreatePackReport(builder, report.erased_to.value, report.cut_to.value,
                                                   report.go_beyond.value, report.lacks_room),
                             kFrameIdentifier);
  return seal(FrameType::pack_report, finished(builder), {});
}

EncodedFrame encode_pack_message(const PackPoll& /*poll*/) {
  flatbuffers::FlatBufferBuilder builder;
  builder.FinishSizePrefixed(fbs::CreatePackPoll(builder), kFrameIdentifier);
  return seal(FrameType::pack_poll, finished(builder), {});
}

EncodedFrame encode_pack_message(const PackRequest& request) {
  flatbuffers::FlatBufferBuilder builder;
  builder.FinishSizePrefixed(create_request(builder, request), kFrameIdentifier);
  return seal(FrameType::pack_request, finished(builder), {});
}

EncodedFrame encode_pack_message(const PackPiece& piece) {
  flatbuffers::FlatBufferBuilder builder;
  const auto request = create_request(builder, piece.request);
  builder.FinishSizePrefixed(fbs::CreatePackPiece(builder, request, static_cast<fbs::PackAnswer>(piece.answer),
                                                  piece.size, static_cast<std::uint32_t>(piece.data.size())),
                             kFrameIdentifier);
  return seal(FrameType::pack_piece, finished(builder), {piece.data});
}

EncodedFrame encode_pack_message(const PackDigest& digest) {
  flatbuffers::FlatBufferBuilder builder;
  builder.FinishSizePrefixed(fbs::CreatePackDigest(builder, digest.pack, digest.digest), kFrameIdentifier);
  return seal(FrameType::pack_digest, finished(builder), {});
}

EncodedFrame encode_pack_message(const CopyMessage& message) {
  flatbuffers::FlatBufferBuilder builder;
  const raft::Bytes copy = encode(message.copy);
  const auto why = builder.CreateString(std::string_view(message.why).substr(0, kCopyWhyBytesMax));
  builder.FinishSizePrefixed(fbs::CreateCopyMessage(builder, static_cast<fbs::CopyStep>(message.step), message.order,
                                                    static_cast<std::uint32_t>(copy.size()), why),
                             kFrameIdentifier);
  return seal(FrameType::copy, finished(builder), {copy});
}

EncodedFrame encode_pack_message(const BacklogReport& report) {
  flatbuffers::FlatBufferBuilder builder;
  builder.FinishSizePrefixed(fbs::CreateBacklogReport(builder, report.pressure), kFrameIdentifier);
  return seal(FrameType::backlog_report, finished(builder), {});
}

EncodedFrame encode_pack_message(const Resync& resync) {
  flatbuffers::FlatBufferBuilder builder;
  builder.FinishSizePrefixed(fbs::CreateResync(builder, resync.last_index.value, resync.room_bytes, resync.is_granted),
                             kFrameIdentifier);
  return seal(FrameType::resync, finished(builder), {});
}

std::expected<PackReport, Error> decode_pack_report(const Payload& payload) {
  const auto* table = verified_prefixed<fbs::PackReport>(payload.table(), kFrameIdentifier, kPackMessageLimits);
  if (table == nullptr) { return malformed("PackReport: not a FlatBuffer of this schema"); }
  Rules rules("PackReport");
  rules.number(table->erased_to(), "erased_to: below 2^62");
  rules.number(table->cut_to(), "cut_to: below 2^62");
  rules.number(table->go_beyond(), "go_beyond: below 2^62");
  if (!rules.hold()) { return rules.error(); }
  return PackReport{.erased_to = raft::Index{table->erased_to()},
                    .cut_to = raft::Index{table->cut_to()},
                    .go_beyond = raft::Index{table->go_beyond()},
                    .lacks_room = table->lacks_room()};
}

std::expected<PackPoll, Error> decode_pack_poll(const Payload& payload) {
  const auto* table = verified_prefixed<fbs::PackPoll>(payload.table(), kFrameIdentifier, kPackMessageLimits);
  if (table == nullptr) { return malformed("PackPoll: not a FlatBuffer of this schema"); }
  return PackPoll{};
}

std::expected<PackRequest, Error> decode_pack_request(const Payload& payload) {
  const auto* table = verified_prefixed<fbs::PackRequest>(payload.table(), kFrameIdentifier, kPackMessageLimits);
  if (table == nullptr) { return malformed("PackRequest: not a FlatBuffer of this schema"); }
  Rules rules("PackRequest");
  const PackRequest request = checked_request(*table, rules);
  if (!rules.hold()) { return rules.error(); }
  return request;
}

std::expected<PackPiece, Error> decode_pack_piece(Payload& payload) {
  const auto* table = verified_prefixed<fbs::PackPiece>(payload.table(), kFrameIdentifier, kPackMessageLimits);
  if (table == nullptr) { return malformed("PackPiece: not a FlatBuffer of this schema"); }
  Rules rules("PackPiece");
  const PackRequest request = checked_request(*table->request(), rules);
  const auto answer = static_cast<PackAnswer>(table->answer());
  const std::uint64_t length = table->piece_size();
  rules.that(answer >= PackAnswer::piece && answer <= PackAnswer::replaced, "answer: a known one");
  rules.number(table->size(), "size: below 2^62");
  if (answer == PackAnswer::piece) {
    rules.that(length > 0 && length <= kPackPieceBytesMax, "piece: 1 byte to 1 MiB");
    rules.that(request.offset + length <= table->size(), "piece: within the file");
  } else {
    rules.that(length == 0 && table->size() == 0, "piece: none with this answer");
  }
  if (!rules.hold()) { return rules.error(); }
  auto data = payload.take(table->piece_size());
  if (!data) { return std::unexpected(data.error()); }
  return PackPiece{.request = request, .answer = answer, .size = table->size(), .data = *std::move(data)};
}

std::expected<PackDigest, Error> decode_pack_digest(const Payload& payload) {
  const auto* table = verified_prefixed<fbs::PackDigest>(payload.table(), kFrameIdentifier, kPackMessageLimits);
  if (table == nullptr) { return malformed("PackDigest: not a FlatBuffer of this schema"); }
  return PackDigest{.pack = table->pack(), .digest = table->digest()};
}

std::expected<CopyMessage, Error> decode_copy_message(Payload& payload) {
  const auto* table = verified_prefixed<fbs::CopyMessage>(payload.table(), kFrameIdentifier, kPackMessageLimits);
  if (table == nullptr) { return malformed("CopyMessage: not a FlatBuffer of this schema"); }
  Rules rules("CopyMessage");
  const auto step = static_cast<CopyStep>(table->step());
  const auto why = text_of(table->why());
  rules.that(step >= CopyStep::upload && step <= CopyStep::bad, "step: a known one");
  rules.that(why.size() <= kCopyWhyBytesMax, "why: at most 4,096 bytes");
  if (!rules.hold()) { return rules.error(); }
  const auto data = payload.take(table->copy_size());
  auto copy = data ? decode_pack_copy(*data) : std::unexpected(data.error());
  if (!copy) { return std::unexpected(std::move(copy.error())); }
  return CopyMessage{.step = step, .order = table->order(), .copy = *std::move(copy), .why = std::string(why)};
}

std::expected<BacklogReport, Error> decode_backlog_report(const Payload& payload) {
  const auto* table = verified_prefixed<fbs::BacklogReport>(payload.table(), kFrameIdentifier, kPackMessageLimits);
  if (table == nullptr) { return malformed("BacklogReport: not a FlatBuffer of this schema"); }
  Rules rules("BacklogReport");
  rules.that(table->pressure() <= kPressureMax, "pressure: at most 1,000");
  if (!rules.hold()) { return rules.error(); }
  return BacklogReport{.pressure = table->pressure()};
}

std::expected<Resync, Error> decode_resync(const Payload& payload) {
  const auto* table = verified_prefixed<fbs::Resync>(payload.table(), kFrameIdentifier, kPackMessageLimits);
  if (table == nullptr) { return malformed("Resync: not a FlatBuffer of this schema"); }
  return Resync{.last_index = raft::Index{table->last_index()},
                .room_bytes = table->room_bytes(),
                .is_granted = table->is_granted()};
}

}  // namespace weir::wire
