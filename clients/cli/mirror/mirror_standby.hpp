// What a mirror does besides with --standby: it copies settings, and keeps the events that the target holds equal to
// those that wait at the source (docs/design/groups.md#standbys). It returns changes as steps, and assumes that they
// are stored; if they are not, forget() makes it read the target again. One thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "clients/cli/mirror/mirror_feed.hpp"
#include "clients/cli/mirror/mirror_held.hpp"
#include "clients/cli/mirror/mirror_removals.hpp"
#include "clients/cli/mirror/mirror_source.hpp"
#include "clients/cli/mirror/mirror_target.hpp"

namespace weir::cli {

class MirrorStandby {
 public:
  using Steps = std::vector<MirrorBatch::Step>;
  struct Round {
    Steps steps;
    /// The target is then up to date with the moment of the first call since the last such round.
    bool is_last = false;
  };

  /// Both clusters outlive it.
  MirrorStandby(client::Client& source, MirrorTarget& target, const MirrorRules& rules);

  /// Reads a page of the source's feed, and copies the settings that it names. It may be called again after an error,
  /// which names its cluster.
  [[nodiscard]] client::Result<Round> follow();
  /// Call follow() between reading a batch and this. Ends the batch at a gap that may have had a tombstone.
  void prepare(MirrorBatch& batch);
  /// The source's events up to this position are copied. Drops what had ended by then without a delivery among them.
  [[nodiscard]] Steps settle(std::uint64_t position);
  /// See MirrorRemovals::make_way.
  [[nodiscard]] client::Result<bool> make_way(MirrorBatch::Step& step, const client::Error& refusal);
  void forget();

  /// Of the source, when it was last followed.
  [[nodiscard]] std::uint64_t position() const { return position_; }
  [[nodiscard]] std::size_t held() const { return rows_.size(); }

 private:
  enum class State : std::uint8_t {
    waiting = 1,
    unconfirmed = 2,  ///< the source lists its events anew, and has not named this one yet
    ended = 3,        ///< after its time, so its delivery may be among the events that are still to be copied
  };
  struct Row {
    std::size_t size = 0;
    State state = State::waiting;
  };
  using Rows = std::map<HeldKey, Row>;

  [[nodiscard]] client::Result<void> load();
  [[nodiscard]] client::Result<void> copy_settings_of(const FeedPage& page);
  /// If the step's event is the delivery of a held one, the step drops that.
  void match(MirrorBatch::Step& step);
  void add(const HeldKey& key, Row row);
  void hold(const FeedPage::Delayed& waiting, Steps& steps);
  void end(Rows::iterator row, const FeedPage& page, Steps& steps);
  [[nodiscard]] std::string drop(Rows::iterator row);

  client::Client& source_;
  MirrorTarget& target_;
  HeldTopic topic_;
  std::string pattern_;
  bool copies_removals_;
  MirrorRemovals removals_;
  bool is_loaded_ = false;
  std::string after_;  // in the feed
  std::uint64_t position_ = 0;
  std::uint64_t tombstones_to_ = 0;
  std::optional<std::uint64_t> goal_;  // the position up to which the current rounds must list
  bool is_listing_anew_ = false;
  Rows rows_;
  std::set<std::pair<std::uint64_t, HeldKey>> by_fingerprint_;
  std::deque<std::pair<std::uint64_t, HeldKey>> ended_;  // by the position by which they had ended
};

}  // namespace weir::cli
