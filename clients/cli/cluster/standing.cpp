#include "clients/cli/cluster/standing.hpp"

#include "clients/cpp/json_fields.hpp"

namespace weir::cli {
namespace {

std::vector<std::string> warnings_in(const boost::json::object& status, std::string_view name) {
  std::vector<std::string> texts;
  const auto* list = client::json_at(status, name);
  if (list == nullptr || !list->is_array()) { return texts; }
  for (const auto& one : list->get_array()) {
    if (one.is_string()) { texts.emplace_back(one.get_string().data(), one.get_string().size()); }
  }
  return texts;
}

}  // namespace

Standing read_standing(std::string_view cluster_json) {
  const auto status = client::json_object(cluster_json);
  if (!status) { return {}; }
  return {.cluster_id = client::text_or(*status, "cluster_id"),
          .writes_refused = client::text_or(*status, "writes_refused"),
          .cluster_warnings = warnings_in(*status, "cluster_warnings"),
          .setting_warnings = warnings_in(*status, "setting_warnings"),
          .durability = client::text_or(*status, "durability"),
          .durability_warnings = warnings_in(*status, "durability_warnings")};
}

std::string why_foreign(const Standing& node, const Standing& asked) {
  if (node.cluster_id.empty() || asked.cluster_id.empty() || node.cluster_id == asked.cluster_id) { return {}; }
  return "is missing from cluster " + asked.cluster_id + ": the node at its address belongs to another cluster, " +
         node.cluster_id + "; if they should be one, back up one of the two and add its nodes empty";
}

}  // namespace weir::cli
