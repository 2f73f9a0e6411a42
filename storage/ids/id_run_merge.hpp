// A merge of runs that is done in steps, for a thread that has other work as well. id_run.cpp defines it, as only that
// knows the format. One thread at a time.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>

#include "storage/ids/id_run.hpp"

namespace weir::storage {

/// Merges about so many more ids. True: the file is complete and durable. No step may follow that, or an error.
using MergeStep = std::move_only_function<std::expected<bool, Error>(std::uint64_t ids)>;

/// As merge_id_runs. The runs must outlive the result.
[[nodiscard]] std::expected<MergeStep, Error> begin_merge(const std::string& path, raft::Index first, raft::Index last,
                                                          const IdRuns& runs, raft::Index first_needed);

}  // namespace weir::storage
