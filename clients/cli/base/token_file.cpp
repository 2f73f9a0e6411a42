#include "clients/cli/base/token_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cerrno>
#include <optional>

#include "clients/cli/base/output_file.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/token_source.hpp"
#include "values/source.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

std::string errno_text() {
  return system_text(errno);
}

}  // namespace

void add_token_option(CLI::App& verb, std::string& file) {
  verb.add_option("--token-file", file,
                  "The file with the token to send, if the brokers ask for one; it is reread when it changes. Default: "
                  "WEIR_TOKEN, the token itself, "
                  "else the file WEIR_TOKEN_FILE");
}

client::Result<FoundToken> find_token_and_file(const std::string& file_flag) {
  constexpr const char* kToken = "WEIR_TOKEN";
  // The flag is empty when a shell passes a variable that is not set.
  const bool has_flag = !values::trim(file_flag).empty();
  const auto text = has_flag ? std::nullopt : values::process_environment(kToken);
  if (text && !values::trim(*text).empty()) {
    auto token = client::parse_token(*text, std::string("environment ") + kToken);
    if (!token) { return std::unexpected(std::move(token.error())); }
    return FoundToken{.token = *std::move(token)};
  }
  const auto file = values::first_given({.flag = "token-file",
                                         .flag_value = has_flag ? std::optional(file_flag) : std::nullopt,
                                         .variables = {"WEIR_TOKEN_FILE"},
                                         .in_file = std::nullopt},
                                        values::process_environment);
  if (!file) { return FoundToken{}; }
  std::string path(values::trim(file->value));
  auto token = client::read_token_file(path);
  if (!token) { return client::failure(token.error().code, file->origin + ": " + token.error().text); }
  return FoundToken{.token = *std::move(token), .file = std::move(path)};
}

client::Result<std::string> find_token(const std::string& file_flag) {
  auto found = find_token_and_file(file_flag);
  if (!found) { return std::unexpected(std::move(found.error())); }
  return std::move(found->token);
}

std::expected<void, std::string> write_token_file(const std::string& path, std::string_view token) {
  const int descriptor = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
  if (descriptor < 0) {
    return std::unexpected(errno == EEXIST ? path + " exists already; name a new file" : path + ": " + errno_text());
  }
  auto kept = write_all(descriptor, path, std::string(token) + "\n");
  if (kept) { kept = flush_file(descriptor, path); }
  ::close(descriptor);
  if (kept) { kept = flush_name(path); }
  if (!kept) { ::unlink(path.c_str()); }
  return kept;
}

}  // namespace weir::cli
