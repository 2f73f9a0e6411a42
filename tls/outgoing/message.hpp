// An outgoing request, the head of its response, and why there may be none. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace weir::outgoing {

using Headers = std::vector<std::pair<std::string, std::string>>;

/// The first header with this name, which must be given in lower case; empty if there is none.
[[nodiscard]] std::string header_in(const Headers& headers, std::string_view name);

struct Request {
  std::string_view method;
  std::string target;    ///< the path and the query, encoded
  Headers headers = {};  ///< without line breaks. Host and User-Agent have defaults; Content-Length is added.
  std::string_view body = {};
  /// The caller needs only the head of the response. One that breaks the standard then counts if it has a status; its
  /// body is empty, and its connection is closed.
  bool needs_only_head = false;
};

struct Head {
  unsigned status = 0;
  std::optional<std::uint64_t> content_length = {};
  Headers headers = {};
  bool is_early = false;  ///< the server has responded without taking the whole request
};

enum class Fault : std::uint8_t {
  connect = 1,   ///< no connection was made, and a retry may help
  tls = 2,       ///< one side has refused the other in the handshake
  proxy = 3,     ///< the proxy has refused the request
  exchange = 4,  ///< the server may have acted on the request, but its response is missing or incomplete
  too_long = 5,  ///< the body is longer than the caller allows
};

struct Error {
  Fault fault;
  std::string text;  ///< repeats nothing of the request
};

template <class T>
using Result = std::expected<T, Error>;

}  // namespace weir::outgoing
