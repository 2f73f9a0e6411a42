// How a standby holds the source's delayed events: as the state of a compacted topic at the target, where nothing
// delivers them (docs/design/groups.md#standbys). Changes are elements of a batch, separated by commas, so that they
// are stored atomically with a checkpoint. The thread rule is that of the Client.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "clients/cpp/client.hpp"

namespace weir::cli {

/// In the order of delivery.
struct HeldKey {
  std::uint64_t due_ms = 0;
  std::uint64_t number = 0;       ///< the position at which the source has scheduled it
  std::uint64_t fingerprint = 0;  ///< fingerprint_of its event
  friend auto operator<=>(const HeldKey&, const HeldKey&) = default;
};

/// Equal for a waiting event and its delivery, both as JSON: a hash of the id or, without one, of the content.
[[nodiscard]] std::uint64_t fingerprint_of(std::string_view event);
[[nodiscard]] bool has_event_id(std::string_view event);

class HeldTopic {
 public:
  /// The size of each event's JSON.
  using Sizes = std::map<HeldKey, std::size_t>;

  /// `checkpoints`: the topic of the mirror's checkpoints.
  explicit HeldTopic(const std::string& checkpoints) : name_(checkpoints + "/held") {}

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] client::Result<void> create(client::Client& target) const;

  [[nodiscard]] std::string holding(const HeldKey& key, std::string_view event) const;
  /// `size`: of the event's JSON.
  [[nodiscard]] std::string dropping(const HeldKey& key, std::size_t size) const;

  /// What is held now, by a linearizable read.
  [[nodiscard]] client::Result<Sizes> load(client::Client& target) const;
  /// Calls `visit` for each change that the topic has retained, oldest first. An empty event was dropped.
  [[nodiscard]] client::Result<void> read(client::Client& target,
                                          const std::function<void(const HeldKey&, std::string)>& visit) const;

 private:
  std::string name_;
};

}  // namespace weir::cli
