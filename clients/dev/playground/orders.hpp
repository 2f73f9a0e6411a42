// What the console's pages ask of the playground, as JSON and as values (docs/playground.md). Pure: no thread rule.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "clients/dev/playground/links.hpp"

namespace weir::cli {

struct NodeOrder {
  enum class What : std::uint8_t { stop = 1, start = 2, freeze = 3, thaw = 4 };
  What what = What::stop;
  std::string node;
};

/// Sets the node's clock ahead of the right time, or behind it if `ahead` is negative.
struct ClockOrder {
  std::string node;
  std::chrono::milliseconds ahead{0};
};

struct LinkOrder {
  enum class What : std::uint8_t { cut = 1, heal = 2, delay = 3 };
  What what = What::cut;
  std::vector<LinkName> links;
  std::chrono::milliseconds delay{0};

  /// Healing ends the delay too. A link can be cut and late.
  [[nodiscard]] LinkFault applied_to(LinkFault fault) const;
};

/// Everything runs, every link works, and every clock is right.
struct MendOrder {};

/// Has one node, and no other, take an event. The answer may be that it could not.
struct PublishOrder {
  std::string node;
  std::string topic;
  std::string id;
  std::string data;
};

/// Shows what is in a node's log from this index on.
struct LogOrder {
  std::string node;
  std::uint64_t from = 0;
};

using Order = std::variant<NodeOrder, ClockOrder, LinkOrder, MendOrder, PublishOrder, LogOrder>;

/// The error repeats what is wrong, and says what would be right.
[[nodiscard]] std::expected<Order, std::string> parse_order(std::string_view json,
                                                            const std::vector<std::string>& nodes);

}  // namespace weir::cli
