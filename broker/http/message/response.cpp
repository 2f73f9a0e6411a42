#include "broker/http/message/response.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <utility>

#include "broker/http/message/cors.hpp"
#include "broker/http/message/request_id.hpp"

namespace weir::broker::http {

namespace {

using namespace std::string_view_literals;

/// Most answers need no more bytes than this for their headers, which are then allocated once.
constexpr std::size_t kHeadersUsual = 160;

/// Appends `text` with '?' for each byte that could end the line or is not printable ASCII.
void append_printable(std::string& out, std::string_view text) {
  const auto begin = static_cast<std::ptrdiff_t>(out.size());
  out += text;
  const auto is_unprintable = [](char c) { return (c < 0x20 || c >= 0x7f) && c != '\t'; };
  std::ranges::replace_if(out.begin() + begin, out.end(), is_unprintable, '?');
}

void append_two_digits(std::string& out, unsigned value) {
  out += static_cast<char>('0' + value / 10 % 10);
  out += static_cast<char>('0' + value % 10);
}

/// RFC 9110 §5.6.7: `Date: Sun, 06 Nov 1994 08:49:37 GMT`.
std::string date_line(std::chrono::sys_seconds now) {
  using namespace std::chrono;
  std::string out;
  constexpr std::string_view kDays = "SunMonTueWedThuFriSat";
  constexpr std::string_view kMonths = "JanFebMarAprMayJunJulAugSepOctNovDec";
  const auto day = floor<days>(now);
  const year_month_day date{day};
  const hh_mm_ss clock{now - day};
  out += "Date: ";
  out += kDays.substr(std::size_t{3} * weekday{day}.c_encoding(), 3);
  out += ", ";
  append_two_digits(out, static_cast<unsigned>(date.day()));
  out += ' ';
  out += kMonths.substr(std::size_t{3} * (static_cast<unsigned>(date.month()) - 1), 3);
  out += ' ';
  out += std::to_string(static_cast<int>(date.year()));
  out += ' ';
  append_two_digits(out, static_cast<unsigned>(clock.hours().count()));
  out += ':';
  append_two_digits(out, static_cast<unsigned>(clock.minutes().count()));
  out += ':';
  append_two_digits(out, static_cast<unsigned>(clock.seconds().count()));
  out += " GMT\r\n";
  return out;
}

/// All answers of a second have the same date.
void append_date(std::string& out) {
  thread_local std::chrono::sys_seconds second;
  thread_local std::string line = date_line(second);
  const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  if (now != second) {
    line = date_line(now);
    second = now;
  }
  out += line;
}

/// False for a 204 and a 304 (RFC 9110 §8.6), and for a HEAD whose route did not build the body that GET would return.
bool tells_length(const Response& response, const Request& request) {
  if (response.status == 204 || response.status == 304 || response.status < 200) { return false; }
  return request.method != Method::head || !response.body.empty();
}

/// Says whether the connection stays open. HTTP/1.0 closes it by default.
void append_connection(std::string& out, const Response& response, After after, const Request& request) {
  const bool upgrade = response.status == 426;  // RFC 9110 §15.5.22
  if (upgrade) { out += "Upgrade: websocket\r\n"; }
  const std::string_view word = after == After::close                  ? "close"
                                : request.version == Version::http_1_0 ? "keep-alive"
                                                                       : "";
  if (word.empty() && !upgrade) { return; }
  out += "Connection: ";
  out += word;
  if (upgrade) { out += word.empty() ? "upgrade" : ", upgrade"; }
  out += "\r\n";
}

}  // namespace

Response& Response::add_header(std::string_view name, std::string_view value) {
  if (headers.empty()) { headers.reserve(kHeadersUsual); }
  headers += name;
  headers += ": ";
  append_printable(headers, value);
  headers += "\r\n";
  return *this;
}

std::string_view reason_phrase(unsigned status) {
  static constexpr std::array<std::pair<unsigned, std::string_view>, 34> kReasons = {{
      {100, "Continue"},
      {101, "Switching Protocols"},
      {200, "OK"},
      {201, "Created"},
      {202, "Accepted"},
      {204, "No Content"},
      {302, "Found"},
      {304, "Not Modified"},
      {307, "Temporary Redirect"},
      {400, "Bad Request"},
      {401, "Unauthorized"},
      {403, "Forbidden"},
      {404, "Not Found"},
      {405, "Method Not Allowed"},
      {406, "Not Acceptable"},
      {408, "Request Timeout"},
      {409, "Conflict"},
      {410, "Gone"},
      {412, "Precondition Failed"},
      {413, "Content Too Large"},
      {414, "URI Too Long"},
      {415, "Unsupported Media Type"},
      {416, "Range Not Satisfiable"},
      {417, "Expectation Failed"},
      {422, "Unprocessable Content"},
      {426, "Upgrade Required"},
      {429, "Too Many Requests"},
      {431, "Request Header Fields Too Large"},
      {500, "Internal Server Error"},
      {501, "Not Implemented"},
      {503, "Service Unavailable"},
      {504, "Gateway Timeout"},
      {505, "HTTP Version Not Supported"},
      {507, "Insufficient Storage"},
  }};
  const auto* const found = std::ranges::find(kReasons, status, &std::pair<unsigned, std::string_view>::first);
  return found == kReasons.end() ? "Unknown" : found->second;
}

std::string head_text(const Response& response, BodyFraming framing, After after, const Request& request) {
  std::string head;
  // The caller appends the body.
  head.reserve(320 + response.headers.size() + (framing == BodyFraming::length ? response.body.size() : 0));
  head += "HTTP/1.1 "sv;
  head += std::to_string(response.status);
  head += ' ';
  head += reason_phrase(response.status);
  head += "\r\n"sv;
  append_date(head);
  if (!response.content_type.empty()) {
    head += "Content-Type: "sv;
    append_printable(head, response.content_type);
    head += "\r\n"sv;
  }
  if (framing == BodyFraming::length && tells_length(response, request)) {
    head += "Content-Length: "sv;
    head += std::to_string(response.body.size());
    head += "\r\n"sv;
  }
  if (framing == BodyFraming::chunked) { head += "Transfer-Encoding: chunked\r\n"sv; }
  head += "X-Content-Type-Options: nosniff\r\n"sv;
  head += response.caching == Caching::never ? "Cache-Control: no-store, no-transform\r\n"sv
                                             : "Cache-Control: no-cache\r\n"sv;
  const std::size_t own_from = head.size();
  head += response.headers;
  if (request.is_stale) { head += "Weir-Stale: true\r\n"sv; }
  if (const auto id = request_id(request)) {
    head.append(kRequestIdHeader).append(": "sv).append(*id).append("\r\n"sv);
  }
  append_cors(head, request, std::string_view(head).substr(own_from));
  append_connection(head, response, after, request);
  head += "\r\n"sv;
  return head;
}

void append_chunk(std::string& out, std::string_view bytes) {
  std::array<char, 20> size{};
  const auto end = std::to_chars(size.data(), size.data() + size.size(), bytes.size(), 16).ptr;
  out.append(size.data(), end);
  out += "\r\n";
  out += bytes;
  out += "\r\n";
}

}  // namespace weir::broker::http
