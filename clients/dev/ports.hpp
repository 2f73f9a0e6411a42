#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

namespace weir::cli {

struct NodePorts {
  std::uint16_t http = 0;
  std::uint16_t raft = 0;
  std::uint16_t kafka = 0;  ///< 0: none was asked for
};

/// Chooses two ports of 127.0.0.1 for each node: `http`, `http` + 2, … and `raft`, `raft` + 2, …, or free ones if the
/// first is 0. With `kafka`, it adds a third: `kafka`, `kafka` + 1, … An error names the port that is taken.
/// They stay reserved until this process ends: its nodes can listen on them, and nobody who asks for any port gets one.
[[nodiscard]] std::expected<std::vector<NodePorts>, std::string> choose_ports(
    unsigned nodes, std::uint16_t http, std::uint16_t raft, std::optional<std::uint16_t> kafka = std::nullopt);

}  // namespace weir::cli
