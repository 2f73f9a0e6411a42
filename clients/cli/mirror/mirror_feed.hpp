// A page of a cluster's feed for standbys (docs/api/cluster.md). The thread rule is that of the Client.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/client.hpp"

namespace weir::cli {

struct FeedPage {
  struct Delayed {
    std::uint64_t due_ms = 0;
    std::uint64_t number = 0;
    std::string event;  ///< an element of a batch; empty for one that has ended
  };

  bool is_reset = false;
  bool up_to_date = false;
  std::uint64_t position = 0;
  std::uint64_t time_ms = 0;
  std::uint64_t listed_to = 0;
  std::uint64_t tombstones_to = 0;
  std::string next_after;
  std::vector<std::string> changed;
  std::vector<Delayed> ended;
  std::vector<Delayed> waiting;
};

/// `after`: FeedPage::next_after, or empty.
[[nodiscard]] client::Result<FeedPage> read_feed(client::Client& broker, std::string_view pattern,
                                                 std::string_view after);

}  // namespace weir::cli
