#include "broker/http/message/query.hpp"

#include <algorithm>
#include <utility>

#include "values/percent.hpp"

namespace weir::broker::http {

namespace {

/// Reads each '+' as a space. Empty if there is no '+'. Requires text that percent_decoded() accepts.
std::string form_text(std::string_view sent) {
  if (!sent.contains('+')) { return {}; }
  std::string blanks(sent);
  std::ranges::replace(blanks, '+', ' ');
  return values::percent_decoded(blanks).value_or("");
}

}  // namespace

std::expected<Query, values::InputError> Query::parse(std::string_view text,
                                                      std::initializer_list<std::string_view> known,
                                                      std::initializer_list<std::string_view> repeatable) {
  Query query;
  while (!text.empty()) {
    const auto end = text.find('&');
    const std::string_view part = text.substr(0, end);
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
    if (part.empty()) { continue; }
    const auto equals = part.find('=');
    auto name = values::percent_decoded(part.substr(0, equals));
    const std::string_view sent = equals == std::string_view::npos ? std::string_view{} : part.substr(equals + 1);
    auto value = values::percent_decoded(sent);
    if (!name || !value) { return std::unexpected("the query has a '%' that is not followed by two hex digits"); }
    if (std::ranges::find(known, *name) == known.end()) {
      std::string error = "unknown parameter '" + *name + "'; this route knows";
      for (const std::string_view word : known) { (error += ' ') += word; }
      return std::unexpected(values::InputError(values::Reason::unknown_parameter, std::move(error), *std::move(name)));
    }
    const bool may_repeat = std::ranges::find(repeatable, *name) != repeatable.end();
    if (!may_repeat && query.get(*name)) { return std::unexpected("parameter '" + *name + "' occurs twice"); }
    query.parameters_.push_back({std::move(*name), std::move(*value), form_text(sent)});
  }
  return query;
}

std::optional<std::string_view> Query::get(std::string_view name) const {
  const auto found = std::ranges::find(parameters_, name, &Parameter::name);
  if (found == parameters_.end()) { return std::nullopt; }
  return found->value;
}

std::optional<std::string_view> Query::get_text(std::string_view name) const {
  const auto found = std::ranges::find(parameters_, name, &Parameter::name);
  if (found == parameters_.end()) { return std::nullopt; }
  return found->text.empty() ? found->value : found->text;
}

std::vector<std::string> Query::get_texts(std::string_view name) const {
  std::vector<std::string> texts;
  for (const Parameter& parameter : parameters_) {
    if (parameter.name == name) { texts.push_back(parameter.text.empty() ? parameter.value : parameter.text); }
  }
  return texts;
}

void Query::keep_plus(std::string_view name) {
  const auto found = std::ranges::find(parameters_, name, &Parameter::name);
  if (found != parameters_.end()) { found->text.clear(); }
}

bool Query::has_plus(std::string_view name) const {
  const auto found = std::ranges::find(parameters_, name, &Parameter::name);
  return found != parameters_.end() && !found->text.empty();
}

}  // namespace weir::broker::http
