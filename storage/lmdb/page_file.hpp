// Reads an LMDB data file without LMDB and without trusting a byte of it.
//
// LMDB has no checksums and trusts what it maps: a truncated file kills the process with SIGBUS, a flipped bit in a
// branch page may crash it, one in a meta page can bring back an older tree. So before LMDB maps a file, this code
// walks it with plain reads: both meta pages, every branch and leaf page, every extent of a large value, and the list
// of free pages. A file that passes is safe to map. The content of the values is verified by the visitor.
// A file that no longer changes is never mapped, and is read here too.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <string_view>

#include "raft/types.hpp"
#include "storage/error.hpp"
#include "storage/file.hpp"

namespace weir::storage {

/// Called with each row in key order; the views are valid during the call. An error ends the walk and is its result.
using RowVisitor = std::function<std::expected<void, Error>(std::string_view key, std::string_view value)>;

struct TreeShape {
  std::uint64_t rows = 0;
  std::uint64_t used_bytes = 0;  ///< up to the last page in use
};

/// Errors: damaged if a rule of LMDB's format (0.9, 64 bits) is broken, io if the disk cannot be read, setup if the
/// file does not exist. Error texts name the file. Requires that nobody writes to the file meanwhile.
[[nodiscard]] std::expected<TreeShape, Error> visit_rows(const std::string& path, const RowVisitor& visitor);
/// Like visit_rows, but does not read large values: the visitor gets an empty one. Values are verified when they are
/// read. This reads only a few pages of each segment.
[[nodiscard]] std::expected<TreeShape, Error> visit_tree(const std::string& path, const RowVisitor& visitor);
/// Checks only both meta pages and the file's size, and returns TreeShape::used_bytes. For a file that has passed a
/// walk.
[[nodiscard]] std::expected<std::uint64_t, Error> check_meta_pages(const std::string& path);

/// Called with each row in key order, until it returns false or an error. It may keep the value.
using RowReader = std::function<std::expected<bool, Error>(std::string_view key, const raft::Bytes& value)>;

/// Begins at the last row whose key is at most `from`, or else at the first row. Reads only the pages on its way.
/// Errors as for visit_rows; also damaged if the file no longer has `used_bytes`.
[[nodiscard]] std::expected<void, Error> read_rows(const File& file, std::uint64_t used_bytes, std::string_view from,
                                                   const RowReader& reader);

}  // namespace weir::storage
