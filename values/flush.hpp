// The result of an fsync, for the broker and the commands alike. Pure: no thread rule.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <system_error>

namespace weir::values {

/// `code` is 0, or the errno of the flush of `path`. The error has no kind, so that no caller can take ENOSPC for a
/// reason to retry: Linux marks the pages of a failed flush as clean, and a second flush succeeds without writing them.
/// The caller gives the file up, or stops.
[[nodiscard]] inline std::expected<void, std::string> flush_result(std::string_view path, int code) {
  if (code == 0) { return {}; }
  return std::unexpected(std::string(path) + ": cannot flush it to disk: " + std::generic_category().message(code));
}

}  // namespace weir::values
