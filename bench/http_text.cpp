#include "bench/http_text.hpp"

#include <fmt/format.h>
#include <algorithm>
#include <charconv>
#include <cstring>

#include "clients/cpp/http.hpp"
#include "clients/cpp/text.hpp"

namespace weir::bench {

namespace {

/// More than any head weir sends.
constexpr std::size_t kHeadBytesMax = std::size_t{64} << 10U;

bool is_in_any_case(std::string_view text, std::string_view lower) {
  return std::ranges::equal(text, lower, {},
                            [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; });
}

/// Returns the value of a header line if it has this name, which is in lower case and ends with its colon.
std::optional<std::string_view> header_value(std::string_view line, std::string_view name) {
  if (!is_in_any_case(line.substr(0, name.size()), name)) { return std::nullopt; }
  line.remove_prefix(name.size());
  while (line.starts_with(' ')) { line.remove_prefix(1); }
  return line;
}

void note_header(std::string_view line, HttpHead& head) {
  if (!line.starts_with('C') && !line.starts_with('c')) { return; }
  if (const auto length = header_value(line, "content-length:")) {
    head.content_length = number_after(*length, "");
  } else if (const auto connection = header_value(line, "connection:")) {
    head.closes = is_in_any_case(*connection, "close");
  }
}

/// The payload of an event that is not of a bench: it may have escaped quotes, or be any JSON value, or binary.
std::string_view foreign_payload(std::string_view event) {
  constexpr std::string_view kData = R"("data":)";
  if (const auto encoded = text_after(event, R"("data_base64":")")) {
    const std::size_t digits = encoded->find_last_not_of('=') + 1;
    return encoded->substr(0, digits * 3 / 4);
  }
  const auto name = event.find(kData);
  if (name == std::string_view::npos) { return {}; }
  const std::string_view value = event.substr(name + kData.size());
  if (!value.starts_with('"')) { return value.substr(0, value.size() - 1); }
  std::size_t end = 1;
  while (end < value.size() && value[end] != '"') { end += value[end] == '\\' ? 2U : 1U; }
  return value.substr(1, end - 1);
}

std::uint64_t big_endian(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) { number = (number << 8U) | static_cast<unsigned char>(byte); }
  return number;
}

}  // namespace

std::expected<std::optional<HttpHead>, std::string> parse_head(std::string_view in) {
  const auto end = in.find(kEndOfHead);
  if (end == std::string_view::npos) {
    if (in.size() > kHeadBytesMax) { return std::unexpected("the head of the server's answer is too long"); }
    return std::nullopt;
  }
  HttpHead head{.status = 0, .size = end + kEndOfHead.size(), .content_length = std::nullopt};
  if (!in.starts_with("HTTP/1.1 ")) { return std::unexpected("the server does not speak HTTP/1.1"); }
  std::from_chars(in.data() + 9, in.data() + 12, head.status);
  for (std::size_t begin = in.find("\r\n") + 2; begin < end;) {
    const auto line_end = in.find("\r\n", begin);
    note_header(in.substr(begin, line_end - begin), head);
    begin = line_end + 2;
  }
  return head;
}

ServerText server_text(const client::Endpoint& server, std::string_view token) {
  ServerText text{.path = server.path, .lines = "Host: " + server.address() + "\r\n"};
  if (const std::string access = client::authorization(token); !access.empty()) {
    text.lines += "Authorization: " + access + "\r\n";
  }
  return text;
}

std::string upgrade_request(const ServerText& server, std::string_view subprotocol) {
  return fmt::format(
      "GET {}/v1/ws HTTP/1.1\r\n{}Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
      "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: {}\r\n\r\n",
      server.path, server.lines, subprotocol);
}

Taken take_upgrade(std::string_view in) {
  const auto head = parse_head(in);
  if (!head) { return std::unexpected(head.error()); }
  if (!*head) { return 0; }
  if ((*head)->status != 101) {
    return std::unexpected(fmt::format("the upgrade to a WebSocket got HTTP {}", (*head)->status));
  }
  return (*head)->size;
}

