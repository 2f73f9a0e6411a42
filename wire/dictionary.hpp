// Numbers for distinct strings, in order of first appearance. One thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

namespace weir::wire {

/// Keeps views, so the names must outlive it. Few names, as in nearly every entry, are compared one by one. Many are
/// kept in a tree, because clients choose the names and could make a hash table degenerate.
class Dictionary {
 public:
  static constexpr std::uint32_t kAbsent = ~std::uint32_t{0};

  /// The number of `name`, or kAbsent.
  [[nodiscard]] std::uint32_t find(std::string_view name) const;
  /// The number of `name`. A new name gets the next number.
  std::uint32_t add(std::string_view name);

  [[nodiscard]] const std::vector<std::string_view>& names() const { return names_; }

 private:
  static constexpr std::size_t kFew = 8;

  std::vector<std::string_view> names_;
  std::map<std::string_view, std::uint32_t> numbers_;  ///< empty while there are few names, then holds them all
};

/// Whether no name occurs twice. At worst O(n log n), for names that were chosen to have the same hashes.
[[nodiscard]] bool distinct(const std::vector<std::string_view>& names);

}  // namespace weir::wire
