// Users whose signed tokens are refused for a while (docs/api/access.md#revocations).
// Runs on the core strand, except for RevokedSubjects: a copy costs nothing, never changes, and suits any thread.
// Deterministic: the only clock is that in a change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/state/saving/indexed_table.hpp"
#include "values/shared_map.hpp"
#include "wire/outcome.hpp"
#include "wire/token.hpp"

namespace weir::broker {

/// Times are in ms since 1970, as in a JWT.
struct Revocation {
  std::uint64_t issued_to_ms = 0;
  std::uint64_t until_ms = 0;
  std::uint64_t banned_until_ms = 0;  ///< until then, later tokens are refused too

  /// `issued_ms` is 0 for a token that does not say.
  [[nodiscard]] bool refuses(std::uint64_t issued_ms, std::uint64_t now_ms) const {
    return now_ms < banned_until_ms || (now_ms < until_ms && issued_ms <= issued_to_ms);
  }
  void compared(ImageWriter& image, const std::string& subject) const;
  void save(ImageWriter& image, const std::string& subject) const;
  std::string restore(ImageReader& image);
};

class RevokedSubjects {
 public:
  /// The subjects that have this hash.
  struct Bucket {
    std::uint64_t hash = 0;
    std::vector<std::pair<std::string, Revocation>> rows;
  };

  /// Null if there is none. One that has ended may still be found.
  [[nodiscard]] const Revocation* find(std::string_view subject) const;
  [[nodiscard]] const values::SharedMap<Bucket>& buckets() const { return buckets_; }
  void add(const std::string& subject, const Revocation& row);
  void remove(const std::string& subject);

 private:
  values::SharedMap<Bucket> buckets_;
};

struct RevocationIndex {
  RevokedSubjects subjects;
  std::set<std::pair<std::uint64_t, std::string>> by_end;

  void add(const std::string& subject, const Revocation& row);
  void remove(const std::string& subject, const Revocation& row);
};
using Revocations = IndexedTable<std::string, Revocation, RevocationIndex>;

[[nodiscard]] bool has_ended_revocation(const Revocations& table, std::uint64_t now_ms);
/// A few of them, those that ended first.
void remove_ended_revocations(Revocations& table, std::uint64_t now_ms);
/// Requires TokenChange::is_revocation(). A second revocation of a subject never weakens the first. In a full table,
/// those make room that have ended by the time of the change, and by `trusted_ms`.
wire::Outcome change_revocations(Revocations& table, const wire::TokenChange& asked,
                                 std::uint64_t trusted_ms = UINT64_MAX);

}  // namespace weir::broker
