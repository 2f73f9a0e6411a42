// The links between the nodes of `weir dev --playground`. Every connection that one member opens to another leads
// through here, so that it can be cut and delayed. A member sends only on connections that it has opened itself, so
// each direction is a link of its own. Runs on the thread of its io_context, and outlives its last run.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <compare>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace weir::cli {

/// From the member that sends to the one that receives.
struct LinkName {
  std::string from;
  std::string to;
  auto operator<=>(const LinkName&) const = default;
};

struct LinkFault {
  /// Nothing arrives, and nobody is told. What is on its way arrives once the link is healed, unless that takes longer
  /// than members wait.
  bool is_cut = false;
  std::chrono::milliseconds delay{0};
  bool operator==(const LinkFault&) const = default;
};

struct LinkedNode {
  std::string name;
  std::uint16_t called_at = 0;   ///< the port at which others call it: one of this process
  std::uint16_t listens_at = 0;  ///< its own
};

class PlaygroundLinks {
 public:
  /// Returns the node that has called `called_port` from `callers_port`, both on 127.0.0.1; empty if none has, as far
  /// as is known yet.
  using FindCaller = std::function<std::string(std::uint16_t callers_port, std::uint16_t called_port)>;

  PlaygroundLinks(boost::asio::io_context& io, const std::vector<LinkedNode>& nodes, FindCaller find_caller);
  ~PlaygroundLinks();
  PlaygroundLinks(const PlaygroundLinks&) = delete;
  PlaygroundLinks& operator=(const PlaygroundLinks&) = delete;

  /// Begins to accept connections. The error names the port that is taken.
  [[nodiscard]] std::expected<void, std::string> listen();

  /// All links, by name.
  [[nodiscard]] std::map<LinkName, LinkFault> faults() const;
  /// Requires that there is such a link.
  void set(const LinkName& link, LinkFault fault);
  void heal_all();

 private:
  struct Door;
  struct Link;

  void accept(Door& door);
  void admit(const Door& door, const std::shared_ptr<boost::asio::ip::tcp::socket>& caller, int asks_left);

  boost::asio::io_context& io_;
  FindCaller find_caller_;
  std::vector<std::unique_ptr<Door>> doors_;
  std::map<LinkName, std::unique_ptr<Link>> links_;
};

}  // namespace weir::cli
