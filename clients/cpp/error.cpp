#include "clients/cpp/error.hpp"

#include <algorithm>
#include <array>

namespace weir::client {

std::string_view Problem::name() const {
  constexpr std::string_view kNamespace = "urn:weir:problem:";
  const std::string_view all = type;
  return all.starts_with(kNamespace) ? all.substr(kNamespace.size()) : all;
}

bool Error::is_unknown_parameter(std::string_view name) const {
  return problem && problem->status == 400 && problem->detail.contains("unknown parameter '" + std::string(name) + "'");
}

namespace {

/// How brokers of the first two releases refuse order and delayed events.
constexpr std::array<std::string_view, 7> kRefusalsOfOlderBrokers = {"unknown parameter 'order'",
                                                                     "unknown member 'order'",
                                                                     "unknown parameter 'delay'",
                                                                     "unknown parameter 'deliver_at'",
                                                                     "'delay' is not a member",
                                                                     "'deliver_at' is not a member",
                                                                     "takes no lease=, and needs the owner="};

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
  if (std::ranges::any_of(kRefusalsOfOlderBrokers,
                          [&](std::string_view words) { return problem.detail.contains(words); })) {
    text += "; the broker is too old for this, upgrade it";
  }
  return Error{.code = errc::refused, .text = std::move(text), .problem = std::move(problem)};
}

}  // namespace weir::client
