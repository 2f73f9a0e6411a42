// The rules by which a file or a body becomes one payload for each line. `lines=data`, `weir pub --lines` and
// `weir bench --file` share them. The input may arrive in pieces. No thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "values/line_scanner.hpp"

namespace weir::values {

/// `media_type` is in lower case and has no parameters. If it is empty, the name of the file decides.
[[nodiscard]] LineSyntax line_syntax(std::string_view media_type, std::string_view file_name = {});

/// A line, or a row of a table. Its views point into the input.
struct InputLine {
  std::string_view bytes;    ///< all before the LF
  std::uint64_t number = 0;  ///< from 1; of a row, that of its first line

  /// Without a byte order mark, which files that were joined with cat have in front of each.
  [[nodiscard]] std::string_view with_cr() const;
  /// The same without the CR of a CR LF.
  [[nodiscard]] std::string_view text() const;
  [[nodiscard]] bool is_blank() const;
};

struct LineFault {
  enum class Kind : std::uint8_t { encoding = 1, unclosed_quote = 2, too_long = 3 };
  Kind kind = Kind::encoding;
  std::uint64_t number = 0;  ///< of the line
  std::string text;
};

class PayloadLines {
 public:
  /// The largest event (docs/api/limits.md).
  static constexpr std::size_t kLineBytesMax = std::size_t{1} << 20U;
  /// `unlimited`: the caller holds the whole input, and refuses a long line by itself.
  enum class Length : std::uint8_t { limited = 1, unlimited = 2 };

  explicit PayloadLines(LineSyntax syntax, Length length = Length::limited)
      : syntax_(syntax),
        bytes_max_(length == Length::limited ? kLineBytesMax : std::string_view::npos),
        scanner_(syntax, bytes_max_) {}

  /// Takes the first line off `unread`. nullopt: the input has ended, or more must be appended to `unread`.
  [[nodiscard]] std::expected<std::optional<InputLine>, LineFault> next(std::string_view& unread,
                                                                        LineScanner::Input input);

 private:
  LineSyntax syntax_;
  std::size_t bytes_max_;
  LineScanner scanner_;
  std::uint64_t number_ = 1;  ///< of the next line
};

}  // namespace weir::values
