#include "broker/core/state/tables/revocations.hpp"

#include <algorithm>

#include "broker/core/state/saving/schema_row.hpp"
#include "values/checksum.hpp"

namespace weir::broker {
namespace {

/// Members must agree on it.
constexpr std::size_t kEndedRemovedAtOnce = 16;

}  // namespace

void Revocation::compared(ImageWriter& image, const std::string& subject) const {
  image.sized_text(subject);
  for (const std::uint64_t each : {issued_to_ms, until_ms, banned_until_ms}) { image.number(each); }
}

void Revocation::save(ImageWriter& image, const std::string& subject) const {
  RowWriter writer;
  const auto text = writer.text(subject);
  writer.finish(schema::CreateRevocation(writer.builder(), text, issued_to_ms, until_ms, banned_until_ms), image);
}

std::string Revocation::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::Revocation>(image);
  if (row == nullptr) { return {}; }
  *this = {.issued_to_ms = row->issued_to_ms(), .until_ms = row->until_ms(), .banned_until_ms = row->banned_until_ms()};
  return std::string(text_in_row(row->subject()));
}

const Revocation* RevokedSubjects::find(std::string_view subject) const {
  const Bucket* const bucket = buckets_.empty() ? nullptr : buckets_.find(xxh3(subject));
  if (bucket == nullptr) { return nullptr; }
  const auto row = std::ranges::find_if(bucket->rows, [subject](const auto& each) { return each.first == subject; });
  return row == bucket->rows.end() ? nullptr : &row->second;
}

void RevokedSubjects::add(const std::string& subject, const Revocation& row) {
  const std::uint64_t hash = xxh3(subject);
  const Bucket* const known = buckets_.find(hash);
  Bucket bucket = known == nullptr ? Bucket{.hash = hash, .rows = {}} : *known;
  bucket.rows.emplace_back(subject, row);
  buckets_.put(hash, std::move(bucket));
}

void RevokedSubjects::remove(const std::string& subject) {
  const std::uint64_t hash = xxh3(subject);
  Bucket bucket = *buckets_.find(hash);
  std::erase_if(bucket.rows, [&subject](const auto& each) { return each.first == subject; });
  bucket.rows.empty() ? buckets_.erase(hash) : buckets_.put(hash, std::move(bucket));
}

void RevocationIndex::add(const std::string& subject, const Revocation& row) {
  subjects.add(subject, row);
  by_end.emplace(row.until_ms, subject);
}

void RevocationIndex::remove(const std::string& subject, const Revocation& row) {
  subjects.remove(subject);
  by_end.erase({row.until_ms, subject});
}

bool has_ended_revocation(const Revocations& table, std::uint64_t now_ms) {
  return !table.index().by_end.empty() && table.index().by_end.begin()->first <= now_ms;
}

void remove_ended_revocations(Revocations& table, std::uint64_t now_ms) {
  for (std::size_t left = kEndedRemovedAtOnce; left > 0 && has_ended_revocation(table, now_ms); --left) {
    table.erase(std::string(table.index().by_end.begin()->second));
  }
}

wire::Outcome change_revocations(Revocations& table, const wire::TokenChange& asked, std::uint64_t trusted_ms) {
  if (table.rows().size() >= wire::kRevocationsMax) {
    remove_ended_revocations(table, std::min(asked.asked_ms, trusted_ms));
  }
  const Revocation* const known = table.find(asked.subject);
  const bool is_in_force = known != nullptr && known->until_ms > asked.asked_ms;
  if (asked.action == wire::TokenAction::lift) {
    table.erase(asked.subject);
    if (is_in_force) { return wire::TokenChanged{.what = wire::TokenWhat::removed}; }
    return wire::refusal(wire::RefusalKind::no_token, "this subject is not revoked");
  }
  if (known == nullptr && table.rows().size() >= wire::kRevocationsMax) {
    return wire::refusal(wire::RefusalKind::quota, "there are " + std::to_string(wire::kRevocationsMax) +
                                                       " revocations; lift some, or replace the signing key");
  }
  Revocation row = is_in_force ? *known : Revocation{};
  row.issued_to_ms = std::max(row.issued_to_ms, asked.asked_ms);
  row.until_ms = std::max(row.until_ms, asked.expires_ms);
  if (asked.action == wire::TokenAction::ban) { row.banned_until_ms = std::max(row.banned_until_ms, asked.expires_ms); }
  table.put(asked.subject, row);
  return wire::TokenChanged{.what = is_in_force ? wire::TokenWhat::unchanged : wire::TokenWhat::created};
}

}  // namespace weir::broker
