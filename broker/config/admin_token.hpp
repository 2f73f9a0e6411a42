// Reads the file with an admin's token, as containers and people bring secrets. Main thread, at the start.
#pragma once

#include <expected>
#include <string>

#include "broker/service/access/credentials.hpp"
#include "values/input_error.hpp"

namespace weir::broker {

struct AdminTokenFile {
  AdminToken token;
  std::string remark;  ///< a warning about the file; empty: there is none
};

/// Blanks, line ends and a byte order mark around the token are ignored. The error never repeats what the file says.
[[nodiscard]] std::expected<AdminTokenFile, values::InputError> read_admin_token(const std::string& path);

}  // namespace weir::broker
