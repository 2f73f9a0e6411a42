#include "clients/cpp/filter.hpp"

#include <string_view>
#include <utility>

#include "clients/cpp/arguments.hpp"
#include "clients/cpp/text.hpp"
#include "values/utf8.hpp"

namespace weir::client {
namespace {

/// NAME:VALUE for each header.
Result<std::vector<std::string>> header_terms(const Headers& headers) {
  std::vector<std::string> terms;
  for (const auto& [name, value] : headers) {
    // The broker would take the rest of the name for a part of the value.
    if (name.contains(':')) { return failure(errc::bad_argument, "'" + name + "' is not a header name"); }
    terms.emplace_back(name).append(":").append(value);
  }
  return terms;
}

/// A single term is a string, and several are a list.
Result<std::string> terms_member(std::string_view name, const std::vector<std::string>& terms) {
  if (terms.empty()) { return std::string(); }
  std::string list;
  for (const std::string& term : terms) {
    if (auto valid = check_utf8(term, "the filter"); !valid) { return std::unexpected(std::move(valid.error())); }
    list.append(list.empty() ? "" : ",").append(json_quoted(term));
  }
  return "," + json_quoted(name) + ":" + (terms.size() == 1 ? list : "[" + list + "]");
}

}  // namespace

Result<void> add_filter_parameters(std::string& target, const EventFilter& filter) {
  const auto headers = header_terms(filter.headers);
  if (!headers) { return std::unexpected(headers.error()); }
  const auto add_also_empty = [&target](std::string_view name, std::string_view value) {
    target.append(target.contains('?') ? "&" : "?")
        .append(name)
        .append("=")
        .append(percent_encode(value, Slash::escape));
  };
  for (const std::string& key : filter.keys) { add_also_empty("key", key); }
  for (const std::string& source : filter.sources) { add_also_empty("source", source); }
  for (const std::string& term : *headers) { add_parameter(target, "header", term); }
  return {};
}

Result<std::string> filter_members(const EventFilter& filter) {
  const auto terms = header_terms(filter.headers);
  if (!terms) { return std::unexpected(terms.error()); }
  std::vector<std::string> text_keys;
  std::vector<std::string> binary_keys;
  for (const std::string& key : filter.keys) {
    values::is_utf8(key) ? text_keys.push_back(key) : binary_keys.push_back(base64_encode(key));
  }
  std::string members;
  for (const auto& member : {terms_member("key", text_keys), terms_member("key_base64", binary_keys),
                             terms_member("header", *terms), terms_member("source", filter.sources)}) {
    if (!member) { return member; }
    members += *member;
  }
  return members;
}

}  // namespace weir::client
