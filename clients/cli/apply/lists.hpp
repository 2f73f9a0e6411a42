// Reads what the cluster has, from the API's lists. Main thread only.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <string>
#include <string_view>

#include "clients/cli/apply/declaration.hpp"
#include "clients/cpp/client.hpp"

namespace weir::cli {

struct ApiList {
  DeclaredKind kind;
  std::string_view target;
  std::string_view member;  ///< the array
  std::string_view name;    ///< of an element
};
inline constexpr ApiList kPatternList{DeclaredKind::topic, "/v1/defaults", "defaults", "pattern"};
inline constexpr ApiList kTopicList{DeclaredKind::topic, "/v1/topics?limit=10000", "topics", "topic"};
inline constexpr ApiList kGroupList{DeclaredKind::group, "/v1/groups", "groups", "group"};
inline constexpr ApiList kTokenList{DeclaredKind::token, "/v1/tokens", "tokens", "name"};

[[nodiscard]] client::Result<boost::json::object> get_object(client::Client& broker, std::string_view target);

/// Calls `visit` for each that a file could declare and the caller may see. Only topics take a `prefix`.
[[nodiscard]] client::Result<void> for_each_listed(client::Client& broker, const ApiList& list,
                                                   const std::function<void(const Declaration&)>& visit,
                                                   std::string_view prefix = {});

}  // namespace weir::cli
