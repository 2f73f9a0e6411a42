#include "clients/cpp/error.hpp"

#include <utility>

namespace weir::client {

std::string_view Problem::name() const {
  constexpr std::string_view kNamespace = "urn:weir:problem:";
  const std::string_view all = type;
  return all.starts_with(kNamespace) ? all.substr(kNamespace.size()) : all;
}

namespace {

/// For an answer without a title, such as that of a proxy.
std::string title_of(unsigned status) {
  const std::string text = "status " + std::to_string(status);
  if (status == 401) { return text + ", a valid token is needed"; }
  return status == 403 ? text + ", this is not allowed" : text;
}

}  // namespace

Error refusal(std::string_view context, Problem problem) {
  std::string text(context);
  if (!text.empty()) { text += ": "; }
  text += problem.title.empty() ? title_of(problem.status) : problem.title;
  if (!problem.detail.empty()) { text += ": " + problem.detail; }
  return Error{.code = errc::refused, .text = std::move(text), .problem = std::move(problem)};
}

}  // namespace weir::client
