// Reads a TOML file as flat text: `[http] listen = "..."` becomes `http.listen`. Main thread.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "values/input_error.hpp"

namespace weir::broker {

struct FileSetting {
  std::string key;
  std::string value;  ///< an array's elements are joined by commas
  std::uint32_t line = 0;
};

/// The error names the file and, if possible, the line.
[[nodiscard]] std::expected<std::vector<FileSetting>, values::InputError> read_config_file(const std::string& path);

}  // namespace weir::broker
