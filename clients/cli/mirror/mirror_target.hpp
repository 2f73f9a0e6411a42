// The cluster that a mirror writes to. Each atomic batch ends with a checkpoint, an event in the mirror's own topic,
// and expects that topic's next offset. So events and progress are stored together, and a retry or a second mirror
// stores nothing. One thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "clients/cpp/client.hpp"

namespace weir::cli {

/// Followed by a mirror's name, this is the topic of its checkpoints.
inline constexpr std::string_view kCheckpointPrefix = "weir/mirrors/";

enum class MirrorRole : std::uint8_t { plain = 1, standby = 2, promoted = 3 };

struct MirrorCheckpoint {
  std::string pattern = {};
  std::string cursor = {};   ///< of the source: everything up to here is copied; empty: nothing yet
  std::uint64_t copied = 0;  ///< events, since the mirror's first start
  std::string writer = {};   ///< a random name of the process that wrote it
  MirrorRole role = MirrorRole::plain;
  /// The target may have had the source's events up to this position before the mirror's first start.
  std::uint64_t overlap_to = 0;
};

/// Keeps the defaults of a pattern from expiring one of a mirror's own topics. A refusal, as for a token without the
/// right, is no error.
[[nodiscard]] client::Result<void> exempt_from_expiry(client::Client& target, std::string_view topic);

class MirrorTarget {
 public:
  MirrorTarget(client::ClientOptions options, std::string_view name);

  /// Reads the last checkpoint, linearizably. Changes nothing in the cluster.
  [[nodiscard]] client::Result<void> load();
  /// Fails if the last checkpoint, read anew, is that of a promotion. Leaves checkpoint() as it is.
  [[nodiscard]] client::Result<void> refuse_if_promoted();
  [[nodiscard]] client::Error refusal_of_promoted() const;
  /// Stores the events, which are JSON objects or lists of them without brackets, and `next`. Returns how many of them
  /// were duplicates. Refused with "expectation-failed" if checkpoint() is not the last one. Requires load().
  [[nodiscard]] client::Result<std::uint64_t> store(std::span<const std::string_view> events, MirrorCheckpoint next);

  /// The last one that was loaded or stored; nothing for a new mirror.
  [[nodiscard]] const std::optional<MirrorCheckpoint>& checkpoint() const { return checkpoint_; }
  /// The source's position in that one; 0 if there is none.
  [[nodiscard]] std::uint64_t copied_position() const;
  [[nodiscard]] const std::string& epoch() const { return epoch_; }
  [[nodiscard]] const std::string& topic() const { return topic_; }
  [[nodiscard]] client::Client& client() { return client_; }

 private:
  [[nodiscard]] client::Result<void> create_topic();
  [[nodiscard]] client::Error cause_of(client::Error refusal);
  /// Sends a standby's batch as a copy, unless the token does not allow that.
  [[nodiscard]] client::Result<client::HttpResponse> send(std::string body, const MirrorCheckpoint& next);

  client::Client client_;
  std::string topic_;
  std::string epoch_;
  std::optional<MirrorCheckpoint> checkpoint_;
  std::optional<std::uint64_t> next_offset_;  // of topic_; nothing until it is known to exist
  std::optional<client::Deadline> without_copies_until_;
};

}  // namespace weir::cli
