// Why one attempt of a request failed, and what an error response means. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <ctime>
#include <expected>
#include <optional>
#include <string>

#include "broker/s3/credentials.hpp"
#include "broker/s3/documents.hpp"
#include "storage/error.hpp"

namespace weir::broker::s3 {

enum class Cause : std::uint8_t {
  network = 1,      ///< the connection failed or was cut; retried
  server = 2,       ///< 5xx, or a request to slow down; retried
  refused = 3,      ///< a retry would not help
  bad_object = 4,   ///< the object is missing or too short
  unreachable = 5,  ///< no connection can be made, and a retry would not help
};

struct Failure {
  Cause cause;
  std::string text;
  storage::Outage outage = storage::Outage::unexplained;
};

template <class T>
using Attempted = std::expected<T, Failure>;

/// The status line and the headers that matter. Those that are missing are empty.
struct ResponseHead {
  unsigned status = 0;
  std::optional<std::uint64_t> content_length = {};
  std::string content_range = {};
  std::string date = {};
  std::string bucket_region = {};
  std::string location = {};
  std::string version_id = {};
};

/// What a request was signed with.
struct Signed {
  Credentials credentials;
  std::string region;
  std::time_t at = 0;
};

/// The text names the server's reason and the way out. Credentials that the server repeats are left out.
[[nodiscard]] Failure failure_of(const ResponseHead& head, const ErrorDocument& error, const Signed& request);

}  // namespace weir::broker::s3
