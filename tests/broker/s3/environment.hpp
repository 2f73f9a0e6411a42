// An environment with only the variables that a test names.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "values/source.hpp"

namespace weir::broker::s3 {

using Variables = std::map<std::string, std::string>;

inline values::Environment environment_of(Variables variables) {
  return [variables = std::move(variables)](const std::string& name) {
    const auto found = variables.find(name);
    return found == variables.end() ? std::nullopt : std::optional(found->second);
  };
}

}  // namespace weir::broker::s3
