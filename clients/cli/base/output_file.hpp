// Writes the files that commands produce, so that they survive a power cut. Each error is a text that names the file.
// Main thread only.
#pragma once

#include <expected>
#include <string>
#include <string_view>

namespace weir::cli {

/// `name` is for the error's text.
[[nodiscard]] std::expected<void, std::string> write_all(int descriptor, const std::string& name,
                                                         std::string_view bytes);

/// Makes the content durable. After an error the file must be given up.
[[nodiscard]] std::expected<void, std::string> flush_file(int descriptor, const std::string& name);

/// Makes the name durable, by a flush of its directory.
[[nodiscard]] std::expected<void, std::string> flush_name(const std::string& path);

/// Writes to stdout at once, past its buffer, and durably if that is a file. From then on a closed pipe is an error of
/// a write and does not end the process.
[[nodiscard]] std::expected<void, std::string> deliver(std::string_view data);

}  // namespace weir::cli
