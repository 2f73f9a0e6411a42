// Finds the copy of the log from which `weir recover` continues: a data folder may have one in use, and one that was
// set aside. For data folders that no node uses. Any thread; blocks.
#pragma once

#include <expected>
#include <functional>
#include <string>

#include "storage/error.hpp"
#include "storage/log_store.hpp"

namespace weir::broker {

/// Gets what the operator must know about the copies, a line at a time.
using CopyNotes = std::function<void(const std::string& line)>;

struct BestCopy {
  std::string generation;
  storage::Identity identity;
  /// Another generation that may have entries which this one lacks; empty = there is none.
  std::string to_save = {};
};

/// Verifies every byte, as this may be the last copy. Of the whole ones, the best is the one that would win an
/// election.
[[nodiscard]] std::expected<BestCopy, storage::Error> find_best_copy(const std::string& folder, const CopyNotes& note);

/// Makes it the folder's only generation.
[[nodiscard]] std::expected<void, storage::Error> use_copy(const std::string& folder, const BestCopy& best,
                                                           const CopyNotes& note);

}  // namespace weir::broker
