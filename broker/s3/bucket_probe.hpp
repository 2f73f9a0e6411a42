// Tries each kind of request that a broker makes to its bucket, for `weir doctor`. It blocks; any thread.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "storage/bucket/object_store.hpp"

namespace weir::broker {

enum class BucketAccess : std::uint8_t { read_only = 1, read_write = 2 };

/// Says in one line what works, or else what failed first and which right is missing. It writes only objects whose keys
/// begin with `doctor/`, and deletes them.
[[nodiscard]] std::expected<std::string, std::string> probe_bucket(storage::ObjectStore& bucket, BucketAccess access);

}  // namespace weir::broker