std::expected<bool, std::string> take_control(const WsFrame& frame, std::string& reply, bool& is_ending) {
  if (frame.opcode == Opcode::ping) {
    append_frame(reply, Sender::client, Opcode::pong, frame.payload);
    return true;
  }
  if (frame.opcode == Opcode::close) {
    const auto code = frame.payload.size() >= 2 ? big_endian(frame.payload.substr(0, 2)) : 1005;
    is_ending = is_ending || code == 1000 || code == 1001 || code == 1005 || code >= 1011;
    return std::unexpected(fmt::format("the server closed the WebSocket with {}", code));
  }
  if (frame.opcode == Opcode::text && frame.payload.starts_with(R"({"op":"goaway")")) {
    is_ending = true;
    return true;
  }
  return frame.opcode == Opcode::pong;
}

std::optional<std::uint64_t> number_after(std::string_view text, std::string_view name) {
  const auto found = text.find(name);
  if (found == std::string_view::npos) { return std::nullopt; }
  const auto begin = found + name.size();
  std::uint64_t number = 0;
  if (std::from_chars(text.data() + begin, text.data() + text.size(), number).ec != std::errc{}) {
    return std::nullopt;
  }
  return number;
}

std::optional<std::string_view> text_after(std::string_view text, std::string_view name) {
  const auto found = text.find(name);
  if (found == std::string_view::npos) { return std::nullopt; }
  const auto begin = found + name.size();
  const auto end = text.find('"', begin);
  if (end == std::string_view::npos) { return std::nullopt; }
  return text.substr(begin, end - begin);
}

// It is the last member, and a bench publishes no quotes, so the last two surround it. A search from the front would
// stop at the thirty before them.
std::string_view payload_of(std::string_view event) {
  constexpr std::string_view kName = R"("data":")";
  constexpr std::string_view kEnd = "\"}";
  if (event.ends_with("}}")) {
    constexpr std::string_view kObjectName = R"("data":{)";
    const auto* const name =
        static_cast<const char*>(::memmem(event.data(), event.size(), kObjectName.data(), kObjectName.size()));
    if (name != nullptr) { return {name + kObjectName.size() - 1, &event.back()}; }
  }
  const std::string_view rest = event.substr(0, event.size() - std::min(event.size(), kEnd.size()));
  const auto* const quote = static_cast<const char*>(::memrchr(rest.data(), '"', rest.size()));
  const std::size_t begin = quote == nullptr ? 0 : static_cast<std::size_t>(quote - rest.data()) + 1;
  const bool is_last = event.ends_with(kEnd) && rest.substr(0, begin).ends_with(kName);
  return is_last ? rest.substr(begin) : foreign_payload(event);
}

void hear_event(std::string_view event, const Heard& heard) {
  heard.event(payload_of(event));
  if (heard.id) { heard.id(text_after(event, R"("id":")").value_or("")); }
}

void keep_cursor(std::string_view message, StreamState& state) {
  if (const auto cursor = text_after(message, R"("cursor":")")) { state.cursor = *cursor; }
}

std::optional<std::size_t> chunk_size(std::string_view line) {
  std::size_t size = 0;
  const auto parsed = std::from_chars(line.data(), line.data() + line.size(), size, 16);
  if (parsed.ec != std::errc{} || parsed.ptr != line.data() + line.size()) { return std::nullopt; }
  return size;
}

std::string subscribe_frame(const std::string& topic, std::string_view from, std::uint64_t credit) {
  return fmt::format(R"({{"op":"sub","sid":1,"topic":{},"from":"{}","credit":{}}})", client::json_quoted(topic), from,
                     credit);
}

std::string credit_frame(std::uint64_t count) {
  return fmt::format(R"({{"op":"credit","sid":1,"n":{}}})", count);
}

std::expected<void, std::string> take_notice(std::string_view text, const Heard& heard, StreamState& state) {
  const auto kind = text_after(text, R"(":")");  // the first member: `op` or `control`
  if (kind == "caught-up") { heard.caught_up(); }
  if (kind == "caught-up" || kind == "subscribed" || kind == "goaway") {
    keep_cursor(text, state);
    state.is_ending = state.is_ending || kind == "goaway";
    return {};
  }
  state.is_ending = number_after(text, R"("status":)") == std::uint64_t{503};
  return std::unexpected("the server says " + std::string(text.substr(0, 200)));
}

}  // namespace weir::bench
