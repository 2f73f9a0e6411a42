#pragma once

#include <string>
#include <string_view>
#include <vector>

/// What `cluster status` and `doctor` need to tell members from nodes of other clusters.
namespace weir::cli {

/// From one node's GET /v1/cluster.
struct Standing {
  std::string cluster_id = {};      ///< empty: the node is empty
  std::string writes_refused = {};  ///< why; empty: they are not
  std::vector<std::string> cluster_warnings = {};
  std::vector<std::string> setting_warnings = {};
  std::string durability = {};  ///< what an acknowledgement promises
  std::vector<std::string> durability_warnings = {};
};

[[nodiscard]] Standing read_standing(std::string_view cluster_json);

/// Why `node` does not count as a member of the cluster that `asked` belongs to, without its name. Empty if it does.
[[nodiscard]] std::string why_foreign(const Standing& node, const Standing& asked);

}  // namespace weir::cli
