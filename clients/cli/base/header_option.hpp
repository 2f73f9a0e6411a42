// A header as commands take it: `Name: value`. Pure: no thread rule.
#pragma once

#include <string>
#include <utility>

#include "clients/cpp/error.hpp"

namespace weir::cli {

/// Returns the name, and the value without the spaces before it.
[[nodiscard]] inline client::Result<std::pair<std::string, std::string>> split_header(const std::string& header) {
  const auto colon = header.find(':');
  if (colon == std::string::npos || colon == 0) {
    return client::failure(client::errc::bad_argument, "-H '" + header + "' is not 'Name: value'");
  }
  const auto start = header.find_first_not_of(' ', colon + 1);
  return std::pair(header.substr(0, colon), start == std::string::npos ? std::string() : header.substr(start));
}

}  // namespace weir::cli
