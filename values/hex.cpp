#include "values/hex.hpp"

#include <boost/algorithm/hex.hpp>

namespace weir::values {

std::string encode_hex(std::string_view bytes) {
  return boost::algorithm::hex_lower(std::string(bytes));
}

std::optional<std::string> decode_hex(std::string_view digits) {
  try {
    return boost::algorithm::unhex(std::string(digits));
  } catch (const boost::algorithm::hex_decode_error&) { return std::nullopt; }
}

}  // namespace weir::values
