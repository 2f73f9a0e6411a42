#include "clients/cli/push/push_headers.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <sstream>
#include <utility>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/token_source.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

/// Those of the event, and those that frame or route the request.
bool is_own_push_header(const std::string& name) {
  constexpr std::array<std::string_view, 13> kNames = {
      "connection", "content-encoding", "content-length",      "content-type", "expect",
      "host",       "idempotency-key",  "proxy-authorization", "te",           "traceparent",
      "tracestate", "upgrade",          "transfer-encoding"};
  return name.starts_with("weir-") || name.starts_with("webhook-") || std::ranges::count(kNames, name) > 0;
}

/// RFC 9110 §5.6.2.
bool is_http_token(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) {
    return c > ' ' && c <= '~' && !std::string_view("\"(),/:;<=>?@[\\]{}").contains(c);
  });
}

client::Result<outgoing::Headers> read_push_headers(const std::string& path) {
  const auto text = client::read_credential_file(path, "headers");
  if (!text) { return std::unexpected(text.error()); }
  outgoing::Headers headers;
  std::istringstream lines(*text);
  std::size_t number = 0;
  const auto invalid = [&](const std::string& why) {
    return client::failure(client::errc::bad_argument, path + ": line " + std::to_string(number) + ' ' + why);
  };
  for (std::string whole; std::getline(lines, whole);) {
    ++number;
    const std::string_view line = values::trim(whole);
    if (line.empty() || line.starts_with('#')) { continue; }
    const std::size_t colon = line.find(':');
    const std::string_view name = values::trim(line.substr(0, colon));
    const std::string_view value = colon == std::string_view::npos ? "" : values::trim(line.substr(colon + 1));
    if (!is_http_token(name) || value.empty()) { return invalid("must be NAME: VALUE"); }
    if (!std::ranges::all_of(value, [](char c) { return c >= ' ' && c <= '~'; })) {
      return invalid("has a character that is not printable ASCII");
    }
    if (is_own_push_header(values::lower(name))) { return invalid("has a header that only weir may set"); }
    headers.emplace_back(name, value);
  }
  if (headers.empty()) { return client::failure(client::errc::bad_argument, path + ": it has no header"); }
  return headers;
}

}  // namespace

client::Result<std::unique_ptr<HeaderFile>> HeaderFile::open(const std::string& path) {
  auto headers = read_push_headers(path);
  if (!headers) { return std::unexpected(std::move(headers.error())); }
  auto file = std::make_unique<HeaderFile>();
  file->headers_ = *std::move(headers);
  if (std::error_code ignored; std::filesystem::is_regular_file(path, ignored)) { file->path_ = path; }
  return file;
}

outgoing::Headers HeaderFile::current() {
  const std::scoped_lock lock(mutex_);
  if (path_.empty()) { return headers_; }
  auto read = read_push_headers(path_);
  if (!read && !is_unusable_) { say("weir: " + escape(read.error().text) + "; the previous headers stay in use"); }
  is_unusable_ = !read;
  if (read) { headers_ = *std::move(read); }
  return headers_;
}

}  // namespace weir::cli
