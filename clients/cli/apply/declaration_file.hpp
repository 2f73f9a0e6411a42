// Reads and writes the TOML file of `weir apply`. It checks names and types of members; the broker checks their values.
// Main thread only.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "clients/cli/apply/declaration.hpp"

namespace weir::cli {

/// What is wrong with a file.
struct FileFault {
  std::uint32_t line = 0;  ///< 0 = the file as a whole
  std::string text;
};

/// In the file's order. `-` is standard input.
[[nodiscard]] std::expected<std::vector<Declaration>, FileFault> read_declarations(const std::string& path);

/// One table of such a file.
[[nodiscard]] std::string declaration_text(const Declaration& declared);

}  // namespace weir::cli
