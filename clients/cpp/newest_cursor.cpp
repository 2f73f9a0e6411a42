#include "clients/cpp/newest_cursor.hpp"

#include <algorithm>
#include <utility>

#include "clients/cpp/event.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/json_slices.hpp"

namespace weir::client {

void NewestCursor::note(const HttpRequest& request, const HttpResponse& response) {
  std::string cursor(response.header("Weir-Cursor"));
  // The body of any other read may be a user's payload.
  const bool is_brokers_json =
      request.method != "GET" ||
      std::ranges::contains(request.headers, std::pair<std::string, std::string>("Accept", "application/json"));
  if (cursor.empty() && is_brokers_json) {
    cursor = json_member(response.body, "cursor").and_then(json_string).value_or("");
  }
  const auto position = cursor_position(cursor);
  if (!position) { return; }
  cursor.resize(cursor.find('.'));
  position_ = cursor == epoch_ ? std::max(position_, *position) : *position;
  epoch_ = std::move(cursor);
}

std::string NewestCursor::text() const {
  return epoch_.empty() ? "" : epoch_ + '.' + std::to_string(position_);
}

}  // namespace weir::client
