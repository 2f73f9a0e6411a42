#pragma once

#include <optional>
#include <string>
#include <vector>

#include "clients/cli/cluster/standing.hpp"
#include "clients/cli/doctor/doctor_report.hpp"
#include "clients/cpp/client.hpp"
#include "clients/cpp/views.hpp"

/// The part of `weir doctor` that examines the members of a cluster, by what their /metrics say.
namespace weir::cli {

/// What a member has answered.
struct MemberExam {
  std::string node;
  std::string fault = {};                         ///< why the rest is not known; empty: it is
  bool refuses_token = false;                     ///< the fault is that it does not know the token
  std::string metrics = {};                       ///< the text of /metrics
  double clock_ahead_s = 0;                       ///< of this machine's clock
  std::optional<client::BucketView> bucket = {};  ///< from its /v1/cluster
  Standing standing = {};                         ///< likewise
  bool is_foreign = false;                        ///< the fault is that it belongs to another cluster
};

/// Asks all members that `broker` knows, with the same token, and looks for nodes of other clusters among the
/// servers that it was given.
[[nodiscard]] client::Result<std::vector<MemberExam>> examine_members(client::Client& broker);

/// What to make of the answers.
[[nodiscard]] Findings judge_members(const std::vector<MemberExam>& members);

}  // namespace weir::cli
