// Reads a data folder that no node uses, without changing a byte: for `weir storage check` and `weir storage dump`. Any
// thread; it blocks for as long as the disk takes to read the folder.
#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "storage/error.hpp"
#include "storage/log_store.hpp"

namespace weir::storage {

/// Called with one line at a time, without a line end.
using LinePrinter = std::function<void(const std::string& line)>;

/// Verifies every byte: first each file by itself, all of them even if one is damaged, then the chain that they form.
/// The error is the first damage; in_use if a node uses the folder.
[[nodiscard]] std::expected<void, Error> check_folder(const std::string& folder, const LinePrinter& print);

/// The identity of the node that the folder belongs to. Does not read the log.
[[nodiscard]] std::expected<Identity, Error> identity_of_folder(const std::string& folder);
/// The same for one generation, by its path. Requires that this process holds the folder.
[[nodiscard]] std::expected<Identity, Error> identity_of_generation(const std::string& generation);

/// A generation that has, or may have, the log of a cluster.
struct StoredCopy {
  /// In the order in which Raft ranks logs.
  struct End {
    raft::Term term;
    raft::Index index;
    friend auto operator<=>(const End&, const End&) = default;
  };
  std::string generation;                   ///< its name
  std::string why_set_aside;                ///< empty: it is in use
  std::expected<Identity, Error> verified;  ///< an error unless it passes the checks of check_folder()
  std::optional<End> end;                   ///< empty if the newest log file cannot be read
};
/// The copy that is in use, and then the one that was set aside. Either may be missing.
[[nodiscard]] std::expected<std::vector<StoredCopy>, Error> copies_in(const std::string& folder);

/// Prints the folder's rows with the names of storage/README.md. Of an entry's data only the size is shown, and
/// of a pack its directory.
[[nodiscard]] std::expected<void, Error> dump_folder(const std::string& folder, const LinePrinter& print);

}  // namespace weir::storage
