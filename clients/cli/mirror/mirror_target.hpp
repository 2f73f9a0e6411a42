// The cluster that a mirror writes to. Each atomic batch ends with a checkpoint, an event in the mirror's own topic,
// and expects that topic's next offset. So events and progress are stored together, and a retry or a second mirror
// stores nothing. One thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cli/mirror/mirror_checkpoint.hpp"
#include "clients/cpp/client.hpp"

namespace weir::cli {

/// Followed by a mirror's name, this is the topic of its checkpoints.
inline constexpr std::string_view kCheckpointPrefix = "weir/mirrors/";

/// What the target reports of an id that it knows (docs/api/cluster.md#storing-copies).
struct KnownId {
  enum class Event : std::uint8_t { stored = 1, gone = 2, outlived = 3, repeated = 4 };

  std::uint64_t index = 0;  ///< in the batch
  Event event = Event::gone;
  /// Of the original. One that is gone has only a position.
  std::uint64_t position = 0;
  std::string created = {};
  std::string route = {};
};

/// What the target does about known ids. A standby's batches have terms of their own.
enum class IfKnown : std::uint8_t { skip = 1, report = 2, store = 3 };

struct StoredBatch {
  std::uint64_t duplicates = 0;
  std::vector<KnownId> known = {};  ///< if there are any, nothing was stored
};

/// Keeps the defaults of a pattern from expiring one of a mirror's own topics. A refusal, as for a token without the
/// right, is no error.
[[nodiscard]] client::Result<void> exempt_from_expiry(client::Client& target, std::string_view topic);

class MirrorTarget {
 public:
  MirrorTarget(client::ClientOptions options, std::string_view name);

  /// Reads the last checkpoint, linearizably. Changes nothing in the cluster.
  [[nodiscard]] client::Result<void> load();
  /// The first load(). If that finds no checkpoint, it asks the given servers that are no members of that cluster, and
  /// moves to the one that has it. Fails if one does not respond: a mirror must not begin anew in another cluster.
  [[nodiscard]] client::Result<void> open();
  /// Fails if the last checkpoint, read anew, is that of a promotion, or is gone, as in another cluster at the same
  /// address. Leaves checkpoint() as it is.
  [[nodiscard]] client::Result<void> refuse_if_promoted();
  [[nodiscard]] client::Error refusal_of_promoted() const;
  [[nodiscard]] client::Error refusal_of_lost_checkpoints() const;
  /// Adds advice to the source's refusal of checkpoint(). Other errors stay as they are.
  [[nodiscard]] client::Error explained_stop(client::Error error) const;
  [[nodiscard]] std::string how_to_reset() const;
  /// Stores the events, which are JSON objects or lists of them without brackets, and `next`.
  /// Refused with "expectation-failed" if checkpoint() is not the last one. Requires load().
  [[nodiscard]] client::Result<StoredBatch> store(std::span<const std::string_view> events, MirrorCheckpoint next,
                                                  IfKnown if_known = IfKnown::skip);

  /// The last one that was loaded or stored; nothing for a new mirror.
  [[nodiscard]] const std::optional<MirrorCheckpoint>& checkpoint() const { return checkpoint_; }
  /// The source's position in that one; 0 if there is none.
  [[nodiscard]] std::uint64_t copied_position() const;
  /// Of the target's log, as of a load() that found no checkpoint.
  [[nodiscard]] std::uint64_t end_position() const { return end_position_; }
  /// The `from` of a read that begins behind this position.
  [[nodiscard]] std::string after(std::uint64_t position) const {
    return "after:" + epoch_ + '.' + std::to_string(position);
  }
  [[nodiscard]] const std::string& epoch() const { return epoch_; }
  [[nodiscard]] const std::string& topic() const { return topic_; }
  [[nodiscard]] client::Client& client() { return client_; }

 private:
  [[nodiscard]] client::Result<void> create_topic();
  [[nodiscard]] client::Error cause_of(client::Error refusal);
  /// Fails with "expectation-failed" if checkpoint() is not the last one.
  [[nodiscard]] client::Result<void> check_is_current();
  /// Sends a standby's batch as a copy, unless the token does not allow that.
  [[nodiscard]] client::Result<client::HttpResponse> send(std::string body, const MirrorCheckpoint& next,
                                                          IfKnown if_known);

  client::Client client_;
  std::string topic_;
  std::string epoch_;
  std::uint64_t end_position_ = 0;
  std::optional<MirrorCheckpoint> checkpoint_;
  std::optional<std::uint64_t> next_offset_;  // of topic_; nothing until it is known to exist
  std::optional<client::Deadline> without_copies_until_;
};

}  // namespace weir::cli
