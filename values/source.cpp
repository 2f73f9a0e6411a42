#include "values/source.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>

#include "values/typed.hpp"

namespace weir::values {

std::optional<Given> first_given(const Candidates& candidates, const Environment& environment) {
  if (candidates.flag_value) { return Given{*candidates.flag_value, "flag --" + std::string(candidates.flag)}; }
  for (const std::string& name : candidates.variables) {
    auto value = environment ? environment(name) : std::nullopt;
    if (value && !trim(*value).empty()) { return Given{std::move(*value), "environment " + name}; }
  }
  return candidates.in_file;
}

std::optional<std::string> process_environment(const std::string& name) {
  // Safe: this runs before any other thread starts, and nothing in weir ever sets a variable.
  const char* value = std::getenv(name.c_str());  // NOLINT(concurrency-mt-unsafe)
  return value == nullptr ? std::nullopt : std::optional<std::string>(value);
}

std::vector<std::string> process_variables(std::string_view prefix) {
  std::vector<std::string> names;
  for (char** variable = environ; variable != nullptr && *variable != nullptr; ++variable) {
    const std::string_view entry(*variable);
    if (entry.starts_with(prefix)) { names.emplace_back(entry.substr(0, entry.find('='))); }
  }
  std::ranges::sort(names);
  return names;
}

}  // namespace weir::values
