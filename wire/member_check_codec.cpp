#include "wire/member_check_codec.hpp"

#include <utility>
#include <variant>
#include <vector>

#include "wire/flat.hpp"
#include "wire/raft_generated.h"
#include "wire/rules.hpp"

namespace weir::wire {
namespace {

/// MemberCheck, its body, and the rows of a report.
constexpr VerifyLimits kMemberCheckLimits{.depth = 3, .tables = 2 + kMembersMax};

struct CheckEncoder {
  flatbuffers::Offset<fbs::MemberCheck> operator()(const Probe& probe) const {
    return fbs::CreateMemberCheck(builder, fbs::Check::Probe, fbs::CreateProbe(builder, probe.number).Union());
  }
  flatbuffers::Offset<fbs::MemberCheck> operator()(const ProbeReply& reply) const {
    return fbs::CreateMemberCheck(builder, fbs::Check::ProbeReply,
                                  fbs::CreateProbeReply(builder, reply.number).Union());
  }
  flatbuffers::Offset<fbs::MemberCheck> operator()(const AckReport& report) const {
    std::vector<flatbuffers::Offset<fbs::MemberAck>> rows;
    rows.reserve(report.members.size());
    for (const MemberAck& ack : report.members) {
      rows.push_back(fbs::CreateMemberAck(builder, ack.node.value, ack.incarnation, ack.boot_nonce, ack.term.value,
                                          ack.index.value));
    }
    return fbs::CreateMemberCheck(builder, fbs::Check::AckReport,
                                  fbs::CreateAckReport(builder, builder.CreateVector(rows)).Union());
  }
  flatbuffers::Offset<fbs::MemberCheck> operator()(const ReadyReport& report) const {
    return fbs::CreateMemberCheck(builder, fbs::Check::ReadyReport,
                                  fbs::CreateReadyReport(builder, std::to_underlying(report.readiness)).Union());
  }

  flatbuffers::FlatBufferBuilder& builder;
};

std::expected<MemberCheck, Error> decode_ack_report(const fbs::AckReport& table) {
  Rules rules("AckReport");
  AckReport report;
  for (const fbs::MemberAck* row : *table.members()) {
    rules.that(row->node() != 0, "node: not 0");
    rules.number(row->term(), "term: below 2^62");
    rules.number(row->index(), "index: below 2^62");
    report.members.push_back({.node = raft::NodeId{row->node()},
                              .incarnation = row->incarnation(),
                              .boot_nonce = row->boot_nonce(),
                              .term = raft::Term{row->term()},
                              .index = raft::Index{row->index()}});
  }
  if (!rules.hold()) { return rules.error(); }
  return MemberCheck{std::move(report)};
}

/// A later release may have further reasons.
MemberCheck decode_ready_report(const fbs::ReadyReport& table) {
  const auto readiness = static_cast<Readiness>(table.readiness());
  const bool is_known = readiness >= Readiness::ready && readiness <= Readiness::stale;
  return {ReadyReport{is_known ? readiness : Readiness::unready}};
}

}  // namespace

EncodedFrame encode_member_check(const MemberCheck& check) {
  flatbuffers::FlatBufferBuilder builder;
  builder.FinishSizePrefixed(std::visit(CheckEncoder{builder}, check.body), kFrameIdentifier);
  return seal(FrameType::member_check, finished(builder), {});
}

std::expected<MemberCheck, Error> decode_member_check(const Payload& payload) {
  const auto* table = verified_prefixed<fbs::MemberCheck>(payload.table(), kFrameIdentifier, kMemberCheckLimits);
  if (table == nullptr) { return malformed("MemberCheck: not a FlatBuffer of this schema"); }
  if (const auto* probe = table->body_as_Probe()) { return MemberCheck{Probe{probe->number()}}; }
  if (const auto* reply = table->body_as_ProbeReply()) { return MemberCheck{ProbeReply{reply->number()}}; }
  if (const auto* report = table->body_as_AckReport()) { return decode_ack_report(*report); }
  if (const auto* report = table->body_as_ReadyReport()) { return decode_ready_report(*report); }
  return malformed("MemberCheck: a body that this build does not know");
}

}  // namespace weir::wire
