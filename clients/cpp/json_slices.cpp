#include "clients/cpp/json_slices.hpp"

#include "values/json_slices.hpp"

namespace weir::client {

std::optional<std::string_view> json_member(std::string_view text, std::string_view name) {
  const auto members = values::json_members(text);
  if (!members) { return std::nullopt; }
  for (const auto& [key, value] : *members) {
    if (key == name) { return value; }
  }
  return std::nullopt;
}

}  // namespace weir::client
