#include "bench/user_data.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <cerrno>
#include <fstream>
#include <ranges>
#include <system_error>

#include "clients/cli/base/header_option.hpp"
#include "clients/cpp/text.hpp"
#include "values/json_slices.hpp"
#include "values/payload_lines.hpp"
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

/// Whether the text is a correct object or array so far, and ends too early.
bool begins_json_value(std::string_view text) {
  const std::string_view start = values::trim(text);
  if (!start.starts_with('{') && !start.starts_with('[')) { return false; }
  boost::system::error_code error;
  static_cast<void>(boost::json::parse(std::string(start) + '\n', error));
  return error == boost::json::error::incomplete;
}

bool is_read_event(const PayloadLine& line) {
  constexpr auto kEnvelope = std::to_array<std::string_view>({"topic", "offset", "position", "time"});
  const auto members = line.form == BodyForm::json ? values::json_members(line.body) : std::nullopt;
  return members && std::ranges::all_of(kEnvelope, [&members](std::string_view name) {
           return std::ranges::contains(*members | std::views::keys, name);
         });
}

/// As with `lines=data`, which stores them without their line breaks.
std::expected<std::vector<PayloadLine>, std::string> elements_of(std::string_view array) {
  std::vector<PayloadLine> lines;
  const std::vector<std::string_view> elements = values::json_items(array).value();
  for (const std::string_view element : elements) {
    lines.push_back({.body = std::string(element), .form = BodyForm::json});
    std::erase_if(lines.back().body, [](char c) { return c == '\r' || c == '\n'; });
    if (lines.back().body.size() > wire::kEventBytesMax) {
      return std::unexpected(fmt::format("element {}: longer than 1 MiB", lines.size()));
    }
  }
  return lines;
}

std::expected<std::vector<PayloadLine>, std::string> lines_in(std::string_view text, values::LineSyntax syntax) {
  std::vector<PayloadLine> lines;
  values::PayloadLines reader(syntax);
  while (!text.empty()) {
    const auto next = reader.next(text, values::LineScanner::Input::complete);
    if (!next) { return std::unexpected(fmt::format("line {}: {}", next.error().number, next.error().text)); }
    const values::InputLine& line = **next;
    if (line.is_blank()) { continue; }
    const bool is_json = is_json_value(line.text());
    lines.push_back({.body = std::string(is_json ? values::trim(line.text()) : line.text()),
                     .form = is_json ? BodyForm::json : BodyForm::text});
  }
  return lines;
}

bool is_portable_header(std::string_view name, std::string_view value) {
  return !name.empty() && name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") == std::string_view::npos &&
         std::ranges::all_of(value, [](char c) { return c >= ' ' && c <= '~'; }) && !value.ends_with(' ');
}

}  // namespace

std::expected<std::vector<PayloadLine>, std::string> payload_lines(std::string_view bytes, values::LineSyntax syntax) {
  const auto text = values::as_utf8(bytes);
  if (!text) { return std::unexpected(text.error()); }
  auto lines = is_json_value(*text) && values::json_items(*text) ? elements_of(*text) : lines_in(*text, syntax);
  if (!lines) { return lines; }
  if (lines->empty()) { return std::unexpected("it has no line to send"); }
  const PayloadLine& first = lines->front();
  if (first.form != BodyForm::json && begins_json_value(first.body)) {
    return std::unexpected("its first line is only the beginning of a JSON value; put each on one line with: jq -c .");
  }
  if (std::ranges::any_of(*lines, is_read_event)) {
    return std::unexpected("it has whole events, as a read returns them; take their payloads with: jq -c .data");
  }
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
  return payload_lines(bytes, values::line_syntax({}, path));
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
