#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/endpoint.hpp"

namespace weir::client {

/// The brokers that a client may talk to: those it was given, then those it learned from them, and the id of their
/// cluster. A plain value without sockets; one thread at a time.
class Members {
 public:
  /// More members than a cluster can have. Members that an answer lists beyond this are ignored.
  static constexpr std::size_t kMembersMax = 64;

  /// `given` must not be empty.
  explicit Members(std::vector<Endpoint> given);

  /// The member to ask next.
  [[nodiscard]] const Endpoint& current() const { return all_[current_]; }
  /// Those given, then those learned.
  [[nodiscard]] const std::vector<Endpoint>& all() const { return all_; }
  /// Whether it is one of all().
  [[nodiscard]] bool has(const Endpoint& endpoint) const;

  /// Brokers do not know the path under which a proxy serves them. So an address that one of them named gets the path
  /// of a given server with the same scheme, host and port. The result keeps its scheme as the server of another
  /// client.
  [[nodiscard]] Endpoint with_given_path(Endpoint named) const;
  /// Whether an address that a broker named may be used. If a server that was given is reached over TLS, only others
  /// that are: what is meant for it, such as a token, must not be readable on the way to another.
  [[nodiscard]] bool accepts(const Endpoint& endpoint) const;
  /// Says which members of the cluster are not used for that reason; empty if there are none.
  [[nodiscard]] std::string left_out() const;

  /// Replaces the members learned before; the current one stays current.
  void learn(const std::vector<Endpoint>& cluster);

  /// The cluster that the client keeps to; empty until a member has named it.
  [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }
  /// Takes the id that a server reports, which is empty while it has no cluster. Returns false for another cluster's.
  [[nodiscard]] bool recognize(std::string_view cluster_id);
  /// Another cluster has responded. Returns since when only others have; nothing if this one was the first.
  std::optional<std::chrono::steady_clock::time_point> note_other_cluster();
  /// The next cluster that responds becomes the client's.
  void forget_cluster() { cluster_id_.clear(); }

  enum class Why : std::uint8_t { failed = 1, certificate_refused = 2 };
  /// Called when the current member failed: makes the next in the list current.
  void move_on(Why why = Why::failed);
  /// Whether the certificates of all members were refused, one after the other. Trying again would change nothing.
  [[nodiscard]] bool all_refused() const { return refused_ >= all_.size(); }

  /// Makes the member that a broker named the current one, if it is accepted.
  void prefer(const Endpoint& endpoint);

 private:
  std::vector<Endpoint> given_;
  std::vector<Endpoint> all_;    // given_ first; no two equal; never empty
  std::size_t current_ = 0;      // < all_.size()
  std::vector<Endpoint> plain_;  // learned and not accepted; at most kMembersMax
  std::size_t refused_ = 0;      // certificates in a row
  std::string cluster_id_;
  std::optional<std::chrono::steady_clock::time_point> only_others_since_;
};

}  // namespace weir::client
