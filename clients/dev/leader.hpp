#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "clients/cli/base/discovery.hpp"
#include "clients/cpp/error.hpp"
#include "clients/cpp/trust.hpp"

namespace weir::cli {

/// With what the nodes of a `weir dev` are asked.
struct DevAccess {
  std::string token;  ///< empty: none is shown
  client::Trust trust;
};

/// What `dev` was started with. `token_flag`, the value of --token-file, names another token if it is not empty.
[[nodiscard]] client::Result<DevAccess> access_to(const DevFile& dev, const std::string& token_flag);

struct Leadership {
  std::string node;  ///< empty: no node claims to lead
  std::uint64_t term = 0;
  std::size_t answering = 0;  ///< nodes that answered at all
  bool needs_token = false;   ///< a node knows no such token as was shown
  std::string answers;        ///< for people: what each node answered, or why it did not; one line each

  [[nodiscard]] bool known() const { return !node.empty(); }
};

/// Asks every node once, and waits for each a fraction of a second at most. The leader is the node
/// that claims to lead; if several do, the one with the highest term.
[[nodiscard]] Leadership look_for_leader(const std::vector<DevNode>& nodes, const DevAccess& access);

}  // namespace weir::cli
