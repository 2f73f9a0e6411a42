#include "clients/cli/base/output_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <filesystem>

#include "clients/cli/base/text_format.hpp"
#include "values/flush.hpp"

namespace weir::cli {

std::expected<void, std::string> write_all(int descriptor, const std::string& name, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::write(descriptor, bytes.data(), bytes.size());
    const int code = errno;
    if (count < 0 && code == EINTR) { continue; }
    if (count < 0) { return std::unexpected(name + ": " + system_text(code)); }
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  return {};
}

std::expected<void, std::string> flush_file(int descriptor, const std::string& name) {
  return values::flush_result(name, ::fsync(descriptor) == 0 ? 0 : errno);
}

// A directory that the user may write to but not read, or whose file system has no such flush, is left as it is.
std::expected<void, std::string> flush_name(const std::string& path) {
  const std::filesystem::path parent = std::filesystem::path(path).parent_path();
  const int directory = ::open(parent.empty() ? "." : parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const int code = directory >= 0 && ::fsync(directory) == 0 ? 0 : errno;
  if (directory >= 0) { ::close(directory); }
  const bool is_impossible = code == (directory < 0 ? EACCES : EINVAL);
  return values::flush_result("the directory of " + path, is_impossible ? 0 : code);
}

std::expected<void, std::string> deliver(std::string_view data) {
  const std::string name = "standard output";
  std::signal(SIGPIPE, SIG_IGN);
  if (auto written = write_all(STDOUT_FILENO, name, data); !written) { return written; }
  struct stat status{};
  if (::fstat(STDOUT_FILENO, &status) != 0 || !S_ISREG(status.st_mode)) { return {}; }
  return flush_file(STDOUT_FILENO, name);
}

}  // namespace weir::cli
