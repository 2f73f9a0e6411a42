// The weighted lists of Accept and Accept-Encoding (RFC 9110 §12.4.2). Pure: no thread rule.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace weir::broker::http {

struct WeightedName {
  std::string name;  ///< in lower case, without parameters
  int weight = 0;    ///< in thousandths; 0 = not acceptable
};

[[nodiscard]] std::vector<WeightedName> weighted_names(std::string_view list);

}  // namespace weir::broker::http
