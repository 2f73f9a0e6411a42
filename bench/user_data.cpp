#include "bench/user_data.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <cerrno>
#include <fstream>
#include <system_error>

#include "clients/cli/base/header_option.hpp"
#include "clients/cpp/text.hpp"
#include "values/line_scanner.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"
#include "wire/entry_limits.hpp"

namespace weir::bench {

namespace {

/// docs/api/limits.md
constexpr std::size_t kEventHeadersMax = 64;
constexpr std::size_t kEventHeaderBytesMax = std::size_t{16} << 10U;
constexpr std::size_t kPayloadDepthMax = 64;

bool is_json_value(std::string_view text) {
  boost::json::parse_options options;
  options.max_depth = kPayloadDepthMax;
  boost::system::error_code error;
  static_cast<void>(boost::json::parse(text, error, {}, options));
  return !error;
}

bool is_portable_header(std::string_view name, std::string_view value) {
  return !name.empty() && name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") == std::string_view::npos &&
         std::ranges::all_of(value, [](char c) { return c >= ' ' && c <= '~'; }) && !value.ends_with(' ');
}

}  // namespace

std::expected<std::vector<PayloadLine>, std::string> payload_lines(std::string_view bytes) {
  auto unread = values::as_utf8(bytes);
  if (!unread) { return std::unexpected(std::move(unread.error())); }
  std::vector<PayloadLine> lines;
  values::LineScanner scanner(values::LineSyntax::text);
  std::size_t number = 0;
  while (const auto line = scanner.next(*unread, values::LineScanner::Input::complete)) {
    unread->remove_prefix(line->size);
    ++number;
    const std::string_view body = line->text.substr(0, line->text.size() - (line->text.ends_with('\r') ? 1 : 0));
    if (body.size() > wire::kEventBytesMax) {
      return std::unexpected(fmt::format("line {} is larger than an event may be: 1 MiB", number));
    }
    if (body.empty()) { continue; }
    lines.push_back({.body = std::string(body), .form = is_json_value(body) ? BodyForm::json : BodyForm::text});
  }
  if (lines.empty()) { return std::unexpected("it has no line to send"); }
  return lines;
}

std::expected<std::vector<PayloadLine>, std::string> read_payload_lines(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string bytes;
  std::array<char, 65'536> piece{};
  while (file && bytes.size() <= kPayloadFileBytesMax) {
    file.read(piece.data(), static_cast<std::streamsize>(piece.size()));
    bytes.append(piece.data(), static_cast<std::size_t>(file.gcount()));
  }
  if (bytes.size() > kPayloadFileBytesMax) { return std::unexpected("it is larger than 64 MiB; take its first lines"); }
  if (!file.eof()) { return std::unexpected(std::generic_category().message(errno)); }
  return payload_lines(bytes);
}

std::expected<EventHeaders, std::string> event_headers(std::span<const std::string> options) {
  EventHeaders headers;
  std::size_t bytes = 0;
  for (const std::string& option : options) {
    const auto header = cli::split_header(option);
    if (!header) { return std::unexpected(header.error().text); }
    const std::string name = values::lower(header->first);
    const std::string& value = header->second;
    if (!is_portable_header(name, value)) {
      return std::unexpected(
          "--header takes a name of letters, digits, '.', '_' and '-', and a value of visible ASCII");
    }
    if (name == "content-type") { return std::unexpected("--header cannot set the type, which follows the payload"); }
    if (std::ranges::any_of(headers.pairs, [&name](const auto& pair) { return pair.first == name; })) {
      return std::unexpected("--header names " + name + " twice");
    }
    bytes += name.size() + value.size();
    headers.pairs.emplace_back(name, value);
    headers.json += fmt::format(R"({}"{}":{})", headers.json.empty() ? "" : ",", name, client::json_quoted(value));
    headers.http += fmt::format("Weir-H-{}: {}\r\n", name, value);
  }
  if (headers.pairs.size() > kEventHeadersMax || bytes > kEventHeaderBytesMax) {
    return std::unexpected("--header: an event has at most 64 headers, of 16 KiB together");
  }
  if (!headers.json.empty()) { headers.json = R"("headers":{)" + headers.json + "},"; }
  return headers;
}

}  // namespace weir::bench
