// Where a bench sends its load: to the leader, whoever that is, or to the proxy that the user has named. One thread at
// a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <optional>
#include <string>
#include <vector>

#include "bench/options.hpp"
#include "clients/cpp/client.hpp"
#include "clients/cpp/views.hpp"

namespace weir::bench {

/// The error for a cluster that has responded, but does not serve now.
[[nodiscard]] client::Error unavailable(std::string text);

/// Asks the servers of `options` for the members. Blocks.
[[nodiscard]] client::Result<Targets> find_targets(client::ClientOptions options);

/// Follows the leader during a run. It asks on a thread of its own, so that this does not hold up what is measured.
class LeaderWatch {
 public:
  /// How often to ask: it is work for the cluster, but while connections are down or silent, it lengthens the pause.
  static constexpr std::chrono::milliseconds kRarely{1000};
  static constexpr std::chrono::milliseconds kOften{50};

  explicit LeaderWatch(const Targets& targets);

  /// Takes the last response, and asks again if that was `every` ago. Returns whether server() has changed.
  [[nodiscard]] bool poll(client::Clock::time_point now, std::chrono::milliseconds every);

  [[nodiscard]] const client::Endpoint& server() const { return server_; }
  [[nodiscard]] const std::string& leader() const { return leader_; }
  [[nodiscard]] std::uint64_t changes() const { return changes_; }

 private:
  [[nodiscard]] bool follow(const client::ClusterView& cluster);

  bool is_direct_;
  client::Endpoint server_;
  std::string leader_;
  std::uint64_t term_ = 0;
  std::uint64_t changes_ = 0;
  std::vector<client::HttpConnection> sources_;  // the first is asked, until it fails or knows no leader
  client::Clock::time_point asked_at_;
  std::future<std::optional<client::ClusterView>> response_;  // last, as its thread uses sources_
};

}  // namespace weir::bench
