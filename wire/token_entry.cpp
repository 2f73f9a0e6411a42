#include <algorithm>

#include "wire/entry_generated.h"
#include "wire/entry_limits.hpp"
#include "wire/flat.hpp"
#include "wire/group.hpp"
#include "wire/rules.hpp"
#include "wire/token_entry.hpp"

namespace weir::wire {
namespace {

static_assert(kTokenNameBytesMax == kNameBytesMax, "Rules::short_name checks the names of tokens");

/// The least that a change or a grant takes: its place in a vector, and a table with one field.
constexpr std::size_t kTokenTableBytesMin = 4 + 8;
/// A group's name, or its beginning and `*`.
constexpr std::size_t kGroupPatternBytesMax = kGroupBytesMax + 1;

Grant decode_grant(const fbs::Grant& table, std::string_view pattern, Rules& rules) {
  const auto verb = static_cast<Verb>(table.verb());
  const std::size_t size_max = verb == Verb::group ? kGroupPatternBytesMax : kTopicBytesMax;
  rules.that(verb >= Verb::publish && verb <= Verb::revoke, "verb: a known one");
  rules.that(takes_pattern(verb) != pattern.empty(), "pattern: of publish, subscribe, group and topic alone");
  rules.that(pattern.size() <= size_max, "pattern: at most 255 bytes, or 65 of a group");
  if (!rules.hold()) { return {}; }
  return {.verb = verb, .pattern = std::string(pattern)};
}

/// An absent digest is all 0, so that each change has exactly one encoding.
TokenDigest decode_token_digest(const flatbuffers::Vector<std::uint8_t>* bytes, Rules& rules) {
  TokenDigest digest{};
  if (bytes == nullptr) { return digest; }
  rules.that(bytes->size() == digest.size(), "digest: 32 bytes");
  if (rules.hold()) { std::ranges::copy(elements(bytes), digest.begin()); }
  rules.that(digest != TokenDigest{}, "digest: not all 0");
  return digest;
}

/// `bytes_left` bounds the texts that are still to be copied.
TokenChange decode_change(const fbs::TokenChange& table, std::size_t& bytes_left, Rules& rules) {
  const auto take = [&bytes_left, &rules](std::string_view text) {
    rules.that(text.size() <= bytes_left, "changes: no shared strings");
    bytes_left -= std::min(text.size(), bytes_left);
    return text;
  };
  const auto name = take(text_of(table.name()));
  rules.short_name(name, "name: 1 to 32 of [a-z0-9-]");
  rules.that(table.grants() == nullptr || table.grants()->size() <= kGrantsMax, "grants: at most 32");
  rules.number(table.expires_ms(), "expiry: below 2^62");
  rules.number(table.asked_ms(), "asked: below 2^62");
  const auto subject = take(text_of(table.subject()));
  rules.that(subject.size() <= kSubjectBytesMax, "subject: at most 255 bytes");
  if (!rules.hold()) { return {}; }
  TokenChange change{.name = std::string(name),
                     .action = static_cast<TokenAction>(table.action()),
                     .digest = decode_token_digest(table.digest(), rules),
                     .grants = {},
                     .expires_ms = table.expires_ms(),
                     .in_url = table.in_url(),
                     .rate = {.events_per_s = table.events_per_s(), .bytes_per_s = table.bytes_per_s()},
                     .subject = std::string(subject),
                     .asked_ms = table.asked_ms()};
  if (table.grants() != nullptr) {
    for (const auto* grant : *table.grants()) {
      change.grants.push_back(decode_grant(*grant, take(text_of(grant->pattern())), rules));
    }
  }
  const bool creates = change.action == TokenAction::create || change.action == TokenAction::create_first ||
                       change.action == TokenAction::replace;
  const bool revokes = change.action == TokenAction::revoke || change.action == TokenAction::ban;
  rules.that(change.action >= TokenAction::create && change.action <= TokenAction::replace, "action: a known one");
  rules.that(creates != (change.digest == TokenDigest{}), "digest: of a new token");
  rules.that(creates != change.grants.empty(), "grants: of a new token, at least one");
  rules.that(creates || revokes == (change.expires_ms != 0), "expiry: of a new token or a revocation");
  rules.that(creates || !change.in_url, "in_url: of a new token");
  rules.that(creates || !change.rate.is_limited(), "rates: of a new token");
  rules.that(change.is_revocation() != change.subject.empty(), "subject: of a revocation");
  rules.that(change.is_revocation() == (change.asked_ms != 0), "asked: of a revocation");
  return change;
}

}  // namespace

raft::Bytes encode(const TokenEntry& entry) {
  flatbuffers::FlatBufferBuilder builder;
  std::vector<flatbuffers::Offset<fbs::TokenChange>> changes;
  changes.reserve(entry.changes.size());
  for (const auto& change : entry.changes) {
    std::vector<flatbuffers::Offset<fbs::Grant>> grants;
    for (const auto& grant : change.grants) {
      const auto pattern = grant.pattern.empty() ? 0 : builder.CreateString(grant.pattern);
      grants.push_back(fbs::CreateGrant(builder, static_cast<fbs::Verb>(grant.verb), pattern));
    }
    const auto name = builder.CreateString(change.name);
    const auto digest =
        change.digest == TokenDigest{} ? 0 : builder.CreateVector(change.digest.data(), change.digest.size());
    const auto list = grants.empty() ? 0 : builder.CreateVector(grants);
    const auto subject = change.subject.empty() ? 0 : builder.CreateString(change.subject);
    changes.push_back(fbs::CreateTokenChange(builder, name, static_cast<fbs::TokenAction>(change.action), digest, list,
                                             change.expires_ms, change.in_url, change.rate.events_per_s,
                                             change.rate.bytes_per_s, subject, change.asked_ms));
  }
  builder.Finish(fbs::CreateTokenEntry(builder, entry.time_ms, builder.CreateVector(changes)));
  return release(builder);
}

std::expected<TokenEntry, Error> decode_token(const raft::Bytes& data) {
  if (data.size() > kMergedBytesMax) {
    return std::unexpected(Error{Errc::too_large, "TOKEN entry: " + std::to_string(data.size()) + " bytes"});
  }
  const auto bytes = aligned(data);
  const auto tables = static_cast<flatbuffers::uoffset_t>(1 + bytes.size() / kTokenTableBytesMin);
  const auto* table = verified<fbs::TokenEntry>(bytes.view(), VerifyLimits{.depth = 3, .tables = tables});
  if (table == nullptr) { return malformed("TOKEN entry: not a FlatBuffer of this schema"); }
  Rules rules("TOKEN entry");
  rules.that(table->time_ms().has_value(), "time: present");
  rules.number(table->time_ms().value_or(0), "time: below 2^62");
  rules.that(table->changes()->size() > 0, "changes: at least one");
  TokenEntry entry;
  entry.time_ms = table->time_ms().value_or(0);
  std::size_t bytes_left = bytes.size();
  for (const auto* change : *table->changes()) {
    entry.changes.push_back(decode_change(*change, bytes_left, rules));
    if (!rules.hold()) { return rules.error(); }
  }
  if (!rules.hold()) { return rules.error(); }
  return entry;
}

}  // namespace weir::wire
