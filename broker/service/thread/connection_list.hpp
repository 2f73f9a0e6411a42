// Lists and closes the connections of all net threads of this node. Called on one of them. Each thread looks at a few
// of its connections in a turn, so that its clients hardly wait.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/service/thread/net_thread.hpp"

namespace weir::broker {

enum class ConnectionOrder : std::uint8_t { id = 1, events, events_in, events_out, bytes, bytes_in, bytes_out, behind };

/// Where a connection stands in a list: the heaviest first, then by id.
struct ConnectionRank {
  std::uint64_t weight = 0;
  std::string id;

  [[nodiscard]] bool operator<(const ConnectionRank& other) const {
    return weight != other.weight ? weight > other.weight : id < other.id;
  }
};

struct ConnectionQuery {
  std::string node;  ///< this one's name
  std::optional<std::string> principal = {};
  std::optional<std::string> topic = {};
  ConnectionOrder order = ConnectionOrder::id;
  std::optional<ConnectionRank> after = {};
  std::size_t count_max = 100;
};

struct ConnectionPage {
  std::vector<std::pair<ConnectionRank, ConnectionInfo>> rows;  ///< in order
  std::uint64_t total = 0;                                      ///< that pass the filters, on any page
  std::uint64_t overhead = 0;  ///< those of them that weir itself has opened, and that carry no events
};

/// The sum over its subscriptions.
[[nodiscard]] std::uint64_t events_behind(const ConnectionInfo& connection);

boost::asio::awaitable<ConnectionPage> list_connections(std::shared_ptr<NetThread> thread, ConnectionQuery query);
/// False: there is no such connection.
boost::asio::awaitable<bool> close_connection(std::shared_ptr<NetThread> thread, std::uint64_t number);

}  // namespace weir::broker
