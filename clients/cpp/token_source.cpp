#include "clients/cpp/token_source.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "values/text_file.hpp"
#include "values/typed.hpp"

namespace weir::client {
namespace {

/// More than the longest JWT, of 8 KiB, has in any encoding: a larger file is another file.
constexpr std::size_t kTokenFileBytesMax = 32'768;

}  // namespace

Result<std::string> parse_token(std::string_view text, const std::string& origin) {
  const std::string_view token = values::bare(text);
  if (token.empty()) { return failure(errc::bad_argument, origin + " is empty; it must hold a token"); }
  if (!std::ranges::all_of(token, [](char c) { return c > ' ' && c <= '~'; })) {
    return failure(errc::bad_argument, origin + " holds more than a token, which is one word");
  }
  return std::string(token);
}

Result<std::string> read_credential_file(const std::string& path, std::string_view what) {
  std::error_code ignored;  // the file is opened next, and that reports what is wrong
  if (std::filesystem::is_directory(path, ignored)) { return failure(errc::bad_argument, path + ": it is a folder"); }
  std::ifstream in(path, std::ios::binary);
  if (!in) { return failure(errc::bad_argument, path + ": " + std::generic_category().message(errno)); }
  std::string bytes(kTokenFileBytesMax + 1, '\0');
  in.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  bytes.resize(static_cast<std::size_t>(in.gcount()));
  if (bytes.size() > kTokenFileBytesMax) {
    return failure(errc::bad_argument, path + " is too large to be the file of " + std::string(what));
  }
  const auto text = values::as_utf8(bytes);
  if (!text) { return failure(errc::bad_argument, path + ": " + text.error()); }
  return std::string(*text);
}

Result<std::string> read_token_file(const std::string& path) {
  const auto text = read_credential_file(path, "a token");
  return text ? parse_token(*text, path) : text;
}

TokenSource::TokenSource(std::string token, std::string file, TokenCallback callback)
    : token_(std::move(token)), file_(std::move(file)), callback_(std::move(callback)) {}

Result<std::string> TokenSource::current() {
  if (auto fetched = fetch(); !fetched && token_.empty()) { return std::unexpected(std::move(fetched.error())); }
  return token_;
}

bool TokenSource::replace(std::string_view refused) {
  if (token_ != refused) { return true; }
  is_fresh_ = false;
  return fetch() && token_ != refused;
}

Result<void> TokenSource::fetch() {
  Result<std::string> token;
  if (callback_) {
    if (is_fresh_) { return {}; }
    token = callback_();
    if (token) { token = parse_token(*token, "the result of the token callback"); }
  } else if (!file_.empty()) {
    struct stat status{};
    const bool is_regular = ::stat(file_.c_str(), &status) == 0 && S_ISREG(status.st_mode);
    const FileVersion version{status.st_ino, status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec};
    // A pipe can be read only once.
    if (is_regular ? is_fresh_ && version == version_ : !token_.empty()) { return {}; }
    version_ = version;
    is_fresh_ = false;
    token = read_token_file(file_);
  } else {
    return {};
  }
  if (!token) { return std::unexpected(std::move(token.error())); }
  token_ = *std::move(token);
  is_fresh_ = true;
  return {};
}

}  // namespace weir::client
