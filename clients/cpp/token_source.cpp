#include "clients/cpp/token_source.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <thread>
#include <utility>

#include "clients/cpp/sign_in.hpp"
#include "values/secret.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"

namespace weir::client {
namespace {

/// More than the longest JWT, of 8 KiB, has in any encoding: a larger file is another file.
constexpr std::size_t kTokenFileBytesMax = 32'768;
/// How often a call looks whether another thread has signed in.
constexpr std::chrono::milliseconds kSignInPoll{10};
/// On a slow link, a short-lived token may expire on its way, and so may its replacement.
constexpr unsigned kExpiredReplacementsMax = 3;

}  // namespace

Result<std::string> parse_token(std::string_view text, const std::string& origin) {
  const auto plain = values::trim_checked(text);
  if (!plain) { return failure(errc::bad_argument, origin + ": " + plain.error()); }
  const std::string_view token = *plain;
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
  if (!in) {
    const std::string why = std::generic_category().message(errno);
    return failure(errc::bad_argument, values::shown_file_name(path) + ": " + why);
  }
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

TokenSource::TokenSource(std::string token, std::string file, const TokenCallback& callback,
                         std::chrono::milliseconds retry_for)
    : token_(std::move(token)), file_(std::move(file)), sign_in_(callback.sign_in()), retry_for_(retry_for) {}

Result<std::string> TokenSource::current(std::chrono::steady_clock::time_point deadline) {
  auto fetched = sign_in_ ? ask_sign_in(deadline) : reread_file();
  if (!fetched && (is_waiting_ || token_.empty())) { return std::unexpected(std::move(fetched.error())); }
  if (const auto plain = values::trim_checked(token_); !plain) {
    return failure(errc::bad_argument, "the token: " + plain.error());
  }
  return token_;
}

bool TokenSource::replace(std::string_view refused) {
  if (sign_in_) { sign_in_->reject(refused); }
  if (token_ == refused) { is_fresh_ = false; }
  const auto token = current();
  return token ? *token != refused : is_waiting_;
}

bool TokenSource::replace_once(std::string_view refused) {
  const bool has_expired = time_to_expiry(refused) == std::chrono::milliseconds::zero();
  if (replacement_count_++ < (has_expired ? kExpiredReplacementsMax : 1) && replace(refused)) { return true; }
  forgive();
  return false;
}

Result<void> TokenSource::ask_sign_in(std::chrono::steady_clock::time_point deadline) {
  is_waiting_ = false;
  while (true) {
    if (auto token = sign_in_->poll(retry_for_)) {
      if (!*token) { return std::unexpected(std::move(token->error())); }
      token_ = **std::move(token);
      return {};
    }
    const auto now = std::chrono::steady_clock::now();
    if (now >= deadline) { break; }
    std::this_thread::sleep_until(std::min(deadline, now + kSignInPoll));
  }
  is_waiting_ = true;
  return failure(errc::unreachable, sign_in_->why_waiting());
}

Result<void> TokenSource::reread_file() {
  if (file_.empty()) { return {}; }
  struct stat status{};
  const bool is_regular = ::stat(file_.c_str(), &status) == 0 && S_ISREG(status.st_mode);
  const FileVersion version{status.st_ino, status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec};
  // A pipe can be read only once.
  if (is_regular ? is_fresh_ && version == version_ : !token_.empty()) { return {}; }
  version_ = version;
  auto token = read_token_file(file_);
  is_fresh_ = token.has_value();
  if (!token) { return std::unexpected(std::move(token.error())); }
  token_ = *std::move(token);
  return {};
}

}  // namespace weir::client
