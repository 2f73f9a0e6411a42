#include "broker/service/access/jwt_claims.hpp"

#include <algorithm>
#include <boost/json/parse.hpp>

#include "broker/service/access/jwt_key.hpp"
#include "values/base64.hpp"

namespace weir::broker {
namespace {

/// The end of the year 9999, the last that can be written as a time.
constexpr double kLastSecond = 253'402'300'799;

std::string claim_text(const boost::json::value& value) {
  if (value.is_int64()) { return std::to_string(value.get_int64()); }
  if (value.is_uint64()) { return std::to_string(value.get_uint64()); }
  return value.is_string() ? std::string(value.get_string()) : std::string{};
}

/// The longest name that `path` begins with and that the object has. Names may contain dots, as URLs do.
std::string_view first_claim_name(const boost::json::object& object, std::string_view path) {
  while (!object.contains(path) && path.contains('.')) { path = path.substr(0, path.rfind('.')); }
  return path;
}

/// Null if there is none.
const boost::json::value* claim_at(const boost::json::object& claims, std::string_view path) {
  for (const boost::json::object* object = &claims; object != nullptr;) {
    const std::string_view name = first_claim_name(*object, path);
    const boost::json::value* const value = object->if_contains(name);
    if (value == nullptr || name.size() == path.size()) { return value; }
    path.remove_prefix(name.size() + 1);
    object = value->if_object();
  }
  return nullptr;
}

}  // namespace

std::optional<JwtClaims> JwtClaims::decode(std::string_view encoded) {
  boost::system::error_code error;
  boost::json::value value = boost::json::parse(values::decode_base64url(encoded).value_or(""), error);
  if (error || !value.is_object()) { return std::nullopt; }
  return JwtClaims(std::move(value.get_object()));
}

std::string JwtClaims::text(std::string_view name) const {
  const auto* const value = object_.if_contains(name);
  return value == nullptr ? std::string{} : claim_text(*value);
}

std::optional<std::uint64_t> JwtClaims::time_ms(std::string_view name) const {
  const auto* const value = object_.if_contains(name);
  if (value == nullptr || !value->is_number()) { return std::nullopt; }
  const auto seconds = value->to_number<double>();
  if (seconds < 0 || seconds > kLastSecond) { return std::nullopt; }
  return static_cast<std::uint64_t>(seconds * 1000);
}

std::vector<std::string> JwtClaims::texts(std::string_view path) const {
  const auto* const value = claim_at(object_, path);
  if (value == nullptr) { return {}; }
  std::vector<std::string> found{claim_text(*value)};
  if (const auto* const list = value->if_array()) {
    for (const boost::json::value& element : *list) { found.push_back(claim_text(element)); }
  }
  std::erase(found, std::string{});
  return found;
}

bool JwtClaims::has_value(std::string_view path) const {
  const auto* const value = claim_at(object_, path);
  if (value == nullptr || value->is_null()) { return false; }
  if (value->is_string()) { return !value->get_string().empty(); }
  return !value->is_array() || !value->get_array().empty();
}

bool JwtClaims::has_value(std::string_view path, std::string_view value) const {
  const auto* const claim = claim_at(object_, path);
  if (claim != nullptr && claim->is_bool()) { return value == (claim->get_bool() ? "true" : "false"); }
  return std::ranges::count(texts(path), value) > 0;
}

}  // namespace weir::broker
