#include "clients/cli/token_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <optional>
#include <system_error>

#include "clients/cli/text_format.hpp"
#include "values/source.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

/// Far more than a token has, in any encoding: a larger file is another file.
constexpr std::size_t kTokenFileBytesMax = 4096;

std::string errno_text() {
  return system_text(errno);
}

/// Takes the token out of the text that `origin` gave.
client::Result<std::string> token_in(std::string_view text, const std::string& origin) {
  const std::string_view token = values::bare(text);
  if (token.empty()) { return client::failure(client::errc::bad_argument, origin + " is empty; it must hold a token"); }
  if (!std::ranges::all_of(token, [](char c) { return c > ' ' && c <= '~'; })) {
    return client::failure(client::errc::bad_argument,
                           origin + " holds more than a token, which is one word that begins with weir_");
  }
  return std::string(token);
}

client::Result<std::string> read_token(const std::string& path, const std::string& origin) {
  const std::string named = origin + ": " + path;
  std::error_code ignored;  // the file is opened next, and that reports what is wrong
  if (std::filesystem::is_directory(path, ignored)) {
    return client::failure(client::errc::bad_argument, named + ": it is a folder");
  }
  std::ifstream in(path, std::ios::binary);
  if (!in) { return client::failure(client::errc::bad_argument, named + ": " + errno_text()); }
  std::string bytes(kTokenFileBytesMax + 1, '\0');
  in.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  bytes.resize(static_cast<std::size_t>(in.gcount()));
  if (bytes.size() > kTokenFileBytesMax) {
    return client::failure(client::errc::bad_argument, named + " is too large to be the file of a token");
  }
  const auto text = values::as_utf8(bytes);
  if (!text) { return client::failure(client::errc::bad_argument, named + ": " + text.error()); }
  return token_in(*text, named);
}

}  // namespace

void add_token_option(CLI::App& verb, std::string& file) {
  verb.add_option("--token-file", file,
                  "The file with the token to show, if the brokers ask for one. Default: WEIR_TOKEN, the token itself, "
                  "else the file WEIR_TOKEN_FILE");
}

client::Result<std::string> find_token(const std::string& file_flag) {
  constexpr const char* kToken = "WEIR_TOKEN";
  // The flag is empty when a shell passes a variable that is not set.
  const bool has_flag = !values::bare(file_flag).empty();
  const auto text = has_flag ? std::nullopt : values::process_environment(kToken);
  if (text && !values::bare(*text).empty()) { return token_in(*text, std::string("environment ") + kToken); }
  const auto file = values::first_given({.flag = "token-file",
                                         .flag_value = has_flag ? std::optional(file_flag) : std::nullopt,
                                         .variables = {"WEIR_TOKEN_FILE"},
                                         .in_file = std::nullopt},
                                        values::process_environment);
  if (!file) { return std::string{}; }
  return read_token(std::string(values::bare(file->value)), file->origin);
}

std::expected<void, std::string> write_token_file(const std::string& path, std::string_view token) {
  const int descriptor = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
  if (descriptor < 0) {
    return std::unexpected(errno == EEXIST ? path + " exists already; name a new file" : path + ": " + errno_text());
  }
  const std::string line = std::string(token) + "\n";
  const bool whole = ::write(descriptor, line.data(), line.size()) == static_cast<ssize_t>(line.size());
  const bool kept = whole && ::fsync(descriptor) == 0;
  const std::string problem = kept ? "" : path + ": " + errno_text();
  ::close(descriptor);
  if (kept) { return {}; }
  ::unlink(path.c_str());
  return std::unexpected(problem);
}

}  // namespace weir::cli
