// Where the content of a pack comes from, and what is tried next if the bucket does not give it. Pure: no thread rule.
#pragma once

#include <array>
#include <cstdint>

namespace weir::broker {

enum class DraftSource : std::uint8_t {
  inputs = 1,          ///< the log and the packs on the shelf; evicted ones are fetched
  inputs_or_copy = 2,  ///< the same, but the pack's own copy if inputs are evicted or the disk is filling up
  skipped_merges = 3,  ///< merges that this node has skipped, whose objects have replaced those of the inputs
};

/// What the bucket has for one pack.
struct BucketOffer {
  enum class Copy : std::uint8_t { none = 1, own = 2, inherited = 3 };  ///< inherited: under another cluster's prefix
  Copy copy = Copy::none;
  /// It is up, and its objects are of this history. Those of another one may have the same numbers.
  bool is_searchable = false;
};

/// `failures`: how often in a row the bucket has failed this job. The copy and the objects of the inputs may each be
/// gone, so the attempts alternate. A search lists all packs, so only one attempt in four makes one.
[[nodiscard]] constexpr DraftSource draft_source(BucketOffer offer, unsigned failures) {
  using enum BucketOffer::Copy;
  struct Attempt {
    BucketOffer::Copy trusted;
    bool searches;
  };
  constexpr std::array<Attempt, 4> kAttempts{{{own, false}, {inherited, false}, {own, false}, {inherited, true}}};
  const Attempt attempt = kAttempts[failures % kAttempts.size()];
  if (offer.copy == attempt.trusted) { return DraftSource::inputs_or_copy; }
  return attempt.searches && offer.is_searchable ? DraftSource::skipped_merges : DraftSource::inputs;
}

}  // namespace weir::broker
