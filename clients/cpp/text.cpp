#include "clients/cpp/text.hpp"

#include <boost/json/serialize.hpp>
#include <boost/json/string.hpp>

#include "values/base64.hpp"
#include "values/percent.hpp"

namespace weir::client {

std::string base64_encode(std::string_view bytes) {
  std::string out;
  values::append_base64(out, bytes);
  return out;
}

std::optional<std::string> base64_decode(std::string_view text) {
  return values::decode_base64(text, values::SpareBits::ignored);
}

std::string json_quoted(std::string_view text) {
  return boost::json::serialize(boost::json::string(text.data(), text.size()));
}

std::string percent_encode(std::string_view text, Slash slash) {
  return values::percent_encoded(text, slash == Slash::keep ? "/" : "");
}

void add_parameter(std::string& target, std::string_view name, std::string_view value) {
  if (value.empty()) { return; }
  target += target.contains('?') ? '&' : '?';
  target.append(name).append("=").append(percent_encode(value, Slash::escape));
}

}  // namespace weir::client
