// All requests that the Kafka port serves. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "broker/kafka/apis/call.hpp"

namespace weir::broker::kafka {

struct ApiRow {
  Api api;
  bool is_open = false;  ///< it is served before authentication
  /// Decodes the request, and returns its handler, not yet started. Empty: the request is malformed.
  std::optional<Served> (*start)(Call call, Fields& body) = nullptr;

  [[nodiscard]] bool has(std::int16_t version) const { return version >= api.oldest && version <= api.newest; }
};

[[nodiscard]] std::span<const ApiRow> api_table();
/// Null if there is none.
[[nodiscard]] const ApiRow* find_api(std::int16_t key);

/// Responds with the table. With an error, the response has version 0, whatever was asked.
void respond_with_versions(Call call, Error error);

}  // namespace weir::broker::kafka
