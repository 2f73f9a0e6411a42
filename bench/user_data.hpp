// What a user gives a bench to send: the lines of a file, keys and headers. Values only: one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "values/line_scanner.hpp"

namespace weir::bench {

enum class BodyForm : std::uint8_t {
  plain = 1,  ///< text that needs no escapes in JSON
  text = 2,   ///< any UTF-8
  json = 3,
};

struct PayloadLine {
  std::string body;
  BodyForm form = BodyForm::text;
};

/// The headers of every event, prepared for each protocol. All empty if there are none.
struct EventHeaders {
  std::vector<std::pair<std::string, std::string>> pairs{};
  std::string json{};  ///< the member `headers`, and a comma
  std::string http{};  ///< lines of a request's head
};

struct UserData {
  std::vector<PayloadLine> lines{};  ///< none: payloads are generated
  std::uint64_t keys = 0;            ///< how many different ones; 0: events have none
  EventHeaders headers{};
  bool stamps_ids = false;  ///< ids begin with the time of sending, which lines have no room for
};

/// The whole file is kept in memory, and this much is far beyond what compression can see at once.
inline constexpr std::size_t kPayloadFileBytesMax = std::size_t{64} << 20U;

/// The lines of a file that are not blank, or the elements of its JSON array; at least one. The error says what is
/// wrong with the file.
[[nodiscard]] std::expected<std::vector<PayloadLine>, std::string> payload_lines(
    std::string_view bytes, values::LineSyntax syntax = values::LineSyntax::text);
[[nodiscard]] std::expected<std::vector<PayloadLine>, std::string> read_payload_lines(const std::string& path);

/// Each of `options` is `Name: value`. Only those are taken that every protocol stores unchanged.
[[nodiscard]] std::expected<EventHeaders, std::string> event_headers(std::span<const std::string> options);

}  // namespace weir::bench
