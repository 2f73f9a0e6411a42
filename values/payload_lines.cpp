#include "values/payload_lines.hpp"

#include <utility>

#include "values/text_file.hpp"
#include "values/typed.hpp"

namespace weir::values {

LineSyntax line_syntax(std::string_view media_type, std::string_view file_name) {
  if (media_type.empty()) {
    const std::string name = lower(file_name);
    return name.ends_with(".csv") || name.ends_with(".tsv") ? LineSyntax::table : LineSyntax::text;
  }
  if (is_table(media_type)) { return LineSyntax::table; }
  const bool is_json = media_type == "application/json" || media_type.ends_with("+json") || is_json_lines(media_type);
  return is_json || media_type.starts_with("text/") ? LineSyntax::text : LineSyntax::bytes;
}

std::string_view InputLine::with_cr() const {
  return bytes.substr(mark_size(bytes));
}

std::string_view InputLine::text() const {
  const std::string_view line = with_cr();
  return line.substr(0, line.size() - (line.ends_with('\r') ? 1 : 0));
}

bool InputLine::is_blank() const {
  return trim(with_cr()).empty();
}

std::expected<std::optional<InputLine>, LineFault> PayloadLines::next(std::string_view& unread,
                                                                      LineScanner::Input input) {
  const auto fault = [this](LineFault::Kind kind, std::string text) {
    return std::unexpected(LineFault{.kind = kind, .number = number_, .text = std::move(text)});
  };
  if (number_ == 1 && syntax_ != LineSyntax::bytes) {
    if (auto checked = check_lines(unread); !checked) {
      return fault(LineFault::Kind::encoding, std::move(checked.error()));
    }
  }
  const auto scanned = scanner_.next(unread, input);
  const bool is_too_long = (scanned ? scanned->text : unread).size() > bytes_max_;
  if (scanner_.is_in_quotes() && (is_too_long || input == LineScanner::Input::complete)) {
    return fault(LineFault::Kind::unclosed_quote, std::string(kUnclosedQuote));
  }
  if (is_too_long) { return fault(LineFault::Kind::too_long, "longer than 1 MiB"); }
  if (!scanned) { return std::nullopt; }
  unread.remove_prefix(scanned->size);
  return InputLine{.bytes = scanned->text, .number = std::exchange(number_, number_ + scanned->lines)};
}

}  // namespace weir::values
