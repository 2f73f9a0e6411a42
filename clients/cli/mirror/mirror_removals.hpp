// What a standby does about topics that its source has removed, or whose names it has used again
// (docs/guides/mirror.md#topics-and-keys-that-end). Errors name their cluster. One thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "clients/cli/mirror/mirror_feed.hpp"
#include "clients/cli/mirror/mirror_source.hpp"
#include "clients/cli/mirror/mirror_target.hpp"

namespace weir::cli {

class MirrorRemovals {
 public:
  /// Both clusters outlive it.
  MirrorRemovals(client::Client& source, MirrorTarget& target) : source_(source), target_(target) {}

  /// Removes the topics at the target that the source has removed up to this page. It may be repeated, as it spares a
  /// topic while the source has an event of it that was copied.
  [[nodiscard]] client::Result<void> follow(const FeedPage& page, std::string_view pattern);
  /// Leaves the step's event out if it was read before such a removal.
  void filter(MirrorBatch::Step& step) const;
  /// The source's events up to this position are copied.
  void pass(std::uint64_t position);

  /// The target has refused the step's event for the state of its topic. Changes that topic or the step. False: the
  /// source is not the cause.
  [[nodiscard]] client::Result<bool> make_way(MirrorBatch::Step& step, const client::Error& refusal);

 private:
  [[nodiscard]] client::Result<void> follow(const std::string& topic, const FeedPage& page);
  /// Empty if the source has no event of the topic.
  [[nodiscard]] client::Result<std::optional<std::uint64_t>> oldest_position(const std::string& topic);
  [[nodiscard]] client::Result<void> remove(const std::string& topic);

  client::Client& source_;
  MirrorTarget& target_;
  std::map<std::string, std::uint64_t, std::less<>> removed_to_;  // positions that the copy has yet to pass, by topic
};

}  // namespace weir::cli
