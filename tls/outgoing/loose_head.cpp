#include "tls/outgoing/loose_head.hpp"

#include <algorithm>
#include <charconv>

#include "values/typed.hpp"

namespace weir::outgoing {
namespace {

/// 0 if the line is no status line.
unsigned status_in(std::string_view line) {
  if (values::lower(line.substr(0, 5)) != "http/") { return 0; }
  const std::string_view rest = values::trim(line.substr(std::min(line.find_first_of(" \t"), line.size())));
  unsigned status = 0;
  const char* const end = std::from_chars(rest.data(), rest.data() + rest.size(), status).ptr;
  return end == rest.data() + 3 && status >= 100 ? status : 0;
}

}  // namespace

std::optional<LooseHead> parse_loose_head(std::string_view bytes) {
  std::optional<LooseHead> loose;
  std::size_t begin = 0;
  for (std::size_t end = bytes.find('\n'); end != std::string_view::npos; end = bytes.find('\n', begin)) {
    const std::string_view line = values::trim(bytes.substr(begin, end - begin));
    begin = end + 1;
    if (!loose) {
      if (!line.empty()) { loose = LooseHead{.head = {.status = status_in(line)}}; }
    } else if (line.empty()) {
      loose->size = begin;
      break;
    } else if (const std::size_t colon = line.find(':'); colon != std::string_view::npos) {
      loose->head.headers.emplace_back(values::trim(line.substr(0, colon)), values::trim(line.substr(colon + 1)));
    }
  }
  return loose;
}

}  // namespace weir::outgoing
