// A header as commands take it, for publishing and for filters: `Name: value`. Pure: no thread rule.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "clients/cpp/error.hpp"
#include "values/typed.hpp"

namespace weir::cli {

/// Returns the name, and the value without the spaces before it.
[[nodiscard]] inline client::Result<std::pair<std::string, std::string>> split_header(const std::string& header) {
  const auto colon = header.find(':');
  if (colon == std::string::npos || colon == 0) {
    return client::failure(client::errc::bad_argument, "the header '" + header + "' is not 'Name: value'");
  }
  const auto start = header.find_first_not_of(' ', colon + 1);
  return std::pair(header.substr(0, colon), start == std::string::npos ? std::string() : header.substr(start));
}

/// With HTTP, the names of stored headers have a prefix. Commands copied from curl have it too.
[[nodiscard]] inline std::string stored_name(const std::string& name) {
  constexpr std::string_view kPrefix = "weir-h-";
  return values::lower(name).starts_with(kPrefix) ? name.substr(kPrefix.size()) : name;
}

}  // namespace weir::cli
