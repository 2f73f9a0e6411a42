#include "wire/dedup_entry.hpp"
#include "wire/entry_generated.h"
#include "wire/entry_limits.hpp"
#include "wire/flat.hpp"
#include "wire/rules.hpp"

namespace weir::wire {
namespace {

/// The least that a claim takes: its place in the vector, a table with two offsets, two strings of one byte. An entry
/// may hold any number of claims, so its size limits them. If it has more tables than fit, some of them are shared.
constexpr std::size_t kClaimBytesMin = 4 + 12 + 8 + 8;

[[nodiscard]] auto encode_replaced(flatbuffers::FlatBufferBuilder& builder, const std::vector<ReplacedId>& ids) {
  std::vector<flatbuffers::Offset<fbs::ReplacedId>> rows;
  rows.reserve(ids.size());
  for (const ReplacedId& id : ids) {
    const auto topic = builder.CreateString(id.topic);
    const auto name = builder.CreateString(id.name.data(), id.name.size());
    rows.push_back(fbs::CreateReplacedId(builder, topic, name, id.hash.high, id.hash.low, id.content.high,
                                         id.content.low, id.due_ms));
  }
  return builder.CreateVector(rows);
}

void decode_replaced(const fbs::DedupEntry& table, Rules& rules, std::vector<ReplacedId>& ids) {
  for (const auto* row : *table.replaced()) {
    const auto topic = text_of(row->topic());
    const auto name = text_of(row->name());
    rules.that(!topic.empty() && topic.size() <= kTopicBytesMax, "topic: 1 to 255 bytes");
    rules.that(name.size() == sizeof(ReplacedId::Name), "name: 16 bytes");
    rules.number(row->due_ms(), "due time: below 2^62");
    if (!rules.hold()) { return; }
    ids.push_back({.topic = std::string(topic),
                   .hash = {.high = row->hash_high(), .low = row->hash_low()},
                   .content = {.high = row->content_high(), .low = row->content_low()},
                   .due_ms = row->due_ms()});
    name.copy(ids.back().name.data(), name.size());
  }
}

}  // namespace

raft::Bytes encode(const DedupEntry& entry) {
  flatbuffers::FlatBufferBuilder builder;
  std::vector<flatbuffers::Offset<fbs::Claim>> claims;
  claims.reserve(entry.claims.size());
  for (const auto& claim : entry.claims) {
    const auto topic = builder.CreateString(claim.topic);
    const auto source = claim.source.empty() ? 0 : builder.CreateString(claim.source);
    const auto id = builder.CreateString(claim.id);
    const auto owner = claim.owner.empty() ? 0 : builder.CreateString(claim.owner);
    claims.push_back(fbs::CreateClaim(builder, topic, source, id, owner, claim.lease_ms,
                                      static_cast<fbs::ClaimAction>(claim.action)));
  }
  const auto numbers = entry.numbers.empty() ? 0 : builder.CreateVector(entry.numbers);
  const auto replaced = entry.replaced.empty() ? 0 : encode_replaced(builder, entry.replaced);
  builder.Finish(fbs::CreateDedupEntry(builder, entry.time_ms, builder.CreateVector(claims), numbers, replaced));
  return release(builder);
}

std::expected<DedupEntry, Error> decode_dedup(const raft::Bytes& data) {
  if (data.size() > kMergedBytesMax) {
    return std::unexpected(Error{Errc::too_large, "DEDUP entry: " + std::to_string(data.size()) + " bytes"});
  }
  const auto bytes = aligned(data);
  const auto tables = static_cast<flatbuffers::uoffset_t>(1 + bytes.size() / kClaimBytesMin);
  const auto* table = verified<fbs::DedupEntry>(bytes.view(), VerifyLimits{.depth = 2, .tables = tables});
  if (table == nullptr) { return malformed("DEDUP entry: not a FlatBuffer of this schema"); }
  Rules rules("DEDUP entry");
  rules.that(table->time_ms().has_value(), "time: present");
  rules.number(table->time_ms().value_or(0), "time: below 2^62");
  DedupEntry entry;
  if (table->replaced() != nullptr) { decode_replaced(*table, rules, entry.replaced); }
  rules.that((table->claims()->size() > 0) == entry.replaced.empty(), "claims: at least one, or else replaced ids");
  entry.time_ms = table->time_ms().value_or(0);
  entry.claims.reserve(table->claims()->size());
  std::size_t bytes_copied = 0;
  for (const auto* claim : *table->claims()) {
    const auto topic = text_of(claim->topic());
    const auto source = text_of(claim->source());
    const auto id = text_of(claim->id());
    const auto owner = text_of(claim->owner());
    const auto action = static_cast<ClaimAction>(claim->action());
    rules.that(!topic.empty() && topic.size() <= kTopicBytesMax, "topic: 1 to 255 bytes");
    rules.that(!id.empty() && id.size() <= kIdBytesMax, "id: 1 to 256 bytes");
    rules.that(owner.size() <= kOwnerBytesMax, "owner: at most 128 bytes");
    rules.number(claim->lease_ms(), "lease: below 2^62");
    rules.that(claim->lease_ms() == 0 || source.size() <= kLeasedSourceBytesMax, "source with a lease: at most 1 KiB");
    rules.that(action == ClaimAction::claim || action == ClaimAction::release, "action: a known one");
    rules.that(action == ClaimAction::claim || claim->lease_ms() == 0, "release: without a lease");
    // Claims may point at the same string: copies of them must not take more than the entry itself.
    bytes_copied += topic.size() + source.size() + id.size() + owner.size();
    rules.that(bytes_copied <= bytes.size(), "claims: no shared strings");
    if (!rules.hold()) { return rules.error(); }
    entry.claims.push_back({.topic = std::string(topic),
                            .source = std::string(source),
                            .id = std::string(id),
                            .owner = std::string(owner),
                            .lease_ms = claim->lease_ms(),
                            .action = action});
  }
  if (const auto* numbers = table->claim_number()) {
    rules.that(well_placed(numbers->Data(), kAlignment), "claim numbers: aligned");
    rules.that(numbers->size() == entry.claims.size(), "claim numbers: one per claim, or none");
    if (rules.hold()) { entry.numbers.assign(numbers->begin(), numbers->end()); }
  }
  if (!rules.hold()) { return rules.error(); }
  return entry;
}

}  // namespace weir::wire
