#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/error.hpp"
#include "clients/cpp/json_slices.hpp"

/// Reads optional members of a parsed answer, for the .cpp files that decode one.
namespace weir::client {

inline const boost::json::value* json_at(const boost::json::object& object, std::string_view name) {
  const auto* found = object.if_contains(boost::json::string_view(name.data(), name.size()));
  return found != nullptr && !found->is_null() ? found : nullptr;
}

inline std::optional<std::uint64_t> json_u64(const boost::json::object& object, std::string_view name) {
  const auto* found = json_at(object, name);
  if (found == nullptr) { return std::nullopt; }
  if (const auto* whole = found->if_int64(); whole != nullptr && *whole >= 0) {
    return static_cast<std::uint64_t>(*whole);
  }
  if (const auto* whole = found->if_uint64(); whole != nullptr) { return *whole; }
  return std::nullopt;
}

/// Brokers name the partition only if the topic has several.
inline bool json_has_partitions(const boost::json::object& object) {
  return json_at(object, "partition") != nullptr;
}

inline std::uint32_t json_partition(const boost::json::object& object) {
  return static_cast<std::uint32_t>(json_u64(object, "partition").value_or(0));
}

inline std::optional<std::string> json_text(const boost::json::object& object, std::string_view name) {
  const auto* found = json_at(object, name);
  if (found == nullptr || !found->is_string()) { return std::nullopt; }
  return std::string(found->get_string().data(), found->get_string().size());
}

/// Empty if the member is missing.
inline std::string text_or(const boost::json::object& object, std::string_view name) {
  return json_text(object, name).value_or("");
}

inline std::optional<bool> json_bool(const boost::json::object& object, std::string_view name) {
  const auto* found = json_at(object, name);
  return found != nullptr && found->is_bool() ? std::optional(found->get_bool()) : std::nullopt;
}

inline boost::json::object object_from(const boost::json::object& in, std::string_view name) {
  const auto* found = json_at(in, name);
  return found != nullptr && found->is_object() ? found->get_object() : boost::json::object{};
}

/// Reads the objects of an array; whatever else is in it is passed over.
template <class Read>
auto list_from(const boost::json::object& in, std::string_view name, Read read) {
  std::vector<decltype(read(in))> out;
  const auto* found = json_at(in, name);
  if (found == nullptr || !found->is_array()) { return out; }
  for (const auto& one : found->get_array()) {
    if (one.is_object()) { out.push_back(read(one.get_object())); }
  }
  return out;
}

inline std::vector<std::string> texts_from(const boost::json::object& in, std::string_view name) {
  std::vector<std::string> out;
  const auto* found = json_at(in, name);
  if (found == nullptr || !found->is_array()) { return out; }
  for (const auto& one : found->get_array()) {
    if (one.is_string()) { out.emplace_back(one.get_string().data(), one.get_string().size()); }
  }
  return out;
}

inline std::unexpected<Error> not_a(std::string_view what, std::string_view body) {
  return failure(errc::bad_answer, "the answer is not " + std::string(what) + ": " + std::string(body.substr(0, 200)));
}

/// The text of a JSON string with its quotes; nothing if `json` is another value.
inline std::optional<std::string> json_string(std::string_view json) {
  // Most strings have no escape, and need no parser.
  if (json.starts_with('"') && json.find('"', 1) == json.size() - 1 && !json.contains('\\')) {
    return std::string(json.substr(1, json.size() - 2));
  }
  if (json.empty()) { return std::nullopt; }
  boost::system::error_code error;
  const auto value = boost::json::parse(boost::json::string_view(json.data(), json.size()), error);
  if (error || !value.is_string()) { return std::nullopt; }
  return std::string(value.get_string().data(), value.get_string().size());
}

inline std::optional<boost::json::object> json_object(std::string_view text) {
  boost::system::error_code error;
  auto value = boost::json::parse(boost::json::string_view(text.data(), text.size()), error);
  if (error || !value.is_object()) { return std::nullopt; }
  return std::move(value.get_object());
}

/// Parses an object, but not the member with users' payloads: a broker stores JSON that Boost.JSON refuses, such as
/// deep nesting.
inline std::optional<boost::json::object> json_object_without(std::string_view text, std::string_view member) {
  const auto value = json_member(text, member);
  if (!value) { return json_object(text); }
  std::string rest(text.substr(0, static_cast<std::size_t>(value->data() - text.data())));
  rest.append("null").append(value->data() + value->size(), text.data() + text.size());
  return json_object(rest);
}

}  // namespace weir::client
