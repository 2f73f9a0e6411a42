// The objects of packs that were found missing or wrong. Each is read again as a whole, with growing pauses, until it
// is good, replaced or no longer needed (docs/design/packs.md#wrong-bytes).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/core/history/objects/bucket_health.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/tasks/backoff.hpp"
#include "broker/core/tasks/scope.hpp"

namespace weir::broker {

/// Whether the pack's object can be read. It is that of `stored` if that is given, or the one that the file names.
[[nodiscard]] BucketResult<void> check_object_of(storage::ObjectStore& bucket, const BuiltPack& pack,
                                                 const std::optional<wire::PackCopy>& stored);

class BadObjects {
 public:
  BadObjects(const LocalState& state, const BucketHealth& health, Disk& disk, const Clock& clock, Life& life)
      : state_(state), health_(health), disk_(disk), clock_(clock), life_(life) {}

  void suspect(std::uint64_t pack, const std::string& key, const std::string& why);
  /// Call this with every tick. Returns the copies that were found bad since the last call, without their sizes.
  [[nodiscard]] std::vector<wire::CopyMessage> poll();

  [[nodiscard]] bool is_suspected(std::uint64_t pack) const { return suspects_.contains(pack); }
  [[nodiscard]] std::set<std::uint64_t> suspected() const;
  /// Also when it was read as a whole.
  [[nodiscard]] bool is_bad(std::uint64_t pack, const std::string& key) const;
  /// It has failed a moment ago, so a request now would be wasted.
  [[nodiscard]] bool has_just_failed(std::uint64_t pack, const std::string& key) const;
  /// The first few of those that are bad.
  [[nodiscard]] std::vector<std::uint64_t> packs() const;

 private:
  struct Suspect {
    std::string key;
    std::uint64_t failed_us = 0;
    Backoff checks{Backoff::Limits{.longest_us = 60'000'000}};  ///< that have found it bad
    Backoff retries = {};                                       ///< of checks that the bucket has not served
  };

  /// Empty unless the table has this key for the pack.
  [[nodiscard]] std::optional<wire::PackCopy> recorded_copy(std::uint64_t pack, const std::string& key) const;
  /// Requires that the pack is on the shelf, or that the copy is recorded.
  void check(std::uint64_t pack, const std::string& key);
  void checked(std::uint64_t pack, const std::string& key, const BucketResult<void>& result);

  const LocalState& state_;
  const BucketHealth& health_;
  Disk& disk_;
  const Clock& clock_;
  Life& life_;
  std::map<std::uint64_t, Suspect> suspects_;  ///< by the number of the pack
  std::uint64_t looked_at_ = 0;                ///< they take turns
  bool is_checking_ = false;
  std::vector<wire::CopyMessage> found_;
  Scope scope_;
};

}  // namespace weir::broker
