// Reads and checks `last`, `ttl` and `replace` of an event (values/event_marks.hpp). Each error is the detail of a 400
// response. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/inputs/reader.hpp"
#include "broker/http/text/json_text.hpp"
#include "wire/event.hpp"

namespace weir::broker::http {

struct MarkInput {
  std::string ttl_ms;  ///< as it is stored; empty = none
  bool is_last = false;
  bool replaces = false;

  [[nodiscard]] bool any() const { return is_last || replaces || !ttl_ms.empty(); }
  /// The headers point into this object.
  void append_to(std::vector<wire::Header>& headers) const;
};

[[nodiscard]] bool is_mark_member(std::string_view name);
/// Requires is_mark_member(). Null changes nothing.
[[nodiscard]] std::expected<void, std::string> take_mark(MarkInput& marks, const JsonMember& member);
/// `ttl` and `last`: the values of the headers, which give way to the parameters.
[[nodiscard]] std::expected<void, std::string> take_marks(MarkInput& marks, const Inputs& given,
                                                          std::optional<std::string_view> ttl,
                                                          std::optional<std::string_view> last);

/// Checks that the marks of an event or envelope are well-formed, and fit the event and each other.
[[nodiscard]] std::expected<void, std::string> check_marks(const wire::EventView& event);

/// The ttl in ms of an event whose key is to be held; nothing if it is not.
using HoldTtl = std::expected<std::optional<std::uint64_t>, std::string>;
/// For a WebSocket's `pub` with `hold`. `event` has passed check_marks().
[[nodiscard]] HoldTtl held_ttl_ms(const wire::EventView& event);

}  // namespace weir::broker::http
