#pragma once

#include <cstddef>
#include <string>

#include "values/payload_lines.hpp"

namespace weir::cli {

/// Feeds values::PayloadLines from a file descriptor, which it does not own.
class LineReader {
 public:
  explicit LineReader(int descriptor, values::LineSyntax syntax = values::LineSyntax::bytes)
      : descriptor_(descriptor), lines_(syntax) {}

  enum class Wait { yes, no };
  enum class Outcome { line, end, nothing_yet, bad_line, failed };

  /// With Wait::no, returns `nothing_yet` instead of blocking. `line` is valid until the next call. After `failed`,
  /// errno has the reason, and after `bad_line`, fault().
  [[nodiscard]] Outcome next(values::InputLine& line, Wait wait);
  [[nodiscard]] const values::LineFault& fault() const { return fault_; }

 private:
  enum class Filled { more, end, failed };
  Filled fill();
  [[nodiscard]] bool readable() const;

  int descriptor_;
  values::PayloadLines lines_;
  values::LineFault fault_;
  std::string buffer_;     // at most the longest line and one read
  std::size_t start_ = 0;  // of the next line in buffer_
  bool at_end_ = false;
};

}  // namespace weir::cli
