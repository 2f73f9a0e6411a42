#pragma once

#include <cstdint>
#include <string>

#include "clients/cpp/http.hpp"

namespace weir::client {

/// The newest cursor that a client has seen. Its stale reads send it, so that they do not go back in time on a member
/// that lags.
class NewestCursor {
 public:
  /// Takes the cursor of a successful response, if it has one.
  void note(const HttpRequest& request, const HttpResponse& response);
  /// Empty before the first one.
  [[nodiscard]] std::string text() const;

 private:
  std::string epoch_;
  std::uint64_t position_ = 0;
};

}  // namespace weir::client
