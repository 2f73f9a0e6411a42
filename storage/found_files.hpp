// Makes sure that a start finds only what is on the disk (docs/design/log.md#what-a-start-trusts). The page cache
// outlives a process: it may hold names and pages that were never flushed, and pages whose flush has failed.
//
// Thread rule: the thread that holds the lock of the data folder, while none of its files is mapped.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "storage/error.hpp"

namespace weir::storage {

/// What a clean stop leaves in LOCK. It no longer matches once the generation was copied, or a file in it was added,
/// renamed or removed. Empty if the generation cannot be examined.
[[nodiscard]] std::string clean_stop_mark(const std::string& generation);

/// Makes the name of the data folder itself durable.
[[nodiscard]] std::expected<void, Error> flush_name_of(const std::string& folder);

/// On return, the cache agrees with the disk about `folder` and its current generation. `last_holder` is what LOCK
/// held. After a clean stop there is nothing to do.
[[nodiscard]] std::expected<void, Error> flush_found_files(const std::string& folder, const std::string& generation,
                                                           std::string_view last_holder);

}  // namespace weir::storage
